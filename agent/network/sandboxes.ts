import { join } from 'node:path'
import type { EndpointSettings } from '../../src/api/engine/engine-json.ts'
import { hasCode, ShoalError } from '../../src/base/errors.ts'
import { createHexId } from '../../src/base/ids.ts'
import { familyOf } from '../../src/base/ip-address.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import type { UserNamespace } from '../kernel/netns.ts'
import type { LinkOperation } from '../kernel/links.ts'
import type { NetworkKernel } from '../kernel/network-kernel.ts'
import type { AttachableNetwork } from './attachable-network.ts'
import type { NetworkedContainer } from './container-networks.ts'
import { macOf } from './addresses/mac-address.ts'
import type { EndpointRecord, PublishedPort, SandboxRecord } from './network-records.ts'
import type { PortPublisher } from './bridge/port-publisher.ts'
import { UPLINK_PREFIX } from './overlay/uplink-links.ts'
import type { RecordFiles } from '../disk/record-files.ts'

/** A network to connect to, with the requested endpoint settings. */
export interface Joining {
  readonly network: AttachableNetwork
  readonly settings: EndpointSettings
  readonly isHidden: boolean
  /** The endpoint gets no address of the other family. */
  readonly onlyFamily?: 4 | 6 | undefined
  /** The overlay whose sandbox gets the interface, instead of the container (D-943). */
  readonly uplinkOf?: { readonly id: string; readonly sandboxPath: string }
  /** Set for that overlay. */
  readonly leadsOut?: Required<Pick<EndpointRecord, 'gateway' | 'gateway6' | 'outerMtu'>>
  /** The name of the interface in the container. By default, the one in the settings, or else the next free one. */
  readonly link?: string | undefined
}

/** A removal in progress. */
interface Departure {
  readonly record: SandboxRecord
  /** Resolves when the published ports are free. */
  readonly ports: Promise<void>
  /** Resolves when the interfaces are gone. Never rejects. */
  readonly links: Promise<void>
}

type NetworkLookup = (networkId: string) => AttachableNetwork | undefined

/**
 * Prefix of host-side interfaces of containers. Interfaces with this prefix that have no record are removed at start.
 */
export const LINK_PREFIX = 'shv'
export const LINK_NAME_OPTION = 'com.docker.network.endpoint.ifname'

/**
 * Network namespaces of containers with interfaces, routes and published ports. Records are written before the kernel
 * changes and removed after it, so that a crash leaves nothing without a record.
 */
export class Sandboxes {
  readonly #kernel: NetworkKernel
  readonly #publisher: PortPublisher
  readonly #random: Random
  readonly #logger: Logger
  readonly #files: RecordFiles<SandboxRecord>
  readonly #folder: string
  readonly #fixedAddresses: () => ReadonlySet<string>
  readonly #records: Map<string, SandboxRecord>
  readonly #departures = new Map<string, Departure>()

  constructor(options: {
    readonly kernel: NetworkKernel
    readonly publisher: PortPublisher
    readonly random: Random
    readonly logger: Logger
    readonly files: RecordFiles<SandboxRecord>
    readonly netnsFolder: string
    /** Fixed addresses of all containers. Automatic allocation uses them only when no others are free. */
    readonly fixedAddresses: () => ReadonlySet<string>
  }) {
    this.#kernel = options.kernel
    this.#publisher = options.publisher
    this.#random = options.random
    this.#logger = options.logger
    this.#files = options.files
    this.#folder = options.netnsFolder
    this.#fixedAddresses = options.fixedAddresses
    this.#records = options.files.load()
  }

  /** Undefined for a container that leaves. */
  get(containerId: string): SandboxRecord | undefined {
    return this.#departures.has(containerId) ? undefined : this.#records.get(containerId)
  }
  all(): readonly SandboxRecord[] {
    return [...this.#records.values()].filter(record => !this.#departures.has(record.container.id))
  }
  /** Containers on a network. */
  members(networkId: string): readonly { readonly container: NetworkedContainer; readonly endpoint: EndpointRecord }[] {
    return this.all().flatMap(({ container, endpoints }) =>
      endpoints.filter(each => each.networkId === networkId).map(endpoint => ({ container, endpoint })),
    )
  }

  /** Resolves when the interfaces of removed containers are gone: all, or those of one network or container. */
  async departed(id?: string): Promise<void> {
    const awaited = [...this.#departures.values()].filter(
      ({ record }) =>
        id === undefined || record.container.id === id || record.endpoints.some(endpoint => endpoint.networkId === id),
    )
    await Promise.all(awaited.map(({ links }) => links))
  }

  /** Creates a container's namespace and connects it to the networks. Reverts everything on failure. */
  async create(
    container: NetworkedContainer,
    joinings: readonly Joining[],
    userns?: UserNamespace,
  ): Promise<SandboxRecord> {
    await this.departed(container.id)
    const netnsPath = join(this.#folder, container.id)
    let record: SandboxRecord = { container, netnsPath, endpoints: [], ports: [] }
    const undo: (() => void | Promise<void>)[] = [() => this.#kernel.netns.remove(netnsPath)]
    try {
      this.#kernel.netns.remove(netnsPath)
      for (const joining of joinings) {
        const endpoint = await this.#freeEndpoint(joining, record.endpoints)
        undo.push(() => joining.network.addresses.release(endpoint))
        record = { ...record, endpoints: [...record.endpoints, endpoint] }
      }
      this.#save(record)
      if (userns === undefined) this.#kernel.netns.create(netnsPath)
      else await this.#kernel.netns.createMapped(netnsPath, userns)
      this.#prepare(netnsPath)
      joinings.forEach(({ network, uplinkOf }, at) => {
        const endpoint = record.endpoints[at] as EndpointRecord
        undo.push(() => network.unplug(netnsPath, endpoint))
        network.plug(uplinkOf?.sandboxPath ?? netnsPath, endpoint)
      })
      this.#routeOut(record)
      return await this.#publish(
        record,
        joinings.map(joining => joining.network),
      )
    } catch (error) {
      for (const step of undo.reverse()) await step()
      this.#forget(container.id)
      throw error
    }
  }

  rename(containerId: string, name: string): SandboxRecord | undefined {
    const record = this.#records.get(containerId)
    if (record !== undefined) this.#save({ ...record, container: { ...record.container, name } })
    return record
  }

  /** Records that the container reaches the host's name servers through the daemon. */
  askByHost(record: SandboxRecord): SandboxRecord {
    const asking = { ...record, asksByHost: true }
    this.#save(asking)
    return asking
  }

  /** Connects the container to one more network. */
  async join(record: SandboxRecord, joining: Joining, networks: readonly AttachableNetwork[]): Promise<SandboxRecord> {
    this.#checkStays(record)
    const endpoint = await this.#freeEndpoint(joining, record.endpoints)
    const joined = { ...record, endpoints: [...record.endpoints, endpoint] }
    try {
      this.#save(joined)
      joining.network.plug(record.netnsPath, endpoint)
      return await this.followWayOut(joined, networks)
    } catch (error) {
      const left = { ...record, ports: this.#records.get(record.container.id)?.ports ?? [] }
      await joining.network.unplug(record.netnsPath, endpoint)
      joining.network.addresses.release(endpoint)
      this.#save(left)
      if (left.ports.length < record.ports.length) await this.followWayOut(left, networks, record.ports)
      throw error
    }
  }

  /**
   * Disconnects the container from a network. Ports that were published through it move to another network, if
   * possible.
   */
  async leave(
    record: SandboxRecord,
    endpoint: EndpointRecord,
    network: AttachableNetwork,
    networks: readonly AttachableNetwork[],
  ): Promise<SandboxRecord> {
    this.#checkStays(record)
    const gone = record.ports.filter(
      port => port.containerIp === endpoint.address || port.containerIp === endpoint.address6,
    )
    const left = {
      ...record,
      endpoints: record.endpoints.filter(each => each.id !== endpoint.id),
      ports: record.ports.filter(port => !gone.includes(port)),
    }
    // The record is written first: the next start removes an interface without a record, but cannot restore a recorded
    // interface that is missing.
    this.#save(left)
    try {
      await this.#publisher.unpublish(gone)
      await network.unplug(record.netnsPath, endpoint)
    } catch (error) {
      this.#save(record)
      throw error
    }
    network.addresses.release(endpoint)
    return await this.followWayOut(left, networks, record.ports)
  }

  /**
   * Moves the default route and the published ports to the network that now leads out, as Docker does.
   * @param earlier ports whose numbers to keep
   */
  async followWayOut(
    record: SandboxRecord,
    networks: readonly AttachableNetwork[],
    earlier = record.ports,
  ): Promise<SandboxRecord> {
    this.#routeOut(record)
    if (record.ports.length > 0 && record.ports.length === earlier.length && arePortsOnWayOut(record)) return record
    await this.#publisher.unpublish(record.ports)
    const closed = { ...record, ports: [] }
    this.#save(closed)
    return await this.#publish(closed, networks, earlier)
  }

  /**
   * Removes a container's namespace. Other changes may run at the same time. Resolves when the published ports are
   * free; the interfaces go in the background, and their addresses are released after that (D-380).
   */
  async remove(containerId: string, networkOf: NetworkLookup): Promise<void> {
    const record = this.get(containerId)
    if (record === undefined) return await this.#departures.get(containerId)?.ports
    const ports = this.#publisher.unpublish(record.ports)
    const links = this.#removeLinks(record, ports, networkOf)
      .catch((err: unknown) => {
        this.#logger.error('the network of a container was not removed', { container: containerId, err })
      })
      .finally(() => this.#departures.delete(containerId))
    this.#departures.set(containerId, { record, ports, links })
    await ports
  }

  async #removeLinks(record: SandboxRecord, ports: Promise<void>, networkOf: NetworkLookup): Promise<void> {
    // A removed network took its interfaces with it.
    const plugged = record.endpoints.flatMap(endpoint => {
      const network = networkOf(endpoint.networkId)
      return network === undefined ? [] : [{ network, endpoint }]
    })
    await Promise.all([ports, ...plugged.map(({ network, endpoint }) => network.unplug(record.netnsPath, endpoint))])
    for (const { network, endpoint } of plugged) network.addresses.release(endpoint)
    this.#kernel.netns.remove(record.netnsPath)
    this.#forget(record.container.id)
  }

  /** Binds the sockets of published ports again after a restart. */
  adopt(record: SandboxRecord): void {
    for (const port of record.ports) {
      const failure = this.#publisher.adopt(port)
      if (failure !== undefined)
        this.#logger.warn('a published port is used by another program too', {
          container: record.container.id,
          port: port.hostPort,
          failure,
        })
    }
  }

  #checkStays({ container }: SandboxRecord): void {
    if (this.#departures.has(container.id))
      throw new ShoalError('failed-precondition', 'no-sandbox', `container ${container.name} is stopping`)
  }

  /** As #newEndpoint(). Waits for an address of a container that leaves, if no other is suitable. */
  async #freeEndpoint(joining: Joining, siblings: readonly EndpointRecord[]): Promise<EndpointRecord> {
    try {
      return this.#newEndpoint(joining, siblings)
    } catch (error) {
      if (!hasCode(error, 'address-in-use') && !hasCode(error, 'no-free-address')) throw error
      await this.departed(joining.network.id)
      return this.#newEndpoint(joining, siblings)
    }
  }

  #newEndpoint(
    { network, settings, isHidden, onlyFamily, uplinkOf, leadsOut, link: chosenLink }: Joining,
    siblings: readonly EndpointRecord[],
  ): EndpointRecord {
    const id = createHexId(this.#random)
    const driverOpts = settings.DriverOpts ?? {}
    const {
      IPv4Address: wantedAddress = '',
      IPv6Address: wantedAddress6 = '',
      LinkLocalIPs,
    } = settings.IPAMConfig ?? {}
    const given = network.addresses.allocate(
      { address: wantedAddress, address6: wantedAddress6 },
      this.#fixedAddresses(),
    )
    if (onlyFamily !== undefined)
      network.addresses.release({ address: onlyFamily === 4 ? given.address6 : given.address })
    const allocation = {
      ...given,
      ...(onlyFamily === 4 && { address6: '', prefix6: 0, gateway6: '' }),
      ...(onlyFamily === 6 && { address: '', prefix: 0, gateway: '' }),
    }
    const link =
      uplinkOf === undefined
        ? (chosenLink ?? driverOpts[LINK_NAME_OPTION] ?? freeLink(siblings, network.linkPrefix))
        : `${UPLINK_PREFIX}${id.slice(0, 11)}`
    if (siblings.some(sibling => sibling.link === link))
      throw new ShoalError(
        'invalid-argument',
        'invalid-endpoint',
        `the container has an interface named ${link} already`,
      )
    return {
      id,
      networkId: network.id,
      networkName: network.name,
      driver: network.driver,
      isHidden,
      ...allocation,
      ...leadsOut,
      ...(uplinkOf && { uplinkOf: uplinkOf.id }),
      mac:
        network.driver === 'overlay' || (settings.MacAddress ?? '') === ''
          ? macOf(allocation.address === '' ? allocation.address6 : allocation.address)
          : (settings.MacAddress ?? ''),
      link,
      hostLink: `${LINK_PREFIX}${id.slice(0, 11)}`,
      aliases: settings.Aliases ?? [],
      links: settings.Links ?? [],
      wantedAddress,
      wantedAddress6,
      linkLocals: LinkLocalIPs ?? [],
      priority: settings.GwPriority ?? 0,
      driverOpts,
      isDirect: network.isDirect,
    }
  }

  #prepare(netnsPath: string): void {
    const sysctls = {
      'ipv6/conf/default/disable_ipv6': '1',
      'ipv4/ip_unprivileged_port_start': '0',
      'ipv4/ping_group_range': '0 2147483647',
    }
    for (const [key, value] of Object.entries(sysctls)) {
      try {
        this.#kernel.netns.writeSysctl(netnsPath, key, value)
      } catch (err) {
        if (!hasCode(err, 'sysctl-failed')) throw err
        this.#logger.debug('the kernel does not take a setting', { key, err })
      }
    }
  }

  #routeOut(record: SandboxRecord): void {
    const own = record.endpoints.filter(({ uplinkOf }) => uplinkOf === undefined)
    const [out4, out6] = [wayOut(own, 4), wayOut(own, 6)]
    this.#kernel.links.apply(record.netnsPath, [...defaultRoute(out4, 4), ...defaultRoute(out6, 6)])
  }

  async #publish(
    record: SandboxRecord,
    networks: readonly AttachableNetwork[],
    earlier: readonly PublishedPort[] = [],
  ): Promise<SandboxRecord> {
    const [way4, way6] = bridgesOut(record)
    const way = way4 ?? way6
    let published = record
    if (way !== undefined) {
      const network = networks.find(each => each.id === way.networkId)
      const ports: readonly PublishedPort[] = await this.#publisher.publish(record.container, {
        address: way4?.address ?? '',
        address6: way6?.address6 ?? '',
        defaultHostIp: network?.defaultHostIp ?? '0.0.0.0',
        endpointId: way.id,
        earlier,
        isRouted4: isRouted(networks, way4, 4),
        isRouted6: isRouted(networks, way6, 6),
      })
      published = { ...record, ports }
    }
    this.#save(published)
    return published
  }

  #save(record: SandboxRecord): void {
    this.#files.write(record.container.id, record)
    this.#records.set(record.container.id, record)
  }

  #forget(containerId: string): void {
    this.#files.remove(containerId)
    this.#records.delete(containerId)
  }
}

/**
 * Endpoint of the default route for an address family: the one with the highest priority, then one that leads out for
 * both families, then by network name, as in Docker.
 */
export function wayOut(endpoints: readonly EndpointRecord[], family: 4 | 6): EndpointRecord | undefined {
  const isDual = (endpoint: EndpointRecord): number => Number(leadsOut(endpoint, 4) && leadsOut(endpoint, 6))
  return endpoints
    .filter(endpoint => leadsOut(endpoint, family))
    .sort(
      (a, b) =>
        b.priority - a.priority ||
        Number(a.isHidden) - Number(b.isHidden) ||
        isDual(b) - isDual(a) ||
        (a.networkName < b.networkName ? -1 : 1),
    )[0]
}

function leadsOut(
  { gateway, gateway6 = '', address, address6 = '', isDirect }: EndpointRecord,
  family: 4 | 6,
): boolean {
  return (family === 4 ? gateway : gateway6) !== '' || (isDirect === true && (family === 4 ? address : address6) !== '')
}

/** The endpoints that published ports lead to, for IPv4 and for IPv6. */
function bridgesOut({ endpoints }: SandboxRecord): readonly (EndpointRecord | undefined)[] {
  const bridged = endpoints.filter(endpoint => endpoint.driver === 'bridge')
  return [wayOut(bridged, 4), wayOut(bridged, 6)]
}

function arePortsOnWayOut(record: SandboxRecord): boolean {
  const [way4, way6] = bridgesOut(record)
  return record.ports.every(({ hostIp, containerIp }) => {
    const isIpv6 = familyOf(hostIp || containerIp) === 6 && way6 !== undefined
    return containerIp === (isIpv6 ? way6.address6 : way4?.address)
  })
}

function defaultRoute(endpoint: EndpointRecord | undefined, family: 4 | 6): readonly LinkOperation[] {
  if (endpoint === undefined) return []
  const via = family === 4 ? endpoint.gateway : (endpoint.gateway6 ?? '')
  return [
    {
      kind: 'add-route',
      to: family === 4 ? 'default' : 'default6',
      link: endpoint.link,
      ...(via === '' ? {} : { via }),
    },
  ]
}

function isRouted(
  networks: readonly AttachableNetwork[],
  endpoint: EndpointRecord | undefined,
  family: 4 | 6,
): boolean {
  return networks.find(network => network.id === endpoint?.networkId)?.isRouted(family) === true
}

function freeLink(endpoints: readonly EndpointRecord[], prefix: string): string {
  for (let at = 0; ; at += 1)
    if (!endpoints.some(endpoint => endpoint.link === `${prefix}${at}`)) return `${prefix}${at}`
}
