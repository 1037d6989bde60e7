import { readCredential, readEndpoint } from '../cloud/environment.ts'
import { ProviderApi } from '../cloud/provider-api.ts'
import { reasonOf, type Refusal } from '../cloud/provider-errors.ts'
import type { CallContext } from '../cloud/provider.ts'

export const TITLE = 'DigitalOcean'
const VARIABLES = ['DIGITALOCEAN_ACCESS_TOKEN', 'DIGITALOCEAN_TOKEN']

export function connectDigitalOcean(call: CallContext<string>): ProviderApi {
  const token = readCredential(call.environment, VARIABLES, 'a personal access token with write access')
  return new ProviderApi({
    ...call,
    title: TITLE,
    endpoint: readEndpoint(call.environment, ['DIGITALOCEAN_API_URL'], 'https://api.digitalocean.com'),
    variables: VARIABLES.join(' or '),
    secrets: [token],
    authorize: async () => ({ authorization: `Bearer ${token}` }),
    readRefusal,
  })
}

/** Most refusals have the id `unprocessable_entity`, so the message decides. */
function readRefusal(body: string): Refusal {
  const { id, message } = JSON.parse(body) as { id: string; message: string }
  const reason = reasonOf(message, [
    [/droplet limit/i, 'quota'],
    [/(size|region) is (not available|unavailable|currently restricted)/i, 'capacity'],
    // A key that has just been uploaded may still be unknown.
    [/pending event|invalid key identifiers/i, 'busy'],
    [/already in use|duplicate/i, 'exists'],
  ])
  return { code: id, message, reason }
}

export function list<T>(
  api: ProviderApi,
  path: string,
  field: string,
  query: Record<string, string> = {},
): Promise<T[]> {
  type Page = Record<string, T[] | null> & { links?: { pages?: { next?: string } } }
  return api.pages(async (page = '1') => {
    const body = await api.json<Page>('GET', path, { query: { ...query, per_page: '200', page } })
    return [body[field] ?? [], body.links?.pages?.next && String(Number(page) + 1)]
  })
}
