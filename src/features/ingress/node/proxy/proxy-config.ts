import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import { limitsOrDefaults } from '../../../../api/swarm/http/proxy-limits.ts'
import { messageOf } from '../../../../base/errors.ts'
import { TEXT as LUA_ACTIONS } from './actions.lua.js'
import { assetFiles, assetRules, assetSettings } from './asset-rules.ts'
import { passwordCheckSections } from './basic-auth.ts'
import { authBackendSection } from './forward-auth.ts'
import { frontendSections, type FrontendPaths } from './frontends.ts'
import { TEXT as LUA_HOLD } from './hold.lua.js'
import type { DesiredProxyState } from './ingress-state.ts'
import { FAIL_CLOSED_RULES, middlewareRules } from './middleware-rules.ts'
import { TEXT as LUA_NO_ANSWER } from './no-answer.lua.js'
import { globalSection, httpDefaults, protocolOptions, serverLine, threadDirectives } from './proxy-settings.ts'
import { assignServerSlots, routeGroups, type RouteGroup, type ServerGroup } from './route-groups.ts'
import { routeMaps } from './route-maps.ts'
import { joinLines, SharedConfigCollector, shortDigest, type Upstream } from './rule-helpers.ts'
import { isRuntimeUpdatable } from './runtime-updates.ts'
import { relayMap, relaySections, transportRules } from './transport-rules.ts'

/** Longest host name used verbatim in a file name. Both may have 255 bytes, which would leave no room for a suffix. */
const FILE_NAME_HOST_LENGTH_MAX = 200
const PEM_FILE_SUFFIXES = { certificates: '.pem', challenges: '+challenge.pem' }

/** A rendered HAProxy configuration. */
export interface RenderedProxyConfig {
  /** The files without server addresses and weights, which are updated through the control socket. */
  readonly structure: Readonly<Record<string, string>>
  /** Digest of everything that needs a reload to change. */
  readonly digest: string
  /** All routes and certificates, including rejected ones. */
  readonly items: readonly ConfigItem[]
  readonly servers: ReadonlyMap<string, readonly ProxyServer[]>
  readonly files: Readonly<Record<string, string>>
  /** One message for each route or certificate that cannot be served. */
  readonly faults: readonly string[]
}

/** Paths that the configuration names. */
export interface ProxyPaths extends FrontendPaths {
  readonly controlSocket: string
}

/** A backend without its servers. */
interface BackendSection extends ServerGroup, Upstream {
  readonly lines: readonly string[]
}

/**
 * Renders HAProxy's configuration. A pure function, so that unchanged input causes no reload.
 * @param before the server slots of the running configuration; tasks keep their slots
 * @param rejectionOf returns the reason, if a route or certificate must be left out
 */
export function renderProxyConfig(
  wanted: DesiredProxyState,
  paths: ProxyPaths,
  before: ReadonlyMap<string, readonly ProxyServer[]> = new Map(),
  rejectionOf: RejectionLookup = () => undefined,
): RenderedProxyConfig {
  const { state, routes, faults, items } = selectValidItems(wanted, backendRules, rejectionOf)
  const groups = routes.map(({ group }) => group)
  const open = routes.flatMap(({ group, isOpen }) => (isOpen ? group : []))
  const shared = new SharedConfigCollector(paths.folder)
  const backends = routes.map(({ group, isOpen }): BackendSection => {
    if (!isOpen)
      return { name: group.name, members: [], protocol: 'http', lines: [`backend ${group.name}`, ...FAIL_CLOSED_RULES] }
    const rules = backendRules(group, state, shared)
    return {
      ...group,
      ...shared.upstream(group.route.protocol, group.route.transport?.verify, state),
      lines: [`backend ${group.name}`, ...rules],
    }
  })
  const threads = threadDirectives(shared.logins.size > 0)
  const authBackends = [...shared.authBackends.values()].map((authBackend): BackendSection => ({
    ...authBackend,
    lines: authBackendSection(authBackend, shared, threads.requests),
  }))
  const checks = passwordCheckSections(shared, threads.passwords)
  const sections = [...backends, ...authBackends]
  const servers = new Map(sections.map(section => [section.name, assignServerSlots(section, before.get(section.name))]))
  const limits = limitsOrDefaults(state.limits)
  const head = [
    ...globalSection(paths, open, [...threads.settings, ...assetSettings(state.assets, paths.folder)], limits),
    ...frontendSections(state, paths, shared, { threads: threads.requests, defaults: httpDefaults(limits) }),
    ...relaySections(backends, shared, limits, threads.requests),
    ...checks,
  ]
  const config = (line: (server: ProxyServer, upstream: Upstream) => string): string =>
    joinLines([
      ...head,
      ...sections.flatMap(({ name, protocol, caFile, lines: [first = '', ...rules] }) => [
        first,
        ...rules.map(rule => `  ${rule}`),
        ...(servers.get(name) ?? []).map(server => `  server ${line(server, { protocol, caFile })}`),
      ]),
    ])
  const others = {
    'actions.lua': LUA_ACTIONS,
    'no-answer.lua': LUA_NO_ANSWER,
    'hold.lua': LUA_HOLD,
    ...assetFiles(state.assets),
    ...relayMap(servers, open),
    ...Object.fromEntries(shared.files),
    ...routeMaps(groups, state),
    ...certificateFiles('certificates.list', 'certificates', state.certificates, paths),
    ...(state.tlsAlpn ? certificateFiles('challenges.list', 'challenges', state.challenges, paths) : {}),
  }
  const structure = { 'haproxy.cfg': config(({ name }, upstream) => name + protocolOptions(upstream)), ...others }
  return {
    structure,
    digest: shortDigest(JSON.stringify(Object.entries(structure).filter(([name]) => !isRuntimeUpdatable(name)))),
    items,
    servers,
    files: { 'haproxy.cfg': config(serverLine), ...others },
    faults,
  }
}

function backendRules(group: RouteGroup, state: DesiredProxyState, shared: SharedConfigCollector): readonly string[] {
  const upstream = shared.upstream(group.route.protocol, group.route.transport?.verify, state)
  return [
    ...middlewareRules(group, state, shared),
    ...assetRules(group, state.assets, shared.folder),
    ...transportRules(group.route, upstream, shared),
  ]
}

/** A `crt-list`, and a file for each host. */
function certificateFiles(
  list: string,
  kind: CertificateKind,
  certificates: DesiredProxyState['certificates'],
  { folder }: ProxyPaths,
): Readonly<Record<string, string>> {
  return {
    [list]: joinLines(
      [...certificates.keys()].map(host => `${folder}/${certificateFileName(host, kind)} ${host}`).sort(),
    ),
    ...Object.fromEntries([...certificates].map(([host, pem]) => [certificateFileName(host, kind), pem])),
  }
}

type CertificateKind = keyof typeof PEM_FILE_SUFFIXES

/** A route or certificate: the unit that can be validated and left out of a configuration individually. */
interface ConfigItem {
  /** Digest of everything that the item contributes to the configuration, except task addresses. */
  readonly id: string
  /** Header lines of the configuration sections that the item adds. */
  readonly sections: readonly string[]
  readonly file?: string
}

type RejectionLookup = (itemId: string) => string | undefined
type RenderRoute = (group: RouteGroup, state: DesiredProxyState, shared: SharedConfigCollector) => readonly string[]

interface AcceptedItems {
  /** The desired state without the rejected certificates. */
  readonly state: DesiredProxyState
  readonly routes: readonly { readonly group: RouteGroup; readonly isOpen: boolean }[]
  readonly items: readonly ConfigItem[]
  readonly faults: readonly string[]
}

/**
 * Decides which routes and certificates enter the configuration. A route with any invalid or rejected rule is closed
 * entirely (503), since omitting one rule could remove the service's protection.
 */
function selectValidItems(state: DesiredProxyState, render: RenderRoute, rejectionOf: RejectionLookup): AcceptedItems {
  const items: ConfigItem[] = []
  const faults = [...state.faults]
  const reasonFor = (makeItem: () => ConfigItem): string | undefined => {
    try {
      const item = makeItem()
      items.push(item)
      return rejectionOf(item.id)
    } catch (error) {
      return messageOf(error)
    }
  }
  const routes = withUniqueNames(routeGroups(state.backends)).map(group => {
    const reason = reasonFor(() => routeItem(group, state, render))
    if (reason !== undefined) faults.push(`${group.serviceName}: ${group.key} is closed: ${reason}`)
    return { group, isOpen: reason === undefined }
  })
  const admitted = (kind: CertificateKind, lack: string): ReadonlyMap<string, string> =>
    new Map(
      [...state[kind]].filter(([host, pem]) => {
        const file = certificateFileName(host, kind)
        const reason = reasonFor(() => ({ id: shortDigest(`${file} ${pem}`), sections: [], file }))
        if (reason !== undefined) faults.push(`${host} ${lack}: ${reason}`)
        return reason === undefined
      }),
    )
  const certificates = admitted('certificates', 'has no HTTPS, because of its certificate')
  const challenges = admitted('challenges', 'cannot answer its ACME challenge, because of its certificate')
  return { state: { ...state, certificates, challenges }, routes, items, faults }
}

function certificateFileName(host: string, kind: CertificateKind): string {
  const isPlain = host.length <= FILE_NAME_HOST_LENGTH_MAX && !host.startsWith('_.')
  return `${isPlain ? host.replace('*', '_') : `+${shortDigest(host)}`}${PEM_FILE_SUFFIXES[kind]}`
}

/** Renders a route in isolation, so that a rejected route leaves nothing behind in the shared sections. */
function routeItem(group: RouteGroup, state: DesiredProxyState, render: RenderRoute): ConfigItem {
  const isolated = new SharedConfigCollector('')
  const rules = render(group, state, isolated)
  return {
    // The rules refer to lists and auth backends by digest, so the id covers those too.
    id: shortDigest(JSON.stringify([group.name, group.route, rules])),
    sections: [
      `backend ${group.name}`,
      ...[...isolated.authBackends.keys()].map(name => `listen ${name}`),
      ...[...isolated.logins.keys()].map(name => `userlist ${name}`),
    ],
  }
}

/** Makes backend names unique. Their short digests can collide, and even a closed route needs a distinct name. */
function withUniqueNames(groups: readonly RouteGroup[]): readonly RouteGroup[] {
  const taken = new Set<string>()
  return groups.map(group => {
    let { name } = group
    while (taken.has(name)) name += '0'
    taken.add(name)
    return name === group.name ? group : { ...group, name }
  })
}
