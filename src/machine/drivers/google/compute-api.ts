import { createPrivateKey, sign, type KeyObject } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { badCredentials, checkEndpoint, readCredential, readEndpoint } from '../cloud/environment.ts'
import { oauthBearer } from '../cloud/oauth.ts'
import { ProviderApi } from '../cloud/provider-api.ts'
import { reasonOf, type Refusal } from '../cloud/provider-errors.ts'
import type { Call } from '../cloud/provider.ts'
import type { DriverParts } from '../driver.ts'

const VARIABLE = 'GOOGLE_APPLICATION_CREDENTIALS'
const ENDPOINT = 'https://compute.googleapis.com/compute/v1'
const SCOPE = 'https://www.googleapis.com/auth/compute'
const ASSERTION_SECONDS = 3600

export interface ServiceAccount {
  readonly email: string
  readonly project: string
  readonly tokenUrl: string
  readonly key: KeyObject
}

export function readServiceAccount(environment: DriverParts['environment']): ServiceAccount {
  const source = "the path of a service account's JSON key"
  const path = readCredential(environment, [VARIABLE], source)
  try {
    const file = JSON.parse(readFileSync(path, 'utf8')) as Partial<Record<string, string>>
    const { type, client_email: email, project_id: project = '', token_uri: tokenUrl, private_key: key = '' } = file
    if (type === 'service_account' && email !== undefined && tokenUrl !== undefined)
      return { email, project, tokenUrl, key: createPrivateKey(key) }
  } catch {
    // Not shown: a parser's message quotes the key, and the variable may hold the key instead of its path.
  }
  throw badCredentials(`${VARIABLE} names no readable key of a service account: set it to ${source}`)
}

export function connectCompute(call: Call<string>): ProviderApi {
  const account = readServiceAccount(call.environment)
  const common = { ...call, title: 'Google Cloud', variables: VARIABLE, secrets: [] }
  const tokenEndpoint = checkEndpoint(account.tokenUrl, `token_uri in ${VARIABLE}`)
  return new ProviderApi({
    ...common,
    endpoint: readEndpoint(call.environment, ['CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE'], ENDPOINT),
    authorize: oauthBearer({ ...common, endpoint: tokenEndpoint }, () => ({
      grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer',
      assertion: assertionOf(account, Math.floor(call.clock.nowMs() / 1000)),
    })),
    readRefusal: body => {
      const { error } = JSON.parse(body) as { error: { message: string; errors?: { reason: string }[] } }
      return refusalOf({ code: error.errors?.[0]?.reason, message: error.message })
    },
  })
}

/** Responses say `quotaExceeded`, operations `QUOTA_EXCEEDED`. Rate limits have the status 403. */
export function refusalOf({ code, message }: Refusal): Refusal {
  const reason = reasonOf(code?.replaceAll('_', '') ?? '', [
    [/rateLimitExceeded|resourceNotReady/i, 'busy'],
    [/quotaExceeded|resourcePoolExhausted/i, 'quota'],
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
