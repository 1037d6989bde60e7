import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import { limitsOrDefaults } from '../../../../api/swarm/http/proxy-limits.ts'
import { deciderSection } from './forward-auth.ts'
import { frontends, type FrontendPaths } from './frontends.ts'
import type { IngressState } from './ingress-state.ts'
import { isLive } from './live-changes.ts'
import { passwordChecks } from './logins.ts'
import { TEXT as LUA_ACTIONS } from './actions.lua.js'
import { TEXT as LUA_NO_ANSWER } from './no-answer.lua.js'
import { CLOSED, middlewareRules } from './middleware-rules.ts'
import { admit, certificateFile, type CertificateKind, type ProxyPart, type RefusalOf } from './proxy-parts.ts'
import { serversOf, type ServerGroup } from './proxy-servers.ts'
import { global, httpDefaults, serverLine, threadsFor } from './proxy-settings.ts'
import { relayMap, relaySections } from './relay.ts'
import type { RouteGroup } from './route-groups.ts'
import { routeMaps } from './route-maps.ts'
import { lines, SharedParts, shortDigest } from './shared-parts.ts'
import { transportRules } from './transport-rules.ts'

/** The files of a configuration, by name. */
export interface ProxyFiles {
  /** Changes of these need a reload, others of `servers` go over the control socket. */
  readonly structure: Readonly<Record<string, string>>
  /** Of all that only a reload changes. */
  readonly digest: string
  /** Routes and certificates, refused ones too. */
  readonly parts: readonly ProxyPart[]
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
 * @param refusalOf why a part must be left out
 */
export function proxyFiles(
  wanted: IngressState,
  paths: ProxyPaths,
  before: ReadonlyMap<string, readonly ProxyServer[]> = new Map(),
  refusalOf: RefusalOf = () => undefined,
): ProxyFiles {
  const { state, routes, faults, parts: all } = admit(wanted, backendRules, refusalOf)
  const groups = routes.map(({ group }) => group)
  const open = routes.flatMap(({ group, isOpen }) => (isOpen ? group : []))
  const parts = new SharedParts(paths.folder)
  const backends = routes.map(({ group, isOpen }): Section => {
    if (!isOpen) return { name: group.name, members: [], protocol: 'http', lines: [`backend ${group.name}`, ...CLOSED] }
    const rules = backendRules(group, state, parts)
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
  const limits = limitsOrDefaults(state.limits)
  const head = [
    ...global(paths, open, threads.settings, limits),
    ...frontends(state, paths, parts, { threads: threads.requests, defaults: httpDefaults(limits) }),
    ...relaySections(parts, limits, threads.requests),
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
    'no-answer.lua': LUA_NO_ANSWER,
    ...relayMap(servers),
    ...Object.fromEntries(parts.files),
    ...routeMaps(groups, state),
    ...certificateFiles('certificates.list', 'certificates', state.certificates, paths),
    ...(state.tlsAlpn ? certificateFiles('challenges.list', 'challenges', state.challenges, paths) : {}),
  }
  const structure = { 'haproxy.cfg': config(({ name }, protocol) => `${name} ${protocol}`), ...others }
  return {
    structure,
    digest: shortDigest(JSON.stringify(Object.entries(structure).filter(([name]) => !isLive(name)))),
    parts: all,
    servers,
    files: { 'haproxy.cfg': config(serverLine), ...others },
    faults,
  }
}

function backendRules(group: RouteGroup, state: IngressState, parts: SharedParts): readonly string[] {
  return [...middlewareRules(group, state, parts), ...transportRules(group.route, parts)]
}

/** A `crt-list`, and a file for each host. */
function certificateFiles(
  list: string,
  kind: CertificateKind,
  certificates: IngressState['certificates'],
  { folder }: ProxyPaths,
): Readonly<Record<string, string>> {
  return {
    [list]: lines([...certificates.keys()].map(host => `${folder}/${certificateFile(host, kind)} ${host}`).sort()),
    ...Object.fromEntries([...certificates].map(([host, pem]) => [certificateFile(host, kind), pem])),
  }
}
