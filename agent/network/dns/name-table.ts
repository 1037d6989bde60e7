import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { familyOf } from '../../../src/base/ip-address.ts'
import type { NetworkedContainer } from '../container-networks.ts'
import { addressesIn, backendsOf, frontOf, servedBy } from './all-addresses.ts'
import type { EndpointRecord } from '../network-records.ts'
import { isolationOf, mayReach, type Isolation } from '../overlay/isolation.ts'
import { viewsOf } from '../overlay/overlay-family.ts'
import { GroupNames } from './group-names.ts'

/** Names of one network, in lower case and without a trailing dot. */
export interface NameTable {
  readonly network: string
  readonly addresses: ReadonlyMap<string, readonly string[]>
  readonly names: ReadonlyMap<string, string>
  /** Addresses by hostname of the container. They are used only for names that nothing else has. */
  readonly hostnames: ReadonlyMap<string, readonly string[]>
  /** Only overlays have groups. */
  readonly groups?: GroupNames
  /** For each address family, if the network isolates its services. */
  readonly isolation?: readonly Isolation[]
}

export interface NamedEndpoint {
  readonly container: NetworkedContainer
  readonly endpoint: EndpointRecord
}

/** Container names, short ids and aliases of a bridge network. */
export function bridgeNames(network: string, members: readonly NamedEndpoint[]): NameTable {
  return { ...build(network, members.map(localEntry)), hostnames: addressesByName(members.map(localHost)) }
}

/**
 * Names of an overlay: services (virtual IP or all backends), tasks.<service>, tasks, and containers of this host that
 * are not in the table yet. A known name without running tasks resolves to nothing and is not forwarded.
 */
export function overlayNames(received: OverlayTable, members: readonly NamedEndpoint[]): NameTable {
  const table = withEarlyNames(received)
  const known = new Set(table.endpoints.flatMap(addressesIn))
  const strangers = members.filter(({ endpoint }) => !addressesIn(endpoint).some(ip => known.has(ip)))
  const plain = build(table.name, [
    ...table.services.flatMap(service =>
      service.names.flatMap(name => [
        { names: [name], addresses: frontOf(service) },
        { names: [`tasks.${name}`], addresses: backendsOf(service) },
      ]),
    ),
    ...table.endpoints.map(endpoint => ({ names: endpoint.names, addresses: servedBy(endpoint) })),
    ...strangers.map(localEntry),
  ])
  const hostnames = addressesByName([
    ...table.endpoints.map(endpoint => ({ names: [endpoint.hostname ?? ''], addresses: servedBy(endpoint) })),
    ...strangers.map(localHost),
  ])
  const groups = new GroupNames(table, new Set(members.flatMap(({ endpoint }) => addressesIn(endpoint))))
  return { ...plain, hostnames, groups, isolation: viewsOf(table).flatMap(view => isolationOf(view) ?? []) }
}

/** The table as DNS sees it: tasks that are named before they are healthy count as ready. */
function withEarlyNames(table: OverlayTable): OverlayTable {
  const early = new Map<string, string[]>()
  for (const endpoint of table.endpoints.filter(({ namedEarly }) => namedEarly === true))
    early.set(endpoint.serviceId, [...(early.get(endpoint.serviceId) ?? []), ...addressesIn(endpoint)])
  if (early.size === 0) return table
  return {
    ...table,
    endpoints: table.endpoints.map(each => (each.namedEarly === true ? { ...each, ready: true } : each)),
    services: table.services.map(each => ({
      ...each,
      backends: [...each.backends, ...(early.get(each.serviceId) ?? [])],
    })),
  }
}

/**
 * Resolves `name` or `name.network`; undefined if no network has the name. The order: names of the client's group on
 * any network (D-945), names of services and containers, slots, hostnames of the group, other hostnames. Containers
 * that isolation keeps from the client are left out.
 * @param clientAddresses addresses of the container that sent the query
 */
export function findAddresses(
  tables: readonly NameTable[],
  name: string,
  clientAddresses: readonly string[] = [],
): readonly string[] | undefined {
  const client = first(tables, table => first(clientAddresses, address => table.groups?.clientAt(address)))
  const hidden: string[] = []
  const find = (look: (table: NameTable, name: string) => readonly string[] | undefined): typeof found =>
    first(tables, table => {
      const all = look(table, name) ?? inNetwork(table, name, look)
      if (all === undefined || all.length === 0) return all
      const reached = all.filter(address => mayReach(table.isolation ?? [], clientAddresses, address))
      if (reached.length > 0) return reached
      hidden.push(...all)
      return undefined
    })
  const found: readonly string[] | undefined =
    client === undefined
      ? undefined
      : find((table, each) => table.groups?.own(client, each, table.addresses.get(each) ?? []))
  return (
    found ??
    find((table, each) => table.addresses.get(each)) ??
    find((table, each) => table.groups?.slot(client, each)) ??
    (client === undefined ? undefined : find((table, each) => table.groups?.host(client, each))) ??
    find((table, each) => table.hostnames.get(each)) ??
    (hidden.length > 0 ? [] : undefined)
  )
}

/** Full name of an address, for PTR queries. */
export function findName(tables: readonly NameTable[], address: string): string | undefined {
  for (const table of tables) {
    const name = table.names.get(address)
    if (name !== undefined) return `${name}.${table.network}`
  }
  return undefined
}

function inNetwork(
  table: NameTable,
  name: string,
  look: (table: NameTable, name: string) => readonly string[] | undefined,
): readonly string[] | undefined {
  const suffix = `.${table.network.toLowerCase()}`
  return name.endsWith(suffix) ? look(table, name.slice(0, -suffix.length)) : undefined
}

/** The first result of `find` that is not undefined. */
function first<From, To>(list: Iterable<From>, find: (each: From) => To | undefined): To | undefined {
  for (const each of list) {
    const found = find(each)
    if (found !== undefined) return found
  }
  return undefined
}

interface NameEntry {
  readonly names: readonly string[]
  readonly addresses: readonly string[]
}

function localHost({ container, endpoint }: NamedEndpoint): NameEntry {
  return { names: [container.hostname], addresses: addressesIn(endpoint) }
}

function localEntry({ container, endpoint }: NamedEndpoint): NameEntry {
  return {
    names: [container.name, container.id.slice(0, 12), ...endpoint.aliases],
    addresses: addressesIn(endpoint),
  }
}

function addressesByName(entries: readonly NameEntry[]): ReadonlyMap<string, readonly string[]> {
  const addresses = new Map<string, Set<string>>()
  for (const entry of entries)
    for (const name of entry.names.filter(each => each !== '').map(each => each.toLowerCase())) {
      let known = addresses.get(name)
      if (known === undefined) addresses.set(name, (known = new Set()))
      for (const address of entry.addresses) known.add(address)
    }
  return new Map([...addresses].map(([name, all]) => [name, [...all]]))
}

function build(network: string, entries: readonly NameEntry[]): Omit<NameTable, 'hostnames'> {
  const names = new Map<string, string>()
  for (const entry of entries) {
    const [first] = entry.names
    // A name that several containers share does not identify one address.
    if (
      first === undefined ||
      first.startsWith('tasks.') ||
      new Set(entry.addresses.map(familyOf)).size !== entry.addresses.length
    )
      continue
    for (const address of entry.addresses) if (!names.has(address)) names.set(address, first)
  }
  return { network, addresses: addressesByName(entries), names }
}
