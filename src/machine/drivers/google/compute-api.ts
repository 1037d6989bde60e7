import { createPrivateKey, sign, type KeyObject } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { decodeOrThrow } from '../../../base/text/decode-text.ts'
import { badCredentials, checkEndpoint, readCredential, readEndpoint, readVariable } from '../cloud/environment.ts'
import { oauthBearer, ProviderApi } from '../cloud/provider-api.ts'
import { reasonOf, type Refusal } from '../cloud/provider-errors.ts'
import type { CallContext } from '../cloud/provider.ts'
import type { DriverDeps } from '../driver.ts'

export const TITLE = 'Google Cloud'
const VARIABLE = 'GOOGLE_APPLICATION_CREDENTIALS'
/**
 * An alternative to a key, named as in Terraform. Organisations created since May 2024 forbid service account keys by
 * default.
 */
const TOKEN_VARIABLE = 'GOOGLE_OAUTH_ACCESS_TOKEN'
const TOKEN_SOURCE = 'the output of "gcloud auth print-access-token"'
const ENDPOINT = 'https://compute.googleapis.com/compute/v1'
const SCOPE = 'https://www.googleapis.com/auth/compute'
const ASSERTION_SECONDS = 3600

interface ServiceAccount {
  readonly email: string
  readonly project: string
  readonly tokenUrl: string
  readonly key: KeyObject
}

/** Reads the credentials: the service account key if there is one, else the access token. */
export function readAccount(
  environment: DriverDeps['environment'],
): ServiceAccount | { readonly token: string; readonly project: '' } {
  const account = readKey(readVariable(environment, VARIABLE) ?? '')
  if (account !== undefined) return account
  if (readVariable(environment, TOKEN_VARIABLE) !== undefined)
    return { token: readCredential(environment, [TOKEN_VARIABLE], TOKEN_SOURCE), project: '' }
  throw badCredentials(
    `${VARIABLE} names no readable key of a service account: set it to the path of a JSON key, or set ` +
      `${TOKEN_VARIABLE} to ${TOKEN_SOURCE}`,
  )
}

function readKey(path: string): ServiceAccount | undefined {
  try {
    const file = JSON.parse(decodeOrThrow(readFileSync(path))) as Partial<Record<string, string>>
    const { type, client_email: email, project_id: project = '', token_uri: tokenUrl, private_key: key = '' } = file
    if (type === 'service_account' && email !== undefined && tokenUrl !== undefined)
      return { email, project, tokenUrl, key: createPrivateKey(key) }
  } catch {
    // Drop the error, which could leak the key: parsers quote their input, and the variable may hold the key itself.
  }
  return undefined
}

export function connectCompute(call: CallContext<string>): ProviderApi {
  const account = readAccount(call.environment)
  const variables = 'token' in account ? `${TOKEN_VARIABLE}, which lasts an hour` : VARIABLE
  const common = { ...call, title: TITLE, variables, secrets: [] }
  return new ProviderApi({
    ...common,
    endpoint: readEndpoint(call.environment, ['CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE'], ENDPOINT),
    authorize:
      'token' in account
        ? async () => ({ authorization: `Bearer ${account.token}` })
        : oauthBearer({ ...common, endpoint: checkEndpoint(account.tokenUrl, `token_uri in ${VARIABLE}`) }, () => ({
            grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer',
            assertion: assertionOf(account, Math.floor(call.clock.nowMs() / 1000)),
          })),
    readRefusal: body => {
      const { error } = JSON.parse(body) as { error: { message: string; errors?: { reason: string }[] } }
      return refusalOf({ code: error.errors?.[0]?.reason, message: error.message })
    },
  })
}

export function list<T>(api: ProviderApi, path: string): Promise<T[]> {
  return api.pages(async pageToken => {
    const page = await api.json<{ items?: T[]; nextPageToken?: string }>('GET', path, { query: { pageToken } })
    return [page.items ?? [], page.nextPageToken]
  })
}

/**
 * Classifies an error by its code, which responses spell like `quotaExceeded` and operations like `QUOTA_EXCEEDED`. The
 * HTTP status is not enough, because rate limits have 403.
 */
export function refusalOf({ code, message }: Refusal): Refusal {
  const reason = reasonOf(code?.replaceAll('_', '') ?? '', [
    [/rateLimitExceeded|resourceNotReady/i, 'busy'],
    [/quotaExceeded/i, 'quota'],
    [/resourcePoolExhausted/i, 'capacity'],
    // The API or billing is switched off, and the message has the link to switch it on.
    [/accessNotConfigured/i, 'refused'],
    [/alreadyExists/i, 'exists'],
    [/notFound/i, 'missing'],
  ])
  return { code, message, reason }
}

/** A JSON Web Token, signed with the account's key. */
function assertionOf({ email, tokenUrl, key }: ServiceAccount, nowSeconds: number): string {
  const claims = { iss: email, scope: SCOPE, aud: tokenUrl, iat: nowSeconds, exp: nowSeconds + ASSERTION_SECONDS }
  const signed = [{ alg: 'RS256', typ: 'JWT' }, claims]
    .map(part => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.')
  return `${signed}.${sign('sha256', Buffer.from(signed), key).toString('base64url')}`
}
