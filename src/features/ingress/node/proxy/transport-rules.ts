import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import type { HttpLimits } from '../../../../api/generated/dispatcher.ts'
import { HELD_REQUESTS_MAX, HOLD_MS } from '../../../../api/swarm/http/held-requests.ts'
import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import { TIMEOUT_MAX_MS } from '../../../../api/swarm/http/own-transport.ts'
import { SET_TASK_HEADER } from './access-log.ts'
import { protocolOptions } from './proxy-settings.ts'
import { quoted } from './quote.ts'
import type { RouteGroup } from './route-groups.ts'
import {
  DETECT_BROWSER,
  joinLines,
  NO_REUSE,
  shortDigest,
  type SharedConfigCollector,
  type Upstream,
} from './rule-helpers.ts'

const SERVER_TIMEOUT_DEFAULT_MS = 3_600_000
const TUNNEL_TIMEOUT_DEFAULT_MS = 86_400_000
/** Requests per second above which a route stops retrying by default: HAProxy copies a buffer per retryable request. */
const RETRYABLE_REQUEST_RATE_MAX = 2_000

/** Server name of the relay: a route's backup server, which waits for a task when all tasks are marked down. */
const RELAY_SERVER = 'relay'
/** An address that refuses connections, so that a route without tasks gets the usual 503. */
const DEAD_END = '127.0.0.1/1'
const IS_HELD = '{ var(txn.task) -m beg hold/ }'
/** Counts the held requests. The relay's connections are more: some are unread yet, or were given up for a retry. */
const HELD_TABLE = 'held-requests'
const PROTOCOLS: readonly HttpRoute['protocol'][] = ['http', 'h2c', 'https']

/** Frontend setting that passes the route and SNI to the relay in the PROXY protocol header. */
export const PASS_ROUTE_TO_RELAY = "unique-id-format '%[var(txn.to)] %[var(txn.sni)]'"

/** The last rules of a route's backend: timeouts, retries and the backup server. */
export function transportRules(
  { protocol, transport = {} }: HttpRoute,
  upstream: Upstream,
  shared: SharedConfigCollector,
): readonly string[] {
  const {
    timeoutMs = SERVER_TIMEOUT_DEFAULT_MS,
    tunnelTimeoutMs = TUNNEL_TIMEOUT_DEFAULT_MS,
    retry,
    serverName,
  } = transport
  const name = serverName === undefined ? 'req.hdr(host),host_only' : `str(${quoted(serverName)})`
  const isAffordable = retry === true ? '' : `{ be_sess_rate le ${RETRYABLE_REQUEST_RATE_MAX} } `
  const isRepeatable = `${isAffordable}METH_GET !{ req.body_size gt 0 }`
  return [
    `timeout server ${timeoutMs}ms`,
    `timeout tunnel ${tunnelTimeoutMs}ms`,
    ...(protocol === 'https' ? [`http-request set-var(txn.sni) ${name}`] : []),
    // Default to one attempt: a task that closes without responding may still have processed the request.
    'http-request set-var(txn.attempts_left) int(1)',
    ...(retry === false ? [] : [`http-request set-var(txn.attempts_left) int(2) if ${isRepeatable}`]),
    'http-request disable-l7-retry if { var(txn.attempts_left) -m int eq 1 }',
    'http-request set-var(txn.began_ms) date(0,ms)',
    // These rules count attempts. HAProxy would otherwise use all connection retries on a request that crashes tasks.
    `tcp-response inspect-delay ${TIMEOUT_MAX_MS}ms`,
    'tcp-response content set-var(txn.attempts_left) var(txn.attempts_left),sub(1)',
    'tcp-response content accept if { var(txn.attempts_left) -m int gt 0 } || { status -m found }',
    `tcp-response content lua.no_answer ${timeoutMs}`,
    ...relayServerLine(upstream, shared),
  ]
}

/**
 * Adds the relay as a route's backup server. A dead task and a task with a full listen queue both ignore connections,
 * so HAProxy gives up on either after a second. When no task is left, the relay takes the request and waits longer.
 */
function relayServerLine(upstream: Upstream, shared: SharedConfigCollector): readonly string[] {
  return [`server ${RELAY_SERVER} ${relayAddress(upstream, shared)} backup`]
}

/** Each set of authorities has its own relay, or a refused certificate would be accepted there. */
function relayName({ protocol, caFile }: Upstream): string {
  return `relay-${protocol}${caFile === undefined ? '' : `-${shortDigest(caFile)}`}`
}

function relayAddress(upstream: Upstream, shared: SharedConfigCollector): string {
  const options = 'send-proxy-v2 proxy-v2-options unique-id pool-max-conn 0'
  return `${shared.socket(relayName(upstream))} ${options}${upstream.protocol === 'h2c' ? ' proto h2' : ''}`
}

/**
 * Rules that set `txn.task`, after holding the request if its route's only task is being replaced. They are in the
 * relay, so they cost other requests nothing. After a reload, the newest process takes the held requests over.
 */
function findTaskRules(shared: SharedConfigCollector): readonly string[] {
  const lookUp = `http-request set-var(txn.task) var(txn.route),map_str(${shared.folder}/relay.map,${DEAD_END})`
  return [
    `http-request set-var(txn.route) "fc_pp_unique_id,field(1,' ')"`,
    lookUp,
    `http-request track-sc0 int(0) table ${HELD_TABLE} if ${IS_HELD}`,
    // HAProxy 3 evaluates a rule's condition again whenever its script resumes, so the count is taken once.
    'http-request set-var(txn.held) sc0_conn_cur',
    `http-request lua.hold ${HOLD_MS} if ${IS_HELD} { var(txn.held) -m int le ${HELD_REQUESTS_MAX} }`,
    `${lookUp} if ${IS_HELD}`,
    `http-request allow if ${IS_HELD} { stopping }`,
    `http-request set-var(txn.task) str(${DEAD_END}) if ${IS_HELD}`,
  ]
}

/** The relay's `listen` sections. They limit only the connect time; the route's backend applies the other timeouts. */
export function relaySections(
  upstreams: readonly Upstream[],
  shared: SharedConfigCollector,
  limits: HttpLimits,
  threads: string,
): readonly string[] {
  const all = [...PROTOCOLS.map(protocol => ({ protocol })), ...upstreams]
  const relays = [...new Map(all.map(each => [relayName(each), each])).values()].flatMap(upstream => [
    `listen ${relayName(upstream)}`,
    ...[
      `bind ${shared.socket(relayName(upstream))} ${threads} accept-proxy`,
      'no log',
      NO_REUSE,
      'retries 0',
      `timeout connect ${limits.connectTimeoutMs}ms`,
      ...['client', 'server', 'tunnel'].map(kind => `timeout ${kind} ${TIMEOUT_MAX_MS}ms`),
      DETECT_BROWSER,
      ...findTaskRules(shared),
      `http-request set-var(txn.sni) "fc_pp_unique_id,field(2,' ')"`,
      'http-request set-dst var(txn.task),field(1,/)',
      'http-request set-dst-port var(txn.task),field(2,/)',
      `${SET_TASK_HEADER} unless ${IS_HELD}`,
      'unique-id-format %[fc_pp_unique_id]',
      `use-server newest if ${IS_HELD}`,
      `server newest ${relayAddress(upstream, shared)} weight 0`,
      // `tcp-ut`, because a full listen queue can also drop the handshake's last packet, and then acknowledges no data.
      `server task 0.0.0.0:0${protocolOptions(upstream)} pool-max-conn 0 tcp-ut ${limits.clientTimeoutMs}ms`,
    ].map(line => `  ${line}`),
  ])
  return [`backend ${HELD_TABLE}`, '  stick-table type integer size 1 store conn_cur', ...relays]
}

/** The map file that gives, for each backend, the task to which the relay connects, or until when it holds requests. */
export function relayMap(
  servers: ReadonlyMap<string, readonly ProxyServer[]>,
  groups: readonly RouteGroup[],
): Readonly<Record<string, string>> {
  const holds = new Map(groups.map(({ name, holdUntilMs }) => [name, holdUntilMs]))
  const entries = [...servers].flatMap(([backend, slots]) => {
    const task = slots.find(({ address, weight }) => address !== '' && weight > 0)
    if (task !== undefined) return `${backend} ${task.address}/${task.port}`
    return holds.get(backend) === undefined ? [] : `${backend} hold/${holds.get(backend)}`
  })
  return { 'relay.map': joinLines(entries.sort()) }
}
