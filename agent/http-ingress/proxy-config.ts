import type { HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { deciderSection } from './forward-auth.ts'
import { frontends, type FrontendPaths } from './frontends.ts'
import type { IngressState } from './ingress-state.ts'
import { passwordChecks } from './logins.ts'
import { TEXT as LUA_ACTIONS } from './actions.lua.js'
import { CLOSED, middlewareRules } from './middleware-rules.ts'
import { serversOf, type ProxyServer, type ServerGroup } from './proxy-servers.ts'
import { global, HTTP_DEFAULTS, serverLine, threadsFor } from './proxy-settings.ts'
import { routeGroups, type RouteGroup } from './route-groups.ts'
import { routeMaps } from './route-maps.ts'
import { lines, SharedParts } from './shared-parts.ts'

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
