import { readCredential, readEndpoint } from '../cloud/environment.ts'
import { oauthBearer, ProviderApi, type ApiRequest } from '../cloud/provider-api.ts'
import { reasonOf, unlessMissing, type Refusal } from '../cloud/provider-errors.ts'
import type { CallContext } from '../cloud/provider.ts'
import { waitFor } from '../wait-for.ts'

const VARIABLES = 'AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET'
/** Azure reserves a refused machine's network interface for 180 s. Five retries at this interval outlast that. */
const RESERVATION_WAIT_MS = 46_000
const POLICY_REMEDY = 'choose a --region and --size that its policies allow; "az policy assignment list" shows them'
const VERSIONS = [
  [/\/Microsoft\.Compute\/skus$/i, '2021-07-01'],
  [/\/Microsoft\.Compute\/disks\//i, '2024-03-02'],
  [/\/Microsoft\.Compute\//i, '2024-07-01'],
  [/\/Microsoft\.Network\//i, '2024-05-01'],
  [/\/locations$/, '2022-12-01'],
  [/./, '2021-04-01'],
] as const

/** Azure Resource Manager: resources by their ids, and long-running operations. */
export class ResourceManager {
  readonly #context: CallContext<string>
  readonly #api: ProviderApi

  constructor(call: CallContext<string>) {
    const { environment } = call
    const tenant = readCredential(environment, ['AZURE_TENANT_ID'], "the service principal's tenant id")
    const client_id = readCredential(environment, ['AZURE_CLIENT_ID'], "the service principal's application id")
    const client_secret = readCredential(environment, ['AZURE_CLIENT_SECRET'], "the service principal's secret")
    const authority = readEndpoint(environment, ['AZURE_AUTHORITY_HOST'], 'https://login.microsoftonline.com')
    const endpoint = readEndpoint(environment, ['AZURE_RESOURCE_MANAGER_URL'], 'https://management.azure.com')
    const common = { ...call, title: 'Azure', variables: VARIABLES, secrets: [client_secret] }
    const login = { ...common, endpoint: `${authority}/${encodeURIComponent(tenant)}/oauth2/v2.0/token` }
    const grant = { grant_type: 'client_credentials', client_id, client_secret, scope: `${endpoint}/.default` }
    this.#context = call
    this.#api = new ProviderApi({
      ...common,
      endpoint,
      authorize: oauthBearer(login, () => grant),
      readRefusal: body => refusalOf((JSON.parse(body) as { error: Refusal }).error),
    })
  }

  get<T>(id: string, query: ApiRequest['query'] = {}): Promise<T | undefined> {
    return unlessMissing(this.#api.json<T>('GET', id, { query: { ...query, ...versionOf(id) } }))
  }

  list<T>(path: string, filter: ApiRequest['query'] = {}): Promise<T[]> {
    return this.#api.pages(async link => {
      const query = link === undefined ? { ...filter, ...versionOf(path) } : {}
      const page = await this.#api.json<{ value: T[]; nextLink?: string | null }>('GET', link ?? path, { query })
      return [page.value, page.nextLink ?? undefined]
    })
  }

  /** Sends a request, and waits for its operation. */
  async change(method: string, id: string, request: ApiRequest = {}): Promise<void> {
    const query = { ...request.query, ...versionOf(id) }
    const { status, headers } = await this.#api.send(method, id, { ...request, query })
    const what = `${id.slice(id.lastIndexOf('/') + 1)} at Azure`
    const operation = headers.get('azure-asyncoperation')
    const location = headers.get('location')
    if (operation !== null) {
      const result = await waitFor(what, this.#context, async () => {
        const now = await this.#api.json<{ status: string; error?: Refusal }>('GET', operation)
        return /^(Succeeded|Failed|Canceled)$/.test(now.status) && now
      })
      if (result.status !== 'Succeeded') throw this.#api.error(refusalOf(result.error ?? { code: result.status }))
    } else if (status === 202 && location !== null) {
      await waitFor(what, this.#context, async () => (await this.#api.send('GET', location)).status !== 202)
    }
  }

  async delete(id: string): Promise<void> {
    await unlessMissing(this.change('DELETE', id))
  }
}

function versionOf(path: string): Record<string, string | undefined> {
  return { 'api-version': VERSIONS.find(([pattern]) => pattern.test(path))?.[1] }
}

function refusalOf({ code, message }: Refusal): Refusal {
  // Match the message too, because an exceeded core quota has only the generic code OperationNotAllowed.
  const reason = reasonOf(`${code} ${message}`, [
    [/^(AnotherOperationInProgress|RetryableError|NicReservedForAnotherVm|ReferencedResourceNotProvisioned) /, 'busy'],
    [/^(\w*QuotaExceeded|\w+LimitReached) |^OperationNotAllowed .*quota/is, 'quota'],
    [/^(SkuNotAvailable|\w*AllocationFailed|Overconstrained\w*AllocationRequest) /, 'capacity'],
    [/^(SubscriptionNotFound|InvalidSubscriptionId) /, 'credentials'],
    [/^(OperationNotAllowed|MissingSubscriptionRegistration|RequestDisallowedBy\w+) /, 'refused'],
  ])
  const waitMs = code === 'NicReservedForAnotherVm' ? RESERVATION_WAIT_MS : undefined
  return { code, message, reason, waitMs, remedy: code?.startsWith('RequestDisallowedBy') ? POLICY_REMEDY : undefined }
}
