import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import type { HttpLimits } from '../../../../api/generated/dispatcher.ts'
import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import { TIMEOUT_MAX_MS } from '../../../../api/swarm/http/own-transport.ts'
import { NAME_TASK } from './access-log.ts'
import { DETECT_BROWSER } from './answers.ts'
import { protocolOptions } from './proxy-settings.ts'
import { lines, NO_REUSE, type SharedParts } from './shared-parts.ts'

/** Name of the relay among a route's servers. */
export const RELAY = 'relay'
/** Refuses connections, so a route without tasks gets the usual 503. */
const NOBODY = '127.0.0.1/1'
const PROTOCOLS: readonly HttpRoute['protocol'][] = ['http', 'h2c', 'https']

/** Frontends name the route and SNI to the relay in the PROXY header. */
export const NAME_ROUTE = "unique-id-format '%[var(txn.to)] %[var(txn.sni)]'"

/**
 * The backup server of a route. A lost task and one with a full listen queue both ignore a connection, so a request
 * leaves either after a second. When no task is left, it comes to the relay, which waits for one.
 */
export function toRelay(protocol: HttpRoute['protocol'], parts: SharedParts): readonly string[] {
  const options = 'backup send-proxy-v2 proxy-v2-options unique-id pool-max-conn 0'
  return [`server ${RELAY} ${parts.socket(`relay-${protocol}`)} ${options}${protocol === 'h2c' ? ' proto h2' : ''}`]
}

/** The route's own backend applies the other timeouts. */
export function relaySections(parts: SharedParts, limits: HttpLimits, threads: string): readonly string[] {
  return PROTOCOLS.flatMap(protocol => [
    `listen relay-${protocol}`,
    ...[
      `bind ${parts.socket(`relay-${protocol}`)} ${threads} accept-proxy`,
      'no log',
      NO_REUSE,
      'retries 0',
      `timeout connect ${limits.connectTimeoutMs}ms`,
      ...['client', 'server', 'tunnel'].map(kind => `timeout ${kind} ${TIMEOUT_MAX_MS}ms`),
      DETECT_BROWSER,
      `http-request set-var(txn.task) "fc_pp_unique_id,field(1,' '),map_str(${parts.folder}/relay.map,${NOBODY})"`,
      `http-request set-var(txn.sni) "fc_pp_unique_id,field(2,' ')"`,
      'http-request set-dst var(txn.task),field(1,/)',
      'http-request set-dst-port var(txn.task),field(2,/)',
      NAME_TASK,
      // A full queue can also drop the last packet of the handshake, and then acknowledges no data.
      `server task 0.0.0.0:0${protocolOptions(protocol)} pool-max-conn 0 tcp-ut ${limits.clientTimeoutMs}ms`,
    ].map(line => `  ${line}`),
  ])
}

/** The task that the relay waits for, by backend. */
export function relayMap(servers: ReadonlyMap<string, readonly ProxyServer[]>): Readonly<Record<string, string>> {
  const entries = [...servers].flatMap(([backend, places]) => {
    const task = places.find(({ address, weight }) => address !== '' && weight > 0)
    return task === undefined ? [] : [`${backend} ${task.address}/${task.port}`]
  })
  return { 'relay.map': lines(entries.sort()) }
}
