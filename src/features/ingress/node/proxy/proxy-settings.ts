import { availableParallelism } from 'node:os'
import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import type { HttpLimits } from '../../../../api/generated/dispatcher.ts'
import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import { addedHeaderBytes } from '../../../../api/swarm/http/route-parts.ts'
import { accessLog, type AddressOverrides } from './access-log.ts'
import { ACCEPT_UTF8 } from './normalize-request.ts'
import type { RouteGroup } from './route-groups.ts'
import { NO_TASK_RESPONSE } from './rule-helpers.ts'

/**
 * A lost host neither refuses nor closes connections. After one vain attempt a task gets no requests until it accepts
 * connections again. Checks of others are rare: all nodes make them. Idle connections end after some seconds, mostly
 * before the task ends them: a POST could meet that. Only `fastinter` brings the next check forward after a failure.
 */
const HEALTH_CHECK =
  'pool-purge-delay 1s check no-check-ssl inter 5m fastinter 1s downinter 1s rise 1 ' +
  'observe layer4 error-limit 1 on-error mark-down'
/** Attempts to connect: enough to pass the tasks of a lost host and get to the relay. */
const CONNECT_RETRIES = 15
export const HEADER_LINES_MAX = 1_000
/** HAProxy's own bookkeeping in a buffer, for usual numbers of lines. */
const LINE_OVERHEAD_BYTES = 1_024
/** HAProxy has no more. */
const THREADS_MAX = 64
/** Room for the headers that rules add to a request. */
const REWRITE_BYTES = 4_096
/** By number: the group is `nogroup` on Debian and `nobody` on Red Hat's systems. */
const NOBODY_ID = 65_534

interface Threads {
  readonly settings: readonly string[]
  readonly requests: string
  readonly passwords: string
}

/** Checking passwords has a thread of its own, or it would hold up all requests of another. */
export function threadsFor(hasLogins: boolean): Threads {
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
  threads: readonly string[],
  limits: HttpLimits,
): readonly string[] {
  const rewriteBytes = REWRITE_BYTES + Math.max(0, ...groups.map(headerBytes))
  return [
    'global',
    `  uid ${NOBODY_ID}`,
    `  gid ${NOBODY_ID}`,
    `  stats socket ${controlSocket} mode 600 level admin expose-fd listeners`,
    '  ssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets',
    '  tune.ssl.default-dh-param 2048',
    `  tune.maxrewrite ${rewriteBytes}`,
    // HAProxy takes at most half of a buffer for rewriting.
    `  tune.bufsize ${rewriteBytes + Math.max(limits.headerBytes + LINE_OVERHEAD_BYTES, rewriteBytes)}`,
    `  tune.http.maxhdr ${HEADER_LINES_MAX}`,
    // A client sends no more in one round trip: the default of 64 KiB makes uploads slow over long ways.
    '  tune.h2.initial-window-size 1048576',
    `  hard-stop-after ${limits.drainTimeoutMs}ms`,
    '  expose-experimental-directives',
    ...threads,
    ...['.if version_atleast(3.1)', '  tune.lua.bool-sample-conversion normal', '.endif'],
    `  lua-load-per-thread ${folder}/actions.lua`,
    `  lua-load-per-thread ${folder}/no-answer.lua`,
    ...accessLog(listen),
  ]
}

export const httpDefaults = (limits: HttpLimits): readonly string[] => [
  'defaults',
  '  mode http',
  '  option redispatch 1',
  '  option idle-close-on-response',
  // Else tasks would work on for clients that have left, and get their requests again.
  '  option abortonclose',
  // Else each part of a stream waits 200 ms for more.
  '  option http-no-delay',
  `  retries ${CONNECT_RETRIES}`,
  '  retry-on conn-failure empty-response',
  // Notices a lost host that had already got the request.
  '  option srvtcpka',
  '  srvtcpka-idle 5s',
  '  srvtcpka-intvl 1s',
  '  srvtcpka-cnt 3',
  '  timeout connect 1s',
  `  timeout client ${limits.clientTimeoutMs}ms`,
  // Routes have their own.
  '  timeout server 1m',
  `  timeout http-request ${limits.headerTimeoutMs}ms`,
  // Browsers open connections ahead, and would show the 408 of an unused one.
  '  option http-ignore-probes',
  ...ACCEPT_UTF8.map(line => `  ${line}`),
  `  timeout http-keep-alive ${limits.keepAliveMs}ms`,
  `  ${NO_TASK_RESPONSE}`,
]

/** Of the headers that a route adds, in thousands, so that small changes need no other buffers. */
function headerBytes({ steps }: RouteGroup): number {
  return Math.floor(addedHeaderBytes(steps) / 1_024) * 1_024
}

export function serverLine({ name, address, port, weight }: ProxyServer, protocol: HttpRoute['protocol']): string {
  const options = protocolOptions(protocol)
  return address === ''
    ? `${name} 127.0.0.1:1${options} ${HEALTH_CHECK} disabled`
    : `${name} ${address.includes(':') ? `[${address}]` : address}:${port}${options} weight ${weight} ${HEALTH_CHECK}`
}

export function protocolOptions(protocol: HttpRoute['protocol']): string {
  return { http: '', h2c: ' proto h2', https: ' ssl verify none alpn h2,http/1.1 sni var(txn.sni)' }[protocol]
}
