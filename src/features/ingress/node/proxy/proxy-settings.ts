import { availableParallelism } from 'node:os'
import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import type { HttpLimits } from '../../../../api/generated/dispatcher.ts'
import { addedHeaderBytes } from '../../../../api/swarm/http/route-parts.ts'
import { accessLogConfigLines, type AddressOverrides } from './access-log.ts'
import { RELAXED_PARSING_OPTIONS } from './normalize-request.ts'
import type { RouteGroup } from './route-groups.ts'
import { NO_TASK_RESPONSE, type Upstream } from './rule-helpers.ts'

/**
 * Server options that detect a dead host, which neither refuses nor closes connections. After one failed attempt, a
 * task is marked down until it accepts connections again. Healthy tasks are checked rarely, because every node checks
 * them. Idle connections are closed after a few seconds, usually before the task closes them, which could race with a
 * POST. `fastinter` is needed to bring the next check forward after a failure.
 */
const HEALTH_CHECK =
  'pool-purge-delay 1s check no-check-ssl inter 5m fastinter 1s downinter 1s rise 1 ' +
  'observe layer4 error-limit 1 on-error mark-down'
/** Connection retries: enough to skip the tasks of a dead host and reach the backup server. */
const CONNECT_RETRIES = 15
export const HEADER_LINES_MAX = 1_000
/** Buffer space for HAProxy's own bookkeeping, for a typical number of header lines. */
const HEADER_BUFFER_OVERHEAD_BYTES = 1_024
/** The most threads that HAProxy supports. */
const THREADS_MAX = 64
/** Room for the headers that rules add to a request. */
const REWRITE_BYTES = 4_096
/** User and group id of HAProxy. Numeric, because the group is `nogroup` on Debian and `nobody` on Red Hat. */
const NOBODY_ID = 65_534

interface ThreadDirectives {
  readonly settings: readonly string[]
  readonly requests: string
  readonly passwords: string
}

/** Assigns HAProxy's threads. Password checks get a dedicated thread, so that they do not block other requests. */
export function threadDirectives(hasLogins: boolean): ThreadDirectives {
  if (!hasLogins) return { settings: [], requests: '', passwords: '' }
  const count = Math.min(availableParallelism(), THREADS_MAX - 1)
  return {
    settings: [`  nbthread ${count + 1}`],
    requests: `thread 1-${count}`,
    passwords: `thread ${count + 1}`,
  }
}

export function globalSection(
  {
    controlSocket,
    folder,
    listen,
  }: { readonly controlSocket: string; readonly folder: string; readonly listen?: AddressOverrides },
  groups: readonly RouteGroup[],
  settings: readonly string[],
  limits: HttpLimits,
): readonly string[] {
  const rewriteBytes = REWRITE_BYTES + Math.max(0, ...groups.map(roundedAddedHeaderBytes))
  return [
    'global',
    `  uid ${NOBODY_ID}`,
    `  gid ${NOBODY_ID}`,
    `  stats socket ${controlSocket} mode 600 level admin expose-fd listeners`,
    '  ssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets',
    '  tune.ssl.default-dh-param 2048',
    `  tune.maxrewrite ${rewriteBytes}`,
    // HAProxy takes at most half of a buffer for rewriting.
    `  tune.bufsize ${rewriteBytes + Math.max(limits.headerBytes + HEADER_BUFFER_OVERHEAD_BYTES, rewriteBytes)}`,
    `  tune.http.maxhdr ${HEADER_LINES_MAX}`,
    // The window caps the bytes per round trip: the default of 64 KiB makes uploads slow on high-latency links.
    '  tune.h2.initial-window-size 1048576',
    `  hard-stop-after ${limits.drainTimeoutMs}ms`,
    '  expose-experimental-directives',
    ...settings,
    ...['.if version_atleast(3.1)', '  tune.lua.bool-sample-conversion normal', '.endif'],
    `  lua-load-per-thread ${folder}/actions.lua`,
    `  lua-load-per-thread ${folder}/no-answer.lua`,
    `  lua-load-per-thread ${folder}/hold.lua`,
    ...accessLogConfigLines(listen),
  ]
}

export const httpDefaults = (limits: HttpLimits): readonly string[] => [
  'defaults',
  '  mode http',
  '  option redispatch 1',
  '  option idle-close-on-response',
  // Otherwise tasks would keep working for disconnected clients, and those requests would be retried.
  '  option abortonclose',
  // Otherwise each chunk of a stream is delayed by 200 ms.
  '  option http-no-delay',
  `  retries ${CONNECT_RETRIES}`,
  '  retry-on conn-failure empty-response',
  // TCP keepalive detects a host that dies after receiving the request.
  '  option srvtcpka',
  '  srvtcpka-idle 5s',
  '  srvtcpka-intvl 1s',
  '  srvtcpka-cnt 3',
  '  timeout connect 1s',
  `  timeout client ${limits.clientTimeoutMs}ms`,
  // Only a fallback: each route sets its own server timeout.
  '  timeout server 1m',
  `  timeout http-request ${limits.headerTimeoutMs}ms`,
  // Browsers preconnect, and would display the 408 sent on an unused connection.
  '  option http-ignore-probes',
  ...RELAXED_PARSING_OPTIONS.map(line => `  ${line}`),
  `  timeout http-keep-alive ${limits.keepAliveMs}ms`,
  `  ${NO_TASK_RESPONSE}`,
]

/** Size of the headers that a route adds, rounded to whole KiB so that small changes do not resize the buffers. */
function roundedAddedHeaderBytes({ steps }: RouteGroup): number {
  return Math.floor(addedHeaderBytes(steps) / 1_024) * 1_024
}

export function serverLine({ name, address, port, weight }: ProxyServer, upstream: Upstream): string {
  const options = protocolOptions(upstream)
  return address === ''
    ? `${name} 127.0.0.1:1${options} ${HEALTH_CHECK} disabled`
    : `${name} ${address.includes(':') ? `[${address}]` : address}:${port}${options} weight ${weight} ${HEALTH_CHECK}`
}

export function protocolOptions({ protocol, caFile }: Upstream): string {
  const verify = caFile === undefined ? 'none' : `required ca-file ${caFile}`
  return { http: '', h2c: ' proto h2', https: ` ssl verify ${verify} alpn h2,http/1.1 sni var(txn.sni)` }[protocol]
}
