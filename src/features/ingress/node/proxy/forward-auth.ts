import type { HttpVerify } from '../../../../api/swarm/http/http-route.ts'
import type { ForwardAuth } from '../../../../api/swarm/http/http-step.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { parseIp } from '../../../../base/ip-address.ts'
import { AUTH_UNAVAILABLE_TEXT } from '../../model.ts'
import type { IngressBackend, DesiredProxyState } from './ingress-state.ts'
import { HEADER_LINES_MAX } from './proxy-settings.ts'
import { escapeRegex, quoted } from './quote.ts'
import { stepLimitedRegex } from './rewrite-rules.ts'
import {
  varFoundCondition,
  NO_REUSE,
  directResponseRules,
  RETRY_LATER,
  shortDigest,
  type AuthBackend,
  type ResponseRule,
  type SharedConfigCollector,
  type StepContext,
  type StepRules,
} from './rule-helpers.ts'

const AUTH_TIMEOUT = '30s'
/** Number of header lines reserved for what the Lua client and the auth backend add to an auth request. */
const RESERVED_HEADER_LINES = 16
const METHOD_HEADER = 'x-shoal-method'
const NOT_AUTHORIZED = '!{ var(txn.passed) -m str yes }'

/**
 * Rules for forward authentication, as in Traefik: a 2xx from the auth service lets the request pass, and any other
 * response is returned to the client.
 * @throws `http-decider-unknown` if the auth service cannot be found
 */
export function forwardAuthRules(auth: ForwardAuth, context: StepContext): StepRules {
  const { shared, number } = context
  const url = new URL(auth.address)
  const authBackend = findAuthBackend(url, auth.isUnverified !== true && context.verify, context)
  shared.authBackends.set(authBackend.name, authBackend)
  const target = `http://${url.host}${url.pathname}${url.search}`
  const options = encodeLuaOptions(auth, context)
  return {
    request: [
      'http-request set-var(txn.passed) str(no)',
      `http-request lua.ask_decider ${shared.socket(authBackend.name)} ${quoted(target)} ${quoted(options)}`,
      `http-request set-var(txn.cause) str(auth) if ${NOT_AUTHORIZED}`,
      ...directResponseRules(503, `${AUTH_UNAVAILABLE_TEXT} Try again in a few seconds.`, NOT_AUTHORIZED, RETRY_LATER),
    ],
    response: (auth.cookies ?? []).flatMap((name, at) => copyAuthCookieRules(name, `txn.cookie${number}_${at + 1}`)),
  }
}

/** Encodes the options of `ask_decider` in actions.lua as space-separated `NAME=VALUE`. No value contains a space. */
function encodeLuaOptions(auth: ForwardAuth, { number, bufferBytes }: StepContext): string {
  const { origin, pathname } = new URL(auth.address)
  return Object.entries({
    step: number,
    room: bufferBytes,
    lines: HEADER_LINES_MAX - RESERVED_HEADER_LINES,
    asked: auth.requestHeaders?.join(',').toLowerCase(),
    forwarded: auth.forwarded,
    method: auth.keepsMethod,
    passed: auth.responseHeaders.join(',').toLowerCase(),
    pattern: auth.responsePattern === undefined ? undefined : stepLimitedRegex(auth.responsePattern),
    cookies: auth.cookies?.join(','),
    base: auth.resolvesLocation === true ? origin + pathname : undefined,
    signin: auth.signInUrl,
    max: auth.answerBytesMax,
  })
    .flatMap(([name, value]) => (value === undefined || value === false || value === '' ? [] : [`${name}=${value}`]))
    .join(' ')
}

/** Rules that copy a cookie from the auth service to the response, replacing the task's cookie of that name. */
function copyAuthCookieRules(name: string, variable: string): readonly ResponseRule[] {
  const pattern = quoted(`^${escapeRegex(name)}=.*`)
  return [
    [`replace-header Set-Cookie ${pattern} %[var(${variable})]`, varFoundCondition(variable)],
    [
      `add-header Set-Cookie %[var(${variable})]`,
      `${varFoundCondition(variable)} !{ res.fhdr(set-cookie) -m reg ${pattern} }`,
    ],
  ]
}

/** The internal `listen` section that sends auth requests to the auth service's tasks, and fails over between them. */
export function authBackendSection(
  { name, serverName }: AuthBackend,
  shared: SharedConfigCollector,
  threads: string,
): readonly string[] {
  return [
    `listen ${name}`,
    `bind ${shared.socket(name)} ${threads}`,
    'no log',
    NO_REUSE,
    `timeout server ${AUTH_TIMEOUT}`,
    'http-request set-var(txn.sni) ' +
      (serverName === undefined ? 'req.hdr(host),host_only' : `str(${quoted(serverName)})`),
    // The Lua HTTP client supports only some methods, so the real method arrives in a header.
    `http-request set-method %[req.hdr(${METHOD_HEADER})] if { req.hdr(${METHOD_HEADER}) -m found }`,
    `http-request del-header ${METHOD_HEADER}`,
    // Distinguishes the auth service's errors from HAProxy's own, to which this rule does not apply.
    'http-response set-header x-shoal-decided 1 if { status ge 500 }',
  ]
}

function findAuthBackend(
  url: URL,
  verify: HttpVerify | undefined,
  { serviceName, state, shared }: StepContext,
): AuthBackend {
  const protocol = url.protocol === 'https:' ? 'https' : 'http'
  const port = Number(url.port || (protocol === 'https' ? 443 : 80))
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const name = `decider-${shortDigest(`${protocol} ${host} ${port} ${serviceName} ${JSON.stringify(verify)}`)}`
  if (port === 0) throw unknownAuthService(`nothing listens on port 0 of ${host}`)
  const addresses = parseIp(host) === undefined ? findAuthServiceAddresses(host, serviceName, state) : [host]
  if (addresses !== undefined)
    return { name, ...shared.upstream(protocol, verify, state), members: [{ port, addresses }] }
  const backend = findRoute(host, url.pathname, state)
  if (backend === undefined) throw unknownAuthService(`no service with a route or a published port is called ${host}`)
  // This ingress serves the URL itself, so auth requests go directly to the route's tasks.
  const { route } = backend
  return {
    name,
    ...shared.upstream(route.protocol, route.transport?.verify, state),
    serverName: route.transport?.serverName,
    members: [{ port: route.port, addresses: backend.addresses }],
  }
}

function unknownAuthService(text: string): Error {
  return new ShoalError('failed-precondition', 'http-decider-unknown', `${text}, which is to decide about requests`)
}

/**
 * Finds the route for an auth URL. Prefers the longest matching path, so that a service on another path of the host
 * does not authenticate requests. Falls back to the host's oldest route.
 */
function findRoute(host: string, path: string, { backends }: DesiredProxyState): IngressBackend | undefined {
  const all = backends.filter(({ route }) => route.host === host)
  const [longest] = all
    .filter(({ route }) => (route.exact === true ? path === route.path : path.startsWith(route.path)))
    .sort((a, b) => b.route.path.length - a.route.path.length)
  return longest ?? all[0]
}

/**
 * Resolves the auth service to task addresses. Tries a short name in the protected service's stack, then a full name or
 * alias, then a unique short name in another stack.
 */
function findAuthServiceAddresses(
  host: string,
  serviceName: string,
  { services }: DesiredProxyState,
): readonly string[] | undefined {
  const isHost = (name: string | undefined): boolean => name?.toLowerCase() === host.toLowerCase()
  const group = services.find(({ names }) => names.includes(serviceName))?.group
  const short = services.filter(({ nameInGroup }) => isHost(nameInGroup))
  const found =
    short.find(service => service.group === group) ??
    services.find(({ names }) => names.some(isHost)) ??
    (short.length === 1 ? short[0] : undefined)
  return found?.addresses
}
