import { basename, dirname, join } from 'node:path'
import type { HostEncryption, OverlayTable } from '../../../src/api/engine/overlay.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { hasCode, ShoalError } from '../../../src/base/errors.ts'
import { familyOf, parseIp } from '../../../src/base/ip-address.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { needBridgeFilter } from '../bridge/bridge-filter.ts'
import type { HostFirewall } from '../bridge/host-firewall.ts'
import { clusterPorts } from './cluster-ports.ts'
import { EndedTasks, isAt, type ContainerAddresses } from './ended-tasks.ts'
import { IngressGateway } from './ingress-gateway.ts'
import type { OverlayRecord } from '../network-records.ts'
import type { EncryptedUnderlay } from '../encryption/encrypted-underlay.ts'
import { findTunnel } from './find-tunnel.ts'
import { LostHosts } from './lost-hosts.ts'
import { isBeingEncrypted, vxlanPortOf } from './overlay-links.ts'
import { OverlayNetwork } from './overlay-network.ts'
import { OverlayRecords } from './overlay-records.ts'
import type { RecordFiles } from '../../disk/record-files.ts'

/** File name prefix of overlay sandboxes in the namespace folder. */
export const SANDBOX_PREFIX = 'ov-'

/** A host behind a narrow way finds it on the way to any of the others. */
const PATHS_MAX = 16

/** Overlay networks of this host, built from the managers' tables. */
export class Overlays implements AsyncDisposable {
  readonly #kernel: NetworkKernel
  readonly #records: OverlayRecords
  readonly #folder: string
  readonly #ingress: IngressGateway
  readonly #firewall: HostFirewall
  readonly #encryption: EncryptedUnderlay
  readonly #logger: Logger
  readonly #clock: Clock
  readonly #hasMembers: (networkId: string) => boolean
  readonly #lostHosts: LostHosts
  readonly #networks = new Map<string, OverlayNetwork>()
  readonly #created = new Map<string, string>()
  readonly #previous = new Map<string, OverlayTable>()
  /** Networks whose table is from disk. An earlier version has left out the fields that it did not know. */
  readonly #restored = new Set<string>()
  readonly #ended = new EndedTasks()
  /** Networks to remove once their last container has left. */
  readonly #leaving = new Set<string>()

  constructor(options: {
    readonly kernel: NetworkKernel
    readonly files: RecordFiles<OverlayRecord>
    readonly netnsFolder: string
    readonly ingress: IngressGateway
    readonly firewall: HostFirewall
    /** Owned by this object. */
    readonly encryption: EncryptedUnderlay
    readonly logger: Logger
    readonly clock: Clock
    /** Whether the network has containers on this host. */
    readonly hasMembers: (networkId: string) => boolean
  }) {
    this.#kernel = options.kernel
    this.#records = new OverlayRecords(options.files)
    this.#folder = options.netnsFolder
    this.#ingress = options.ingress
    this.#firewall = options.firewall
    this.#encryption = options.encryption
    this.#logger = options.logger
    this.#clock = options.clock
    this.#hasMembers = options.hasMembers
    const { clock, logger } = options
    this.#lostHosts = new LostHosts({
      sockets: this.#kernel.sockets,
      clock,
      logger,
      find: id => this.#networks.get(id),
    })
  }

  /** Stops background work; the networks stay. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#lostHosts[Symbol.asyncDispose](), this.#encryption[Symbol.asyncDispose]()])
    this.#records.join(this.all().map(({ table }) => table))
  }

  /** Network namespaces of the overlays. */
  namespaces(): readonly string[] {
    return [this.#encryption.netns, ...this.all().map(network => network.sandboxPath)]
  }
  /** This host's public keys, for the other hosts. */
  encryption(): HostEncryption {
    const table = this.named()
      .map(network => network.table)
      .find(isBeingEncrypted)
    const completedStep = table !== undefined && this.#encryption.reachesAll(table) ? table.encryptionStep : undefined
    return { ...this.#encryption.describe(), ...(completedStep && { completedStep }) }
  }

  /** MTU of the narrowest way to another host; undefined without such hosts. A route may be narrower than its link. */
  pathMtu(): number | undefined {
    const hosts = new Set(
      this.all().flatMap(({ table }) => table.nodes.slice(0, PATHS_MAX).map(node => node.dataAddress)),
    )
    const mtus = [...hosts]
      .filter(host => parseIp(host) !== undefined && (this.#kernel.hasIpv6 || familyOf(host) === 4))
      .slice(0, PATHS_MAX)
      .flatMap(host => this.#kernel.sockets.pathMtu(host) ?? [])
    return mtus.length === 0 ? undefined : Math.min(...mtus)
  }

  /** See LostHosts.probe(). */
  async probeHost(nodeId: string | undefined): Promise<boolean | undefined> {
    return this.#lostHosts.probe(this.named(), nodeId)
  }

  get(networkId: string): OverlayNetwork | undefined {
    return this.#networks.get(networkId)
  }
  all(): readonly OverlayNetwork[] {
    return [...this.#networks.values()]
  }

  /** Networks that can be found by name. One that is being removed has released its name. */
  named(): readonly OverlayNetwork[] {
    return this.all().filter(network => !this.#leaving.has(network.id))
  }
  /** Marks a network for removal after its last container has left. From now on it can only be found by id. */
  leave(networkId: string): void {
    if (this.#networks.has(networkId)) this.#leaving.add(networkId)
  }

  /** The previous table, as found after a restart: the kernel may have entries of both. */
  previousTable(networkId: string): OverlayTable | undefined {
    return this.#previous.get(networkId)
  }

  /** Creation time on this host, RFC 3339. */
  createdAt(networkId: string): string {
    return this.#created.get(networkId) ?? ''
  }

  /** Restores all recorded networks, without a manager. A network that fails waits for its next table. */
  async start(): Promise<void> {
    for (const [id, { table, previous }] of this.#records.load()) {
      try {
        if (previous !== undefined) this.#previous.set(id, previous)
        await this.#open(table, previous)
        this.#restored.add(id)
        this.#lostHosts.look(table)
      } catch (err) {
        this.#logger.error('an overlay network could not be set up again', { network: id, err })
      }
    }
  }

  /**
   * @throws `overlay-encryption-unsupported` (not-implemented), `invalid-subnet`, `kernel-module-missing`
   * (failed-precondition)
   */
  async apply(received: OverlayTable): Promise<void> {
    this.#leaving.delete(received.networkId)
    const known = this.#networks.get(received.networkId)
    if (known !== undefined && received.revision < known.table.revision) return
    if (received.revision === known?.table.revision && !this.#restored.has(received.networkId)) return
    const table = this.#ended.without(this.#kernel.hasIpv6 ? received : withoutIpv6(received))
    if (known !== undefined && !isSameShape(known.table, table)) this.#rebuildRefused(known.table, table)
    if (known !== undefined) {
      await this.#change(known, table)
      this.#restored.delete(table.networkId)
      return
    }
    this.#records.write(table, undefined)
    await this.#open(table, undefined)
    this.#lostHosts.look(table)
  }

  /** Whether load balancing on this host uses the task at these addresses. */
  isServing(networkId: string, addresses: ContainerAddresses): boolean {
    return this.#networks.get(networkId)?.table.endpoints.some(each => each.ready && isAt(each, addresses)) === true
  }

  /** Ready endpoints on this host without a container: they stopped while the daemon was down. */
  stoppedTasks(network: OverlayNetwork, running: readonly ContainerAddresses[]): readonly ContainerAddresses[] {
    const here = this.#hostAddresses(network.table)
    return network.table.endpoints.filter(
      each => each.ready && here.has(each.dataAddress) && !running.some(container => isAt(each, container)),
    )
  }

  /**
   * Updates load balancing on this host after a container stopped or started.
   * @returns whether the network's table changed
   */
  async updateTask(change: 'end' | 'resume', networkId: string, addresses: ContainerAddresses): Promise<boolean> {
    const network = this.#networks.get(networkId)
    if (network === undefined) return false
    const table =
      change === 'end' ? this.#ended.end(network.table, addresses) : this.#ended.resume(networkId, addresses)
    if (table === undefined) return false
    try {
      await this.#change(network, table)
    } catch (err) {
      this.#logger.warn('a task that ended is sent clients from here until its next table comes', { networkId, err })
    }
    return true
  }

  async #change(network: OverlayNetwork, table: OverlayTable): Promise<void> {
    this.#records.write(table, network.table)
    if (table.nodes !== network.table.nodes || table.closesPorts !== network.table.closesPorts)
      await this.#closePorts(table)
    if (table.encrypted) await this.#encryption.apply(table)
    await network.change(table, this.#hostAddresses(table))
    if (!table.encrypted) await this.#encryption.remove(table.networkId)
    if (table.ingress) await this.#ingress.apply(network)
    this.#lostHosts.look(table)
  }

  async remove(networkId: string): Promise<void> {
    const network = this.#networks.get(networkId)
    if (network?.table.ingress === true) await this.#ingress.remove(network)
    await network?.down()
    await this.#encryption.remove(networkId)
    this.#networks.delete(networkId)
    this.#created.delete(networkId)
    this.#leaving.delete(networkId)
    this.#restored.delete(networkId)
    this.#ended.forget(networkId)
    this.#records.remove(networkId)
    await this.#closePorts()
    // After a restart, the ingress network that is being removed may have been connected last.
    const ingress = this.named().find(each => each.table.ingress)
    if (network?.table.ingress === true && ingress !== undefined) await this.#ingress.apply(ingress)
  }

  async #open(table: OverlayTable, previous: OverlayTable | undefined): Promise<void> {
    await needBridgeFilter(this.#kernel)
    await this.#closePorts(table)
    if (table.encrypted) await this.#encryption.apply(table)
    const network = new OverlayNetwork(this.#kernel, table, {
      sandboxPath: join(this.#folder, `${SANDBOX_PREFIX}${table.networkId}`),
      hostAddresses: this.#hostAddresses(table),
      underlay: this.#encryption.netns,
    })
    try {
      await network.build(previous)
    } catch (error) {
      if (!hasCode(error, 'link-exists')) throw error
      await this.#freeTunnel(table)
      await network.build(previous)
    }
    this.#networks.set(table.networkId, network)
    this.#created.set(table.networkId, new Date(this.#clock.nowMs()).toISOString())
    if (table.ingress) await this.#ingress.apply(network)
  }

  /** @param next a table that is about to be applied: the firewall must know its hosts before the tunnel does */
  async #closePorts(...next: readonly OverlayTable[]): Promise<void> {
    const others = this.all().filter(({ id }) => id !== next[0]?.networkId)
    await this.#firewall.setClusterPorts(clusterPorts([...others.map(({ table }) => table), ...next]))
  }

  /**
   * Removes another tunnel with the same VXLAN id. Ids are unique in a cluster, so it belongs to an earlier cluster or
   * to another program.
   * @throws `vxlan-id-taken` (conflict) if it is in use
   */
  async #freeTunnel(table: OverlayTable): Promise<void> {
    const { vni, networkId, name } = table
    const port = vxlanPortOf(table)
    const holder = findTunnel(this.#kernel, { vni, port })
    if (holder === undefined) return
    const { netns, link } = holder
    const left = this.all().find(each => each.sandboxPath === netns && each.id !== networkId)
    const isLeft = netns !== undefined && dirname(netns) === this.#folder && basename(netns).startsWith(SANDBOX_PREFIX)
    if (!isLeft || (left !== undefined && this.#hasMembers(left.id)))
      throw new ShoalError(
        'conflict',
        'vxlan-id-taken',
        `network ${name} cannot have its VXLAN id ${vni} on port ${port}: ${link} in ` +
          `${netns === undefined ? 'the namespace of the host' : netns} has it` +
          (left !== undefined
            ? `, which is the network ${left.name} of an earlier cluster; stop its containers`
            : netns !== undefined && basename(netns).startsWith(SANDBOX_PREFIX)
              ? `; end the other Shoal with "shoal down --exec-root ${dirname(dirname(netns))}"`
              : ''),
      )
    this.#logger.info('an overlay network of an earlier cluster is removed', { vni, netns })
    if (left !== undefined) return await this.remove(left.id)
    await this.#kernel.links.remove(netns, link)
    this.#kernel.netns.remove(netns)
  }

  /** Behind NAT, the address that the other nodes use is on no interface of this host. */
  #hostAddresses({ nodeDataAddress }: OverlayTable): ReadonlySet<string> {
    const own = this.#kernel.links.ips(undefined)
    return new Set(nodeDataAddress ? [...own, nodeDataAddress] : own)
  }

  #rebuildRefused(from: OverlayTable, to: OverlayTable): never {
    throw new ShoalError(
      'failed-precondition',
      'overlay-changed',
      `network ${to.name} changed its subnet, VXLAN id or port (${from.subnet} ${from.vni} to ${to.subnet} ` +
        `${to.vni}): remove it from this host first`,
    )
  }
}

/** For a host without IPv6, whose containers use IPv4 only. */
function withoutIpv6(table: OverlayTable): OverlayTable {
  return { ...table, ipv6Subnet: '', ipv6Gateway: '', nodeAddress6: '' }
}

function isSameShape(one: OverlayTable, other: OverlayTable): boolean {
  return (
    one.subnet === other.subnet &&
    one.vni === other.vni &&
    one.vxlanPort === other.vxlanPort &&
    (one.encrypted === other.encrypted || (one.encryptionStep ?? other.encryptionStep) !== undefined)
  )
}
