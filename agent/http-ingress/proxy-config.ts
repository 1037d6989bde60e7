import { availableParallelism } from 'node:os'
import type { HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { accessLog } from './access-log.ts'
import { NO_TASK_ANSWER } from './answers.ts'
import { deciderSection } from './forward-auth.ts'
import { frontends, type FrontendPaths } from './frontends.ts'
import type { IngressState } from './ingress-state.ts'
import { passwordChecks } from './logins.ts'
import { TEXT as LUA_ACTIONS } from './actions.lua.js'
import { CLOSED, middlewareRules } from './middleware-rules.ts'
import { serversOf, type ProxyServer, type ServerGroup } from './proxy-servers.ts'
import { routeGroups, type RouteGroup } from './route-groups.ts'
import { SharedParts } from './shared-parts.ts'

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

/** The files of a configuration, by name. */
export interface ProxyFiles {
  /** Changes of these need a reload, others of `servers` go over the control socket. */
  readonly structure: Readonly<Record<string, string>>
  readonly servers: ReadonlyMap<string, readonly ProxyServer[]>
  readonly files: Readonly<Record<string, string>>
  /** What cannot be served, and why: a text for each. */
  readonly faults: readonly string[]
}

/** Paths that the configuration names. */
export interface ProxyPaths extends FrontendPaths {
  readonly controlSocket: string
}

/** A backend without its servers. */
interface Section extends ServerGroup {
  readonly protocol: HttpRoute['protocol']
  readonly lines: readonly string[]
}

/**
 * Renders HAProxy's configuration: a pure function, so that nothing is reloaded when nothing changed.
 * @param before servers of the running configuration, whose places are kept
 */
export function proxyFiles(
  state: IngressState,
  paths: ProxyPaths,
  before: ReadonlyMap<string, readonly ProxyServer[]> = new Map(),
): ProxyFiles {
  const groups = routeGroups(state.backends)
  const parts = new SharedParts(paths.folder)
  const faults = [...state.faults]
  const backends = groups.map((group): Section => {
    const rules = rulesOrClosed(group, state, parts, faults)
    return { ...group, protocol: group.route.protocol, lines: [`backend ${group.name}`, ...rules] }
  })
  const threads = threadsFor(parts.logins.size > 0)
  const deciders = [...parts.deciders.values()].map((decider): Section => ({
    ...decider,
    lines: deciderSection(decider, parts, threads.requests),
  }))
  const checks = passwordChecks(parts, threads.passwords)
  const sections = [...backends, ...deciders]
  const servers = new Map(sections.map(section => [section.name, serversOf(section, before.get(section.name))]))
  const head = [
    ...global(paths, groups, threads.settings),
    ...frontends(state, paths, parts, { threads: threads.requests, defaults: HTTP_DEFAULTS }),
    ...checks,
  ]
  const config = (line: (server: ProxyServer, protocol: HttpRoute['protocol']) => string): string =>
    lines([
      ...head,
      ...sections.flatMap(({ name, protocol, lines: [first = '', ...rules] }) => [
        first,
        ...rules.map(rule => `  ${rule}`),
        ...(servers.get(name) ?? []).map(server => `  server ${line(server, protocol)}`),
      ]),
    ])
  const others = {
    'actions.lua': LUA_ACTIONS,
    ...Object.fromEntries(parts.files),
    ...routeMaps(groups, state),
    ...certificateFiles('certificates.list', '.pem', state.certificates, paths),
    ...(state.tlsAlpn ? certificateFiles('challenges.list', '+challenge.pem', state.challenges, paths) : {}),
  }
  return {
    structure: { 'haproxy.cfg': config(({ name }, protocol) => `${name} ${protocol}`), ...others },
    servers,
    files: { 'haproxy.cfg': config(serverLine), ...others },
    faults,
  }
}

/** What protects a service must not be left out, so a route whose rules cannot be made is closed. */
function rulesOrClosed(
  group: RouteGroup,
  state: IngressState,
  parts: SharedParts,
  faults: string[],
): readonly string[] {
  try {
    return middlewareRules(group, state, parts)
  } catch (error) {
    faults.push(
      `${group.serviceName}: ${group.key} is closed: ${error instanceof Error ? error.message : String(error)}`,
    )
    return CLOSED
  }
}

/** Maps of hosts and paths to backends, for plain HTTP and for HTTPS. */
function routeMaps(groups: readonly RouteGroup[], { certificates }: IngressState): Readonly<Record<string, string>> {
  const secured = new Set(certificates.keys())
  const isSecured = ({ host, tls }: HttpRoute): boolean => tls !== 'off' && hasCertificate(secured, host)
  const map = (isExact: boolean, targetOf: (group: RouteGroup) => string | undefined): string =>
    lines(
      groups
        .filter(({ route }) => (route.exact ?? false) === isExact)
        .flatMap(group => {
          const target = targetOf(group)
          return target === undefined ? [] : [`${group.key} ${target}`]
        })
        .sort(),
    )
  const plain = ({ name, route, middlewares }: RouteGroup): string => {
    if (!route.redirect) return name
    if (isSecured(route)) return 'redirect'
    // Passwords would be readable on their way.
    return middlewares.some(({ auth }) => auth !== undefined) ? 'unsecured' : name
  }
  const secure = ({ name, route }: RouteGroup): string | undefined => (isSecured(route) ? name : undefined)
  return {
    'http.map': map(false, plain),
    'http-exact.map': map(true, plain),
    'https.map': map(false, secure),
    'https-exact.map': map(true, secure),
  }
}

export function hasCertificate(hosts: ReadonlySet<string>, host: string): boolean {
  return hosts.has(host) || hosts.has(host.replace(/^[^.]+/, '*'))
}

/** A `crt-list`, and a file for each host. */
function certificateFiles(
  list: string,
  suffix: string,
  certificates: IngressState['certificates'],
  { folder }: ProxyPaths,
): Readonly<Record<string, string>> {
  const fileOf = (host: string): string => `${host.replace('*', '_')}${suffix}`
  return {
    [list]: lines([...certificates.keys()].map(host => `${folder}/${fileOf(host)} ${host}`).sort()),
    ...Object.fromEntries([...certificates].map(([host, pem]) => [fileOf(host), pem])),
  }
}

function lines(texts: readonly string[]): string {
  return texts.map(text => `${text}\n`).join('')
}

interface Threads {
  readonly settings: readonly string[]
  readonly requests: string
  readonly passwords: string
}

/** Checking passwords has a thread of its own, or it would hold up all requests of another. */
function threadsFor(hasLogins: boolean): Threads {
  if (!hasLogins) return { settings: [], requests: '', passwords: '' }
  const count = Math.min(availableParallelism(), THREADS_MAX - 1)
  return {
    settings: [`  nbthread ${count + 1}`],
    requests: `thread 1-${count}`,
    passwords: `thread ${count + 1}`,
  }
}

function global(
  { controlSocket, folder }: ProxyPaths,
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

const HTTP_DEFAULTS: readonly string[] = [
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

function serverLine({ name, address, port, weight }: ProxyServer, protocol: HttpRoute['protocol']): string {
  const options = { http: '', h2c: ' proto h2', https: ' ssl verify none alpn h2,http/1.1' }[protocol]
  return address === ''
    ? `${name} 127.0.0.1:1${options} ${LOSS} disabled`
    : `${name} ${address.includes(':') ? `[${address}]` : address}:${port}${options} weight ${weight} ${LOSS}`
}
