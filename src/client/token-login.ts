import { EXCHANGE_PATH, type ExchangeRequest } from '../api/engine/access-json.ts'
import { messageOf, ShoalError } from '../base/errors.ts'
import { fetchOutside } from '../system/outgoing-http.ts'
import { ApiClient } from './api-client.ts'
import { describeEndpoint, type Endpoint, type TcpEndpoint } from './endpoint.ts'
import { variable, type Environment } from './environment.ts'

const HTTPS_PORT = 443

export interface Target {
  /** As the user wrote it. */
  readonly address: string
  readonly endpoint: Endpoint
  /** The daemon was selected with --host or --context, so the token variables may be meant for another one. */
  readonly isChosenByFlag: boolean
  readonly ca: Buffer | undefined
}

/**
 * Returns the endpoint with a token for the gate: SHOAL_TOKEN, or the one that a CI job's OIDC token is exchanged for.
 * Only an https:// address without a client certificate takes a token.
 * @throws ShoalError `bad-token`; `api-error` if the exchange is refused
 */
export async function logIn(environment: Environment, target: Target): Promise<Endpoint> {
  const { address, endpoint, isChosenByFlag } = target
  const [name] = ['SHOAL_TOKEN', 'SHOAL_ID_TOKEN'].filter(each => variable(environment, each) !== undefined)
  if (endpoint.kind !== 'tcp' || !/^https:/i.test(address.trim()) || endpoint.tls?.cert !== undefined) {
    // Do not silently ignore a token: the CI job would run with different rights than it was given.
    if (name === undefined || isChosenByFlag) return endpoint
    throw badToken(`${name} is set, but ${address} takes no token: set SHOAL_HOST to the dashboard's https:// address`)
  }
  const gate = gateOf(target, endpoint)
  if (name === 'SHOAL_TOKEN') return { ...gate, token: tokenIn(environment, name) }
  const IDToken =
    name === undefined ? await githubToken(environment, describeEndpoint(gate)) : tokenIn(environment, name)
  const request = { body: { IDToken } satisfies ExchangeRequest, isUnversioned: true }
  return { ...gate, token: (await new ApiClient(gate).json('POST', EXCHANGE_PATH, request)).Token }
}

/** The gate's endpoint. Its certificate is always verified, whatever Docker's TLS variables say. */
function gateOf({ address, ca: given }: Target, { host, port, tls }: TcpEndpoint): TcpEndpoint {
  const ca = given ?? tls?.ca
  const hasPort = /:\d+\/?$/.test(address.trim())
  return { kind: 'tcp', host, port: hasPort ? port : HTTPS_PORT, tls: ca === undefined ? {} : { ca }, token: '' }
}

function tokenIn(environment: Environment, name: string): string {
  const token = environment[name]?.trim() ?? ''
  if (/^[\w.-]+$/.test(token)) return token
  throw badToken(`${name} has more than a token, such as quotes, blanks or a second line`)
}

/** Requests the CI job's OIDC token, which GitHub Actions and Forgejo issue to jobs with that permission. */
async function githubToken(environment: Environment, audience: string): Promise<string> {
  const address = variable(environment, 'ACTIONS_ID_TOKEN_REQUEST_URL')
  if (address === undefined) throw badToken('SHOAL_TOKEN is empty; is the secret available to this job?')
  try {
    const url = new URL(address)
    url.searchParams.set('audience', variable(environment, 'SHOAL_AUDIENCE') ?? audience)
    const headers = { authorization: `Bearer ${environment['ACTIONS_ID_TOKEN_REQUEST_TOKEN']}` }
    const response = await fetchOutside(url, { headers })
    if (!response.ok) throw new Error(`status ${response.status}`)
    return ((await response.json()) as { readonly value: string }).value
  } catch (error) {
    throw badToken(`cannot get the job's OIDC token: ${messageOf((error as Error).cause ?? error)}`)
  }
}

function badToken(message: string): ShoalError {
  return new ShoalError('unauthenticated', 'bad-token', message)
}
