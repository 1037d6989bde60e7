import { readCredential, readEndpoint } from '../cloud/environment.ts'
import { ProviderApi } from '../cloud/provider-api.ts'
import { reasonOf, type Refusal } from '../cloud/provider-errors.ts'
import type { CallContext } from '../cloud/provider.ts'

export const TITLE = 'Hetzner'

export function connectHetzner(call: CallContext<string>): ProviderApi {
  const token = readCredential(call.environment, ['HCLOUD_TOKEN'], 'a read and write API token of the project')
  return new ProviderApi({
    ...call,
    title: TITLE,
    endpoint: readEndpoint(call.environment, ['HCLOUD_ENDPOINT'], 'https://api.hetzner.cloud/v1'),
    variables: 'HCLOUD_TOKEN',
    secrets: [token],
    authorize: async () => ({ authorization: `Bearer ${token}` }),
    readRefusal: body => refusalOf((JSON.parse(body) as { error: { code: string; message: string } }).error),
  })
}

export function refusalOf({ code, message }: { readonly code: string; readonly message: string }): Refusal {
  const reason = reasonOf(code, [
    [/^resource_limit_exceeded$/, 'quota'],
    [/^(resource_unavailable|placement_error)$/, 'capacity'],
    [/^(locked|conflict|resource_in_use)$/, 'busy'],
    [/^uniqueness_error$/, 'exists'],
  ])
  return { code, message, reason }
}

export function list<T>(api: ProviderApi, collection: string, query: Record<string, string> = {}): Promise<T[]> {
  type Page = Record<string, T[]> & { meta?: { pagination: { next_page: number | null } } }
  return api.pages(async page => {
    const body = await api.json<Page>('GET', `/${collection}`, { query: { ...query, per_page: '50', page } })
    return [body[collection] ?? [], body.meta?.pagination.next_page?.toString()]
  })
}
