import type { Labels } from '../label-values.ts'
import { invalidSpec } from '../validate-annotations.ts'
import type { HttpRoute } from './http-route.ts'
import {
  badLabelText,
  badValue,
  listOf,
  readHost,
  readPort,
  refuseUncertified,
  ROUTES_MAX,
  stickyCookie,
  type Label,
} from './http-values.ts'
import { readChoice, readOwnMiddlewares, readPaths, readProtocol, readSticky, readTls } from './own-middlewares.ts'
import { checkNames, PREFIX, type Read } from './own-names.ts'
import { readOwnTransport } from './own-transport.ts'

/**
 * Makes routes of the labels `shoal.http.*`: one for each host and path.
 * @param port the port that is taken when no label has one
 * @throws ShoalError `invalid-spec` for an unknown, invalid or missing label
 */
export function readOwnLabels(labels: Labels, port: number | undefined): readonly HttpRoute[] {
  checkNames(labels)
  const read: Read = (name, reader) => {
    const value = labels[PREFIX + name]
    return value === undefined ? undefined : reader({ name: PREFIX + name, value })
  }
  const hosts = readHosts(labels)
  const paths = read('path', readPaths) ?? ['/']
  const tls = read('tls', readTls) ?? 'auto'
  if (tls === 'auto') for (const host of hosts.names) refuseUncertified(hosts.label, host)
  const ownPort = read('port', readPort) ?? port
  if (ownPort === undefined)
    throw invalidSpec(`label ${PREFIX}port is missing; add it with the port on which the tasks listen, such as 8080`)
  const redirect = read('redirect', label => readChoice(label, ['https', 'off'])) !== 'off' && tls !== 'off'
  const common = { port: ownPort, protocol: read('protocol', readProtocol) ?? 'http', tls, redirect } as const
  const transport = readOwnTransport(read)
  const middlewares = readOwnMiddlewares(labels, read)
  const sticky = read('sticky', label => readSticky(label, redirect))
  const www = read<'add' | 'drop'>('www', label => readChoice(label, ['add', 'drop']))
  const names = withWww(hosts, www)
  if (names.length * paths.length > ROUTES_MAX)
    throw badLabelText(hosts.label, `a service has at most ${ROUTES_MAX} routes`)
  return names.flatMap(({ host, leaves }) =>
    paths.map(path => ({
      host,
      path,
      ...common,
      ...transport,
      middlewares: {
        ...middlewares,
        ...(leaves ? { www } : {}),
        ...(sticky === undefined ? {} : { sticky: stickyCookie(sticky, path) }),
      },
    })),
  )
}

interface Hosts {
  readonly label: Label
  readonly names: readonly string[]
}

function readHosts(labels: Labels): Hosts {
  const [label, second] = ['shoal.http', `${PREFIX}host`].flatMap(name => {
    const value = labels[name]
    return value === undefined ? [] : [{ name, value }]
  })
  if (label === undefined)
    throw invalidSpec(
      `label ${PREFIX}host is missing; add it with the host name of the service, such as app.example.com`,
    )
  if (second !== undefined) throw badLabelText(label, `it is short for ${second.name}; leave one of them out`)
  const names = new Set(listOf(label.value).map(text => readHost(label, text)))
  if (names.size === 0) throw badValue(label, 'a host name such as app.example.com')
  return { label, names: [...names] }
}

/** Hosts with and without `www.`, and which of them only lead to the other. */
function withWww(
  { label, names }: Hosts,
  www: 'add' | 'drop' | undefined,
): readonly { readonly host: string; readonly leaves: boolean }[] {
  if (www === undefined) return names.map(host => ({ host, leaves: false }))
  const bare = new Set(names.map(name => name.replace(/^www\./, '')))
  const wildcard = names.find(name => name.startsWith('*.'))
  if (wildcard !== undefined) throw badLabelText(label, `${PREFIX}www is not for wildcards such as ${wildcard}`)
  return [...bare].flatMap(name => [
    { host: name, leaves: www === 'add' },
    { host: `www.${name}`, leaves: www === 'drop' },
  ])
}
