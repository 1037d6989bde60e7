import { availableParallelism } from 'node:os'
import type { HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { accessLog } from './access-log.ts'
import { NO_TASK_ANSWER } from './answers.ts'
import type { ProxyServer } from './proxy-servers.ts'
import type { RouteGroup } from './route-groups.ts'

/**
 * Idle connections of clients end before a task that left the balancer is stopped: after a reload the old process still
 * serves them, and knows only the old tasks.
 */
const KEEP_ALIVE_MS = 1_500
/**
 * A lost host neither refuses nor closes connections. Requests that it no longer acknowledges end after 3 s, and after
 * three vain attempts in a row a task gets none until it accepts connections again. Checks of others are rare: all
 * nodes make them. Idle connections end after some seconds, mostly before the task ends them: a POST could meet that.
 */
const LOSS =
  'pool-purge-delay 1s tcp-ut 3s check inter 5m downinter 1s rise 1 observe layer4 error-limit 3 on-error mark-down'
/** HAProxy has no more. */
const THREADS_MAX = 64
/** Room for the headers of a request, and for those that rules add to it. */
const REQUEST_BYTES = 16_384
const REWRITE_BYTES = 4_096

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

export function global(
  { controlSocket, folder }: { readonly controlSocket: string; readonly folder: string },
  groups: readonly RouteGroup[],
  threads: readonly string[],
): readonly string[] {
  const rewriteBytes = REWRITE_BYTES + Math.max(0, ...groups.map(headerBytes))
  return [
    'global',
    '  user nobody',
    '  group nogroup',
    `  stats socket ${controlSocket} mode 600 level admin expose-fd listeners`,
    '  ssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets',
    '  tune.ssl.default-dh-param 2048',
    `  tune.maxrewrite ${rewriteBytes}`,
    // HAProxy takes at most half of a buffer for rewriting.
    `  tune.bufsize ${rewriteBytes + Math.max(REQUEST_BYTES, rewriteBytes)}`,
    // A client sends no more in one round trip: the default of 64 KiB makes uploads slow over long ways.
    '  tune.h2.initial-window-size 1048576',
    '  hard-stop-after 1h',
    '  expose-experimental-directives',
    ...threads,
    `  lua-load-per-thread ${folder}/actions.lua`,
    ...accessLog(),
  ]
}

export const HTTP_DEFAULTS: readonly string[] = [
  'defaults',
  '  mode http',
  '  option redispatch 1',
  '  option idle-close-on-response',
  // Else each part of a stream waits 200 ms for more.
  '  option http-no-delay',
  '  retries 3',
  '  retry-on conn-failure empty-response',
  // Notices a lost host that had already got the request.
  '  option srvtcpka',
  '  srvtcpka-idle 5s',
  '  srvtcpka-intvl 1s',
  '  srvtcpka-cnt 3',
  '  timeout connect 1s',
  '  timeout client 60s',
  '  timeout server 10m',
  '  timeout tunnel 24h',
  '  timeout http-request 30s',
  `  timeout http-keep-alive ${KEEP_ALIVE_MS}ms`,
  `  ${NO_TASK_ANSWER}`,
]

/** Of the headers that a route adds, in thousands, so that small changes need no other buffers. */
function headerBytes({ route: { middlewares } }: RouteGroup): number {
  const sizes = [middlewares.requestHeaders, middlewares.responseHeaders].map(headers =>
    Object.entries(headers ?? {}).reduce((sum, [name, value]) => sum + Buffer.byteLength(name + value) + 8, 0),
  )
  return Math.floor(Math.max(...sizes) / 1_024) * 1_024
}

export function serverLine({ name, address, port, weight }: ProxyServer, protocol: HttpRoute['protocol']): string {
  const options = { http: '', h2c: ' proto h2', https: ' ssl verify none alpn h2,http/1.1' }[protocol]
  return address === ''
    ? `${name} 127.0.0.1:1${options} ${LOSS} disabled`
    : `${name} ${address.includes(':') ? `[${address}]` : address}:${port}${options} weight ${weight} ${LOSS}`
}
