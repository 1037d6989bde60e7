import type { HttpMiddlewares, StickyCookie } from '../../src/api/swarm/http/http-route.ts'
import { normalPath } from '../../src/api/swarm/http/normal-path.ts'
import { CLIENT } from './access-log.ts'
import { answer, RETRY_LATER } from './answers.ts'
import { forwardAuthRules } from './forward-auth.ts'
import type { IngressState } from './ingress-state.ts'
import { loginRules } from './logins.ts'
import { escapedFormat, escapedPattern, quoted, quotedFormat, removeHeader } from './quote.ts'
import type { RouteGroup } from './route-groups.ts'
import type { SharedParts } from './shared-parts.ts'

/** HAProxy's longest time; a window of a rate ends there. */
const TIME_MAX_MS = 2 ** 31 - 1
const CLIENTS_MAX = 100_000

/**
 * The rules of a route's backend, in the order in which they take effect. Services that share a host and path protect
 * it together; what else happens to a request is the first one's matter.
 * @throws ShoalError when a rule cannot be made
 */
export function middlewareRules(group: RouteGroup, state: IngressState, parts: SharedParts): readonly string[] {
  const { middlewares } = group.route
  if (middlewares.www !== undefined) return [wwwRedirect(middlewares.www)]
  return [
    ...rateTable(group),
    ...group.middlewares.flatMap(({ allow }) => (allow === undefined ? [] : allowRules(allow, parts))),
    ...rateRules(group),
    ...bodyRules(group),
    ...group.middlewares.flatMap(({ auth }) => (auth === undefined ? [] : loginRules(auth, state, parts))),
    ...group.middlewares.flatMap(({ forwardAuth }) =>
      forwardAuth === undefined ? [] : forwardAuthRules(forwardAuth, group.serviceName, state, parts),
    ),
    ...pathRules(middlewares),
    ...headerRules(middlewares),
    ...(middlewares.sticky === undefined ? [] : cookieRules(middlewares.sticky, state)),
  ]
}

/** Such routes only redirect, so nothing else applies to them. */
function wwwRedirect(www: 'add' | 'drop'): string {
  const host = www === 'add' ? 'www.%[var(txn.host)]' : String.raw`%[var(txn.host),regsub(^www\.,)]`
  return `http-request redirect code 308 location '%[var(txn.scheme)]://${host}%[pathq]'`
}

function allowRules(allow: readonly string[], parts: SharedParts): readonly string[] {
  return answer(403, 'This address may not enter.', `!{ ${CLIENT} -f ${parts.list('allow', allow)} }`)
}

/** The strictest rate of the group: a backend has one table of clients. */
function rateOf({ middlewares }: RouteGroup): { readonly windowMs: number; readonly count: number } | undefined {
  const [first] = middlewares
    .flatMap(({ rate }) => rate ?? [])
    .sort((a, b) => a.requests / a.periodMs - b.requests / b.periodMs)
  if (first === undefined) return undefined
  // As long as the whole burst takes to come back.
  const windowMs = Math.round((first.periodMs * first.burst) / first.requests)
  return { windowMs: Math.min(Math.max(windowMs, 1), TIME_MAX_MS), count: first.burst }
}

function rateTable(group: RouteGroup): readonly string[] {
  const rate = rateOf(group)
  if (rate === undefined) return []
  const { windowMs } = rate
  const expireMs = Math.min(windowMs * 2 + 1_000, TIME_MAX_MS)
  return [`stick-table type ipv6 size ${CLIENTS_MAX} expire ${expireMs}ms store http_req_rate(${windowMs}ms)`]
}

/** A subscriber has a whole /64 of IPv6 addresses. */
function rateRules(group: RouteGroup): readonly string[] {
  const rate = rateOf(group)
  if (rate === undefined) return []
  const retryS = Math.min(Math.ceil(rate.windowMs / rate.count / 1_000), 3_600)
  return [
    'http-request track-sc0 src,ipmask(32,64)',
    ...answer(
      429,
      'Too many requests. Try again later.',
      `{ sc_http_req_rate(0) gt ${rate.count} }`,
      ` hdr Retry-After ${retryS}`,
    ),
  ]
}

/** A body without a known length is counted on its way, and its connection ended at the limit. */
function bodyRules({ middlewares }: RouteGroup): readonly string[] {
  const limits = middlewares.flatMap(({ bodyMax }) => bodyMax ?? [])
  if (limits.length === 0) return []
  const max = Math.min(...limits)
  return [
    'filter lua.body_limit',
    `http-request set-var(txn.body_max) int(${max})`,
    ...answer(413, 'The request is too large.', `{ req.hdr_val(content-length) gt ${max} }`),
  ]
}

function pathRules({ strip = [], add }: HttpMiddlewares): readonly string[] {
  const prefixes = strip.map(normalPath)
  const pattern = prefixes.map(escapedPattern).join('|')
  return [
    ...prefixes.map(
      prefix =>
        `http-request set-header X-Forwarded-Prefix ${quotedFormat(prefix)} ` +
        `if !{ req.hdr(x-forwarded-prefix) -m found } { path -m beg ${quoted(prefix)} }`,
    ),
    ...(prefixes.length === 0 ? [] : [`http-request replace-path ${quoted(`^(?:${pattern})/?(.*)`)} /\\\\1`]),
    ...(add === undefined
      ? []
      : [`http-request set-path ${quoted(`${escapedFormat(add.replace(/\/+$/, ''))}%[path]`)}`]),
  ]
}

function headerRules({ requestHeaders = {}, responseHeaders = {} }: HttpMiddlewares): readonly string[] {
  return [
    ...Object.entries(requestHeaders).flatMap(([name, value]) => [
      removeHeader(name),
      ...(value === '' ? [] : [`http-request set-header ${quoted(name)} ${quotedFormat(value)}`]),
    ]),
    ...Object.entries(responseHeaders).map(([name, value]) =>
      value === ''
        ? `http-after-response del-header ${quoted(name)}`
        : `http-after-response set-header ${quoted(name)} ${quotedFormat(value)}`,
    ),
  ]
}

/** The cookie is a digest of the task's address, so it needs no table. */
function cookieRules({ name, secure, httpOnly }: StickyCookie, { cookieKey }: IngressState): readonly string[] {
  const flags = `${secure ? ' secure' : ''}${httpOnly ? ' httponly' : ''}`
  return [`cookie ${quoted(name)} insert indirect nocache dynamic${flags}`, `dynamic-cookie-key ${quoted(cookieKey)}`]
}

/** Instead of the rules that cannot be made: closed, because one of them may protect the service. */
export const CLOSED: readonly string[] = answer(
  503,
  'This address cannot be served as its settings say.',
  'TRUE',
  RETRY_LATER,
)
