import { isDeepStrictEqual } from 'node:util'
import type { Labels } from '../labels/label-values.ts'
import { invalidSpec } from '../validate-annotations.ts'
import { normalPath, type HttpRoute } from './http-route.ts'
import {
  badLabelText,
  badValue,
  listOf,
  readHost,
  readPort,
  checkCertifiable,
  ROUTES_MAX,
  stickyCookie,
  type Label,
} from './http-values.ts'
import type { LabelReport } from './label-report.ts'
import {
  readChoice,
  readOwnSettings,
  readPaths,
  readProtocol,
  readHttpsRedirect,
  readSticky,
  readTls,
} from './own-middlewares.ts'
import { labelSets, PREFIX, type OwnLabelSet } from './own-names.ts'
import { ownMiddlewares } from './own-steps.ts'
import { readOwnTransport } from './own-transport.ts'

/**
 * Builds routes from the `shoal.http.*` labels: one for each host and path of each label set.
 * @param port the default port, used if no label sets one
 * @throws ShoalError `invalid-spec` for an unknown, invalid or missing label
 */
export function readOwnLabels(labels: Labels, port: number | undefined, report: LabelReport): readonly HttpRoute[] {
  const routes: HttpRoute[] = []
  for (const set of labelSets(labels, report)) {
    const setRoutes = readSet(set, port, ROUTES_MAX - routes.length, report)
    refuseOverlap(set, setRoutes, routes)
    routes.push(...setRoutes)
  }
  return routes
}

function readSet(
  set: OwnLabelSet,
  port: number | undefined,
  routesLeft: number,
  report: LabelReport,
): readonly HttpRoute[] {
  const { read } = set
  const hosts = readHosts(set)
  const paths = read('path', readPaths) ?? ['/']
  const tls = read('tls', readTls) ?? 'auto'
  if (tls === 'auto') for (const host of hosts.names) checkCertifiable(hosts.label, host, report)
  const taskPort = read('port', readPort) ?? port
  if (taskPort === undefined)
    throw invalidSpec(
      `label ${set.prefix}port is missing; add it with the port on which the tasks listen, such as 8080`,
    )
  const redirect = (read('redirect', readHttpsRedirect) ?? true) && tls !== 'off'
  const common = { port: taskPort, protocol: read('protocol', readProtocol) ?? 'http', tls, redirect } as const
  const settings = readOwnSettings(set, report)
  const transport = readOwnTransport(read, common.protocol)
  const sticky = read('sticky', label => readSticky(label, redirect))
  const www = read<'add' | 'drop'>('www', label => readChoice(label, ['add', 'drop']))
  const names = withWww(hosts, www)
  if (names.length * paths.length > routesLeft)
    throw badLabelText(hosts.label, `a service has at most ${ROUTES_MAX} routes`)
  return names.flatMap(({ host, onlyRedirects }) =>
    paths.map(path => ({
      host,
      path,
      ...common,
      ...transport,
      middlewares: ownMiddlewares({
        ...settings,
        www: onlyRedirects ? www : undefined,
        sticky: sticky === undefined ? undefined : stickyCookie(sticky, path),
      }),
    })),
  )
}

function refuseOverlap({ prefix }: OwnLabelSet, setRoutes: readonly HttpRoute[], earlier: readonly HttpRoute[]): void {
  for (const { host, path, tls } of setRoutes)
    for (const other of earlier.filter(route => route.host === host)) {
      if (normalPath(other.path) === normalPath(path))
        throw badLabelText(
          { name: `${prefix}path` },
          `another set has ${host}${path}; give this one another host or path`,
        )
      if (tls !== 'off' && other.tls !== 'off' && !isDeepStrictEqual(tls, other.tls))
        throw badLabelText({ name: `${prefix}tls` }, `another set has another certificate for ${host}; write the same`)
    }
}

interface Hosts {
  readonly label: Label
  readonly names: readonly string[]
}

function readHosts(set: OwnLabelSet): Hosts {
  const label = set.label('host')
  if (label === undefined)
    throw invalidSpec(
      `label ${set.prefix}host is missing; add it with the host name of the service, such as app.example.com`,
    )
  const names = new Set(listOf(label.value).map(text => readHost(label, text)))
  if (names.size === 0) throw badValue(label, 'a host name such as app.example.com')
  return { label, names: [...names] }
}

/** Each host with and without `www.`. One of the two variants only redirects to the other. */
function withWww(
  { label, names }: Hosts,
  www: 'add' | 'drop' | undefined,
): readonly { readonly host: string; readonly onlyRedirects: boolean }[] {
  if (www === undefined) return names.map(host => ({ host, onlyRedirects: false }))
  const bare = new Set(names.map(name => name.replace(/^www\./, '')))
  const wildcard = names.find(name => name.startsWith('*.'))
  if (wildcard !== undefined) throw badLabelText(label, `${PREFIX}www is not for wildcards such as ${wildcard}`)
  return [...bare].flatMap(name => [
    { host: name, onlyRedirects: www === 'add' },
    { host: `www.${name}`, onlyRedirects: www === 'drop' },
  ])
}
