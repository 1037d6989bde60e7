import type { NetworkCreateRequest } from '../../src/api/engine/engine-json.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { createHexId } from '../../src/base/ids.ts'
import { familyOf, formatIpSubnet, parseIpSubnet } from '../../src/base/ip-address.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import { sha256Hex } from '../../src/system/sha256.ts'
import type { NetworkKernel } from '../kernel/network-kernel.ts'
import { needBridgeFilter } from './bridge/bridge-filter.ts'
import { BridgeNetwork } from './bridge/bridge-network.ts'
import { bridgeSettings } from './bridge/bridge-settings.ts'
import { defaultBridgeLink, hasContainers } from './bridge/default-bridge-link.ts'
import { defaultBridgeSettings, type DefaultBridgeOptions } from './bridge/default-bridge.ts'
import type { HostFirewall } from './bridge/host-firewall.ts'
import type { HostSubnets } from '../../src/base/address-pool.ts'
import { hostSubnets } from './addresses/host-subnets.ts'
import type { AddressPoolOption } from './addresses/ipam.ts'
import type { SubnetSettings } from './addresses/network-pools.ts'
import type { BridgeSettings, GatewayNeeds, NetworkRecord } from './network-records.ts'
import { completeRequest, ipamOf, isPredefined, PREDEFINED } from './network-request.ts'
import type { RecordFiles } from '../disk/record-files.ts'
import { SharedLinkNetwork } from './bridge/shared-link-network.ts'
import { sharedLinkSettings } from './bridge/shared-link-settings.ts'
import { isEnabled, requestedSubnets } from './addresses/subnet-request.ts'

export const GATEWAY_BRIDGE = 'docker_gwbridge'
/** Interface of the gateway bridge: a dockerd in swarm mode uses the one that is named like the network (D-772). */
const GATEWAY_LINK = 'shoal_gwbridge'
/** Limit of local networks. Each costs a bridge and two rules. */
const NETWORKS_MAX = 1000

/** Defaults of new networks. */
export interface NetworkDefaults {
  readonly pools: readonly AddressPoolOption[]
  readonly mtu: number
  /** Absent: the host has no default bridge. */
  readonly defaultBridge?: DefaultBridgeOptions
  /** Options by driver. */
  readonly options: Readonly<Record<string, Readonly<Record<string, string>>>>
}

/** Local networks of this host: bridge, macvlan, ipvlan, host and none. */
export class NetworkRegistry {
  readonly #kernel: NetworkKernel
  readonly #firewall: HostFirewall
  readonly #files: RecordFiles<NetworkRecord>
  readonly #clock: Clock
  readonly #random: Random
  readonly #defaults: NetworkDefaults
  readonly #records: Map<string, NetworkRecord>
  readonly #networks = new Map<string, BridgeNetwork | SharedLinkNetwork>()
  readonly #logger: Logger
  readonly #nameservers: () => readonly string[]

  constructor(options: {
    readonly kernel: NetworkKernel
    readonly firewall: HostFirewall
    readonly files: RecordFiles<NetworkRecord>
    readonly clock: Clock
    readonly random: Random
    readonly defaults: NetworkDefaults
    readonly logger: Logger
    /** Name servers of the host. Automatically chosen subnets must not cover them. */
    readonly nameservers: () => readonly string[]
  }) {
    this.#kernel = options.kernel
    this.#firewall = options.firewall
    this.#files = options.files
    this.#clock = options.clock
    this.#random = options.random
    this.#defaults = options.defaults
    this.#logger = options.logger
    this.#nameservers = options.nameservers
    this.#records = options.files.load()
  }

  /** Sets up all networks and creates missing predefined ones. The caller then replaces the firewall rules. */
  start(): void {
    for (const name of PREDEFINED) this.#startPredefined(name)
    for (const record of this.#records.values()) {
      try {
        this.#bringUp(record)
      } catch (err) {
        // A missing parent link must not stop the daemon and the other networks.
        if (record.driver === 'bridge') throw err
        this.#logger.error('a network could not be brought up; containers cannot join it', {
          network: record.name,
          err,
        })
      }
    }
  }

  records(): readonly NetworkRecord[] {
    return [...this.#records.values()]
  }
  bridges(): readonly BridgeSettings[] {
    return [...this.#networks.values()].flatMap(network => (network instanceof BridgeNetwork ? [network.settings] : []))
  }
  network(id: string): BridgeNetwork | SharedLinkNetwork | undefined {
    return this.#networks.get(id)
  }
  byName(name: string): NetworkRecord | undefined {
    return this.records().find(record => record.name === name)
  }
  byId(id: string): NetworkRecord | undefined {
    return this.#records.get(id)
  }

  /**
   * @param clusterId id of a network that the managers create
   * @throws `network-exists` (conflict), those of completeRequest(), `no-free-subnet`, `subnet-overlaps`,
   * `parent-in-use`
   */
  async create(request: NetworkCreateRequest, clusterId?: string): Promise<NetworkRecord> {
    const complete = completeRequest(request, this.records())
    const name = request.Name ?? ''
    if (this.byName(name) !== undefined)
      throw new ShoalError('conflict', 'network-exists', `network with name ${name} already exists`)
    if (this.#records.size >= NETWORKS_MAX)
      throw new ShoalError(
        'resource-exhausted',
        'too-many-networks',
        `there are ${NETWORKS_MAX} networks on this host already; remove unused ones`,
      )
    const driver = complete.Driver === undefined || complete.Driver === '' ? 'bridge' : complete.Driver
    const options = { ...this.#defaults.options[driver], ...complete.Options }
    return await this.#make({ ...complete, Options: options }, name, clusterId)
  }

  /**
   * Bridge for external traffic of containers on overlays only, created on first use. It gets an IPv6 subnet when the
   * first overlay with IPv6 needs it, or the HTTP ingress does (D-940).
   */
  async gatewayBridge({ hasIpv6 = false, isForProxy = false }: GatewayNeeds = {}): Promise<BridgeNetwork> {
    const record =
      this.byName(GATEWAY_BRIDGE) ??
      (await this.#make(
        {
          Name: GATEWAY_BRIDGE,
          Driver: 'bridge',
          Options: {
            'com.docker.network.bridge.name': GATEWAY_LINK,
            'com.docker.network.bridge.enable_icc': 'false',
            'com.docker.network.bridge.enable_ip_masquerade': 'true',
          },
        },
        GATEWAY_BRIDGE,
      ))
    const bridge = this.#networks.get(record.id)
    if (!(bridge instanceof BridgeNetwork))
      throw new ShoalError(
        'failed-precondition',
        'invalid-network',
        `network ${GATEWAY_BRIDGE} is not a bridge; remove it, it is made again when needed`,
      )
    if (!hasIpv6 || !this.#kernel.hasIpv6) return bridge
    if (bridge.settings.ipv6 === undefined) await this.#addIpv6({ ...record, isIpv6ForProxy: isForProxy }, bridge)
    else if (record.isIpv6ForProxy === true && !isForProxy) this.#add({ ...record, isIpv6ForProxy: false })
    return bridge
  }

  async #addIpv6(record: NetworkRecord, network: BridgeNetwork): Promise<void> {
    const [ipv6] = requestedSubnets(
      { EnableIPv4: false, EnableIPv6: true },
      {
        pools: this.#pools(),
        networks: this.records().flatMap(subnetsOf),
        host: this.hostSubnets(this.bridges().map(bridge => bridge.name)),
      },
    )
    if (ipv6 === undefined) return
    const Config = [...(record.ipam.Config ?? []), { Subnet: ipv6.subnet, Gateway: ipv6.gateway }]
    const bridge = { ...network.settings, ipv6 }
    this.#add({ ...record, hasIpv6: true, bridge, ipam: { ...record.ipam, Config } })
    network.addIpv6(ipv6)
    await this.#firewall.addIpv6(bridge)
  }

  /**
   * @throws `predefined-network` (permission-denied), `network-in-use` (permission-denied) for a configuration network
   * that others use
   */
  async remove(record: NetworkRecord): Promise<void> {
    if (isPredefined(record.name))
      throw new ShoalError(
        'permission-denied',
        'predefined-network',
        `${record.name} is a pre-defined network and cannot be removed`,
      )
    if (record.configOnly === true && this.records().some(each => each.configFrom === record.name)) {
      throw new ShoalError(
        'permission-denied',
        'network-in-use',
        `error while removing network: configuration network "${record.name}" is in use`,
      )
    }
    const network = this.#networks.get(record.id)
    if (network instanceof BridgeNetwork) await this.#firewall.removeBridge(network.settings)
    await network?.down()
    this.#forget(record.id)
  }

  /** Removes all networks and rules from the kernel; the records stay. */
  async takeDown(): Promise<void> {
    const links = this.#kernel.links.list(undefined)
    for (const network of this.#networks.values()) {
      const own = links.find(({ name }) => network instanceof BridgeNetwork && name === network.settings.name)
      // Remaining ports belong to another program, such as a dockerd that took over docker0.
      if (own === undefined || !links.some(({ master }) => master === own.index)) await network.down()
    }
    await this.#firewall.remove()
  }

  async #make(request: NetworkCreateRequest, name: string, clusterId?: string): Promise<NetworkRecord> {
    const planned = this.#plan(request, clusterId ?? createHexId(this.#random), name)
    const record = clusterId === undefined ? planned : { ...planned, isOfCluster: true }
    if (record.bridge?.icc === false) await needBridgeFilter(this.#kernel)
    this.#add(record)
    try {
      this.#bringUp(record)
      if (record.bridge !== undefined) await this.#firewall.addBridge(record.bridge)
    } catch (error) {
      await this.#networks.get(record.id)?.down()
      this.#forget(record.id)
      throw error
    }
    return record
  }

  #plan(request: NetworkCreateRequest, id: string, name: string): NetworkRecord {
    const base = {
      id,
      name,
      created: this.#now(),
      internal: request.Internal ?? false,
      attachable: request.Attachable ?? false,
      hasIpv4: isEnabled(request, 4),
      hasIpv6: isEnabled(request, 6),
      options: request.Options ?? {},
      labels: request.Labels ?? {},
      configOnly: request.ConfigOnly === true,
      configFrom: request.ConfigFrom?.Network ?? '',
      hasOwnSubnets: ([4, 6] as const).filter(family =>
        (request.IPAM?.Config ?? []).some(({ Subnet = '' }) => Subnet !== '' && familyOf(Subnet) === family),
      ),
    }
    if (base.configOnly) return { ...base, driver: 'null', ipam: ipamOf(request, []) }
    const pools = this.#pools()
    const links = this.#kernel.links.names(undefined)
    const host = this.hostSubnets(this.bridges().map(bridge => bridge.name))
    const taken = this.records().flatMap(subnetsOf)
    if (request.Driver === 'macvlan' || request.Driver === 'ipvlan') {
      const shared = sharedLinkSettings(request, id, { pools, networks: taken, host, links, records: this.records() })
      return { ...base, driver: request.Driver, shared, ipam: ipamOf(request, shared.subnets) }
    }
    const settings = bridgeSettings(request, id, {
      defaults: { ...this.#defaults, pools },
      networks: this.bridges(),
      taken,
      host,
    })
    const bridge: BridgeSettings = links.includes(settings.name) ? { ...settings, isForeign: true } : settings
    return { ...base, driver: 'bridge', bridge, ipam: ipamOf(request, subnetSettingsOf(bridge)) }
  }

  #pools(): readonly AddressPoolOption[] {
    const { pools } = this.#defaults
    return pools.some(pool => familyOf(pool.base) === 6) ? pools : [...pools, { base: this.#ula(), size: 64 }]
  }

  /** Unique local prefix of this host (RFC 4193), derived from the id of the network "none", which never changes. */
  #ula(): string {
    return ulaOf(this.byName('none')?.id ?? '')
  }

  #startPredefined(name: (typeof PREDEFINED)[number]): void {
    const known = this.byName(name)
    const record = this.#predefined(name)
    if (record !== undefined) this.#add({ ...record, ...identityOf(known) })
    else if (known !== undefined) this.#forget(known.id)
  }

  #predefined(name: (typeof PREDEFINED)[number]): NetworkRecord | undefined {
    const base = {
      id: createHexId(this.#random),
      name,
      created: this.#now(),
      internal: false,
      attachable: false,
      options: {},
      labels: {},
    }
    if (name !== 'bridge')
      return {
        ...base,
        driver: name === 'none' ? 'null' : 'host',
        ipam: { Driver: 'default', Options: null, Config: [] },
      }
    if (this.#staysForContainers()) return this.byName(name)
    if (this.#defaults.defaultBridge === undefined) return undefined
    const bridge = this.#defaultBridge(this.#defaults.defaultBridge)
    return {
      ...base,
      driver: 'bridge',
      bridge,
      hasIpv6: bridge.ipv6 !== undefined,
      ipam: {
        Driver: 'default',
        Options: null,
        Config: subnetSettingsOf(bridge).map(({ subnet, gateway, range }) => ({
          Subnet: subnet,
          ...(range === undefined ? {} : { IPRange: range }),
          Gateway: gateway,
        })),
      },
      options: {
        'com.docker.network.bridge.default_bridge': 'true',
        'com.docker.network.bridge.enable_icc': String(bridge.icc),
        'com.docker.network.bridge.enable_ip_masquerade': String(bridge.masquerade),
        'com.docker.network.bridge.host_binding_ipv4': bridge.hostIp,
        'com.docker.network.bridge.name': bridge.name,
        'com.docker.network.driver.mtu': String(bridge.mtu),
      },
    }
  }

  /** Whether the configuration names another default bridge, or none, while containers are on the present one. */
  #staysForContainers(): boolean {
    const known = this.byName('bridge')?.bridge
    const links = this.#kernel.links.list(undefined)
    if (known === undefined || !hasContainers(known.name, links)) return false
    const options = this.#defaults.defaultBridge
    if (options !== undefined && defaultBridgeLink(options.bridge, { known, links }).name === known.name) return false
    this.#logger.warn(
      `the default bridge stays ${known.name}, as containers are on it; stop them and start the daemon again`,
    )
    return true
  }

  #defaultBridge(options: DefaultBridgeOptions): BridgeSettings {
    const known = this.byName('bridge')?.bridge
    const others = this.records().filter(record => record.name !== 'bridge')
    const bridge = defaultBridgeSettings(options, {
      known,
      links: this.#kernel.links.list(undefined),
      addresses: this.#kernel.links.addresses(undefined),
      pools: this.#defaults.pools,
      taken: others.flatMap(subnetsOf),
      ula: this.#ula(),
      host: name => this.hostSubnets([name, ...others.flatMap(record => record.bridge?.name ?? [])]),
      warn: message => this.#logger.warn(message),
    })
    const place = { bridge: bridge.name, subnet: bridge.subnet }
    if (known === undefined) this.#logger.info('the default bridge has a subnet that the host does not use', place)
    else if (known.name !== bridge.name || known.subnet !== bridge.subnet)
      this.#logger.warn('the default bridge has moved', { ...place, before: `${known.name} ${known.subnet}` })
    return bridge
  }

  /** @param ours bridges to leave out */
  hostSubnets(ours: readonly string[] = []): HostSubnets {
    const own = new Set(ours)
    return hostSubnets(this.#kernel, { nameservers: this.#nameservers(), isOurs: link => own.has(link) })
  }

  #bringUp(record: NetworkRecord): void {
    const network =
      record.bridge !== undefined
        ? new BridgeNetwork(this.#kernel, { ...record, bridge: record.bridge })
        : record.shared !== undefined
          ? new SharedLinkNetwork(this.#kernel, { ...record, shared: record.shared })
          : undefined
    if (network === undefined) return
    this.#networks.set(record.id, network)
    network.up()
  }

  #forget(id: string): void {
    this.#networks.delete(id)
    this.#records.delete(id)
    this.#files.remove(id)
  }

  #add(record: NetworkRecord): void {
    // Each start adds the predefined networks again, and must succeed on a full disk.
    if (JSON.stringify(record) !== JSON.stringify(this.#records.get(record.id))) this.#files.write(record.id, record)
    this.#records.set(record.id, record)
  }

  #now(): string {
    return new Date(this.#clock.nowMs()).toISOString()
  }
}

/** A predefined network keeps its id and creation time; its settings follow the daemon's configuration. */
function identityOf(record: NetworkRecord | undefined): Partial<NetworkRecord> {
  return record === undefined ? {} : { id: record.id, created: record.created }
}

function subnetSettingsOf(bridge: BridgeSettings): readonly SubnetSettings[] {
  return [...(bridge.subnet === '' ? [] : [bridge]), ...(bridge.ipv6 === undefined ? [] : [bridge.ipv6])]
}

/** All subnets of a network. */
function subnetsOf(record: NetworkRecord): readonly string[] {
  return [
    ...(record.bridge === undefined ? [] : subnetSettingsOf(record.bridge)),
    ...(record.shared?.subnets ?? []),
  ].map(({ subnet }) => subnet)
}

function ulaOf(id: string): string {
  const hex = sha256Hex(id)
  return formatIpSubnet(parseIpSubnet(`fd${hex.slice(0, 2)}:${hex.slice(2, 6)}:${hex.slice(6, 10)}::/48`))
}
