import type { Clock, Timer } from '../../../src/base/clock.ts'
import { hasCode, messageOf } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { NftChain } from '../../kernel/nft.ts'
import { accessRules, bypassingPorts, changeAccessRules } from './access-rules.ts'
import { DockerUserChain } from './docker-user.ts'
import { KeyedRules } from './keyed-rules.ts'
import type { HostForwarding } from './host-forwarding.ts'
import { legacyWarnings } from './legacy-firewall.ts'
import { OtherFirewalls } from './other-firewalls.ts'
import type { BridgeSettings, PublishedPort } from '../network-records.ts'
import {
  addBridge,
  addIngressPort,
  addPorts,
  hostTables,
  noTables,
  removeBridge,
  removeIngressPort,
  removePorts,
  type ClusterPorts,
  type HostRules,
  type IngressPort,
  type LinkedPort,
  takenPorts,
} from './firewall-rules.ts'
import { explainRefusal } from './nft-needs.ts'
import type { TakenPort } from '../../../src/api/engine/port-check.ts'
import { familyOf } from '../../../src/base/ip-address.ts'

/** Other firewalls change their rules in several transactions: wait for the last. */
const SETTLE_MS = 100
/** Minimum interval between corrections, in case another program keeps reverting them. */
const PAUSE_MS = 1000

/** Retry interval after a failed change. */
const RETRY_MS = 5000

/** Bridge that every node of a Docker Swarm has. */
const DOCKER_GATEWAY = 'docker_gwbridge'

type Family = 4 | 6

/**
 * nftables rules in the host's namespace, updated element by element. Restores them when another program deletes them,
 * and opens other firewalls for the engine's bridges (D-806).
 */
export class HostFirewall implements Disposable {
  readonly #kernel: NetworkKernel
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #families: readonly Family[]
  readonly #forwarding: HostForwarding
  readonly #others: OtherFirewalls
  readonly #userChain: DockerUserChain
  readonly #rules = new KeyedRules()
  #links: readonly LinkedPort[] = []
  #cluster: ClusterPorts | undefined
  /** A Docker Swarm on this host uses TCP port 7946 among its own nodes. */
  #hasDockerSwarm = false
  /** The result of accessRules() that the kernel has. */
  #access = ''
  /** The result of #handles() after the last write. */
  #written = ''
  /**
   * Changes are ignored until the first replace(), which receives the complete state. Until then the rules from before
   * the restart apply.
   */
  #isReady = false
  /** Why the kernel's rules cannot be changed for now. They are written anew when that is over. */
  #blockedBy: string | undefined
  #watch: Disposable | undefined
  #due: Timer | undefined
  #checkedMs = -Infinity

  /** @param options.families address families to manage */
  constructor(
    kernel: NetworkKernel,
    options: {
      readonly families: readonly Family[]
      readonly forwarding: HostForwarding
      readonly clock: Clock
      readonly logger: Logger
    },
  ) {
    this.#kernel = kernel
    this.#clock = options.clock
    this.#logger = options.logger
    this.#families = options.families
    this.#forwarding = options.forwarding
    this.#others = new OtherFirewalls(kernel, options)
    this.#userChain = new DockerUserChain(kernel, options.families)
  }

  /** Whether the daemon manages IP forwarding and has bridges that need it. */
  get forwards(): boolean {
    return this.#forwarding.isAllowed && this.#rules.bridgeNames().length > 0
  }

  get mayForwardIpv6(): boolean {
    return this.#forwarding.isAllowed && this.#families.includes(6)
  }

  /** Whether the daemon writes rules for the family of this address. */
  manages(ip: string): boolean {
    return this.#families.includes(familyOf(ip))
  }

  takenPorts(ownerOf: (port: IngressPort) => string): readonly TakenPort[] {
    return takenPorts(this.#rules.all(), this.#families, ownerOf)
  }

  /** Why the host passes no outside client on to containers; undefined if nothing is known. */
  problem(): string | undefined {
    if (this.#forwarding.isOff(4)) return 'IP forwarding is off: set net.ipv4.ip_forward=1'
    return this.#others.warnings(this.#rules.bridgeNames())[0]?.replace(/^WARNING: /, '')
  }

  /** Turns forwarding on again after a reload of the sysctl files, but only for containers (D-805). */
  async restoreForwarding(): Promise<void> {
    if (!this.#isReady || !this.forwards || this.#blockedBy !== undefined) return
    const families = this.#forwarded().filter(family => this.#forwarding.isOff(family))
    if (families.length === 0) return
    this.#logger.warn('another program has turned IP forwarding off; turning it on again', { families })
    for (const family of families) this.#forwarding.prepare(family, this.#rules.bridgeNames(), true)
    await this.#writeAndForward()
  }

  /** Warnings for `docker info` about firewalls that drop containers' packets, or fail to. */
  warnings(): readonly string[] {
    const bridges = this.#rules.bridgeNames()
    return [
      ...(this.#blockedBy === undefined ? [] : [`WARNING: ${this.#blockedBy}`]),
      ...this.#others.warnings(bridges),
      ...this.#userChain.warnings(bridges),
      ...legacyWarnings(this.#kernel.legacyTables, { 4: this.#bridgesOf(4), 6: this.#bridgesOf(6) }),
    ]
  }

  /** Warnings for `docker info` about what is closed on purpose. They are no faults for the network doctor. */
  notes(): readonly string[] {
    if (!this.#families.includes(6) || bypassingPorts(this.#all()).length === 0) return []
    return [
      'WARNING: published ports do not answer other hosts over IPv6, because such connections would bypass the rules ' +
        'in DOCKER-USER. To open them, give their network IPv6, or name their sources in the label ' +
        'shoal.ports.allow. For the HTTP ingress, add your rules with ip6tables too.',
    ]
  }

  /**
   * Replaces all tables in one transaction, without interrupting traffic.
   * @throws `kernel-module-missing` (failed-precondition)
   */
  async replace(rules: HostRules): Promise<void> {
    this.#rules.replace(rules)
    this.#hasDockerSwarm = this.#findsDockerSwarm()
    for (const family of this.#forwarded()) this.#forwarding.prepare(family, this.#rules.bridgeNames())
    await this.#removeTables(([4, 6] as const).filter(family => !this.#families.includes(family)))
    try {
      await this.#writeAndForward()
    } catch (error) {
      if (!this.#noteBlock(error)) throw await explainRefusal(this.#kernel, error)
    }
    this.#isReady = true
    this.#startWatch()
    if (this.#blockedBy === undefined) await this.#openOthers({ isNew: true })
    else this.#checkIn(RETRY_MS)
  }

  /** Removes all rules. Later changes are ignored. */
  async remove(): Promise<void> {
    this.#isReady = false
    this[Symbol.dispose]()
    this.#forwarding.turnBack(this.#rules.bridgeNames())
    this.#rules.replace({ bridges: [], ports: [], ingress: [] })
    await this.#removeTables(this.#kernel.hasIpv6 ? [4, 6] : [4])
    await this.#openOthers({ isNew: true })
    await this.#userChain.disconnect(await this.#chains())
  }

  /** @param cluster undefined opens the ports to all hosts */
  async setClusterPorts(cluster: ClusterPorts | undefined): Promise<void> {
    this.#cluster = cluster
    await this.#changeAccess()
  }

  async setLinks(links: readonly LinkedPort[]): Promise<void> {
    this.#links = links
    await this.#changeAccess()
  }

  async addBridge(bridge: BridgeSettings): Promise<void> {
    const isClosing = bridge.ipv6 !== undefined && this.#forwarding.prepare(6, this.#rules.bridgeNames())
    await this.#change(this.#rules.withBridge(bridge), () => [addBridge(bridge, this.#families)])
    if (isClosing && this.#isReady) await this.#write()
    if (bridge.ipv6 !== undefined) this.#forwarding.turnOn(6)
    if (this.#isReady && !(await this.#others.add(bridge.name))) await this.#openOthers({ isNew: true })
  }

  /** Updates a bridge's rules after it got an IPv6 subnet, in one transaction. */
  async addIpv6(bridge: BridgeSettings): Promise<void> {
    const { ipv6: _, ...before } = bridge
    const isClosing = this.#forwarding.prepare(6, this.#rules.bridgeNames())
    await this.#change(this.#rules.withBridge(bridge), () => [
      removeBridge(before, this.#families),
      addBridge(bridge, this.#families),
    ])
    if (isClosing && this.#isReady) await this.#write()
    this.#forwarding.turnOn(6)
  }

  async removeBridge(bridge: BridgeSettings): Promise<void> {
    await this.#change(this.#rules.withoutBridge(bridge), () => [removeBridge(bridge, this.#families)], true)
    const left = this.#rules.bridgeNames()
    if (this.#isReady && (left.length === 0 || !(await this.#others.keep(left))))
      await this.#openOthers({ isNew: true })
  }

  async changePorts(change: {
    readonly add: readonly PublishedPort[]
    readonly remove: readonly PublishedPort[]
  }): Promise<void> {
    await this.#change(
      this.#rules.withPorts(change),
      () => [removePorts(change.remove, this.#families), addPorts(change.add, this.#families)],
      change.add.length === 0,
    )
    await this.#forgetUdp(
      [...change.remove, ...change.add].filter(port => port.protocol === 'udp').map(port => port.hostPort),
    )
  }

  async changeIngress(change: {
    readonly add: readonly IngressPort[]
    readonly remove: readonly IngressPort[]
  }): Promise<void> {
    await this.#change(
      this.#rules.withIngress(change),
      () => [
        ...change.remove.map(port => removeIngressPort(port, this.#families)),
        ...change.add.map(port => addIngressPort(port, this.#families)),
      ],
      change.add.length === 0,
    )
    await this.#forgetUdp(
      [...change.remove, ...change.add].filter(port => port.protocol === 'udp').map(port => port.port),
    )
  }

  [Symbol.dispose](): void {
    this.#due?.cancel()
    this.#watch?.[Symbol.dispose]()
    this.#watch = undefined
  }

  /**
   * @param undo reverts the in-memory state after a failure
   * @param isRemoval succeeds also while changes are blocked, and reaches the kernel afterwards
   */
  async #change(undo: () => void, commands: () => readonly string[], isRemoval = false): Promise<void> {
    if (!this.#isReady) return
    const access = accessRules(this.#all(), this.#families)
    const text = [...commands(), changeAccessRules(this.#access, access)].join('')
    if (text === '') return
    try {
      this.#access = access
      await this.#kernel.nft.run(undefined, text)
    } catch (err) {
      try {
        // Another program deleted our tables or a part of them: write them all again.
        await this.#write()
      } catch (error) {
        this.#access = ''
        if (this.#noteBlock(error) && isRemoval) return
        undo()
        throw err
      }
      this.#logger.warn('the rules of the networks were changed by another program, and are written anew', { err })
    }
  }

  async #changeAccess(): Promise<void> {
    await this.#change(
      () => undefined,
      () => [],
      true,
    )
  }

  async #write(): Promise<void> {
    const text = this.rules()
    this.#access = accessRules(this.#all(), this.#families)
    if (text === '') return
    await this.#kernel.nft.run(undefined, text)
    this.#written = await this.#handles()
  }

  /** Identifies our tables. An old copy of them, from a saved ruleset that was loaded again, has other handles. */
  async #handles(): Promise<string> {
    const objects = await this.#kernel.nft.list(undefined, 'list tables\n')
    return objects.flatMap(({ table }) => (table?.name === 'shoal' ? [table.handle] : [])).join()
  }

  /** Forwarding begins only when the rules that limit it are in place. */
  async #writeAndForward(): Promise<void> {
    await this.#write()
    for (const family of this.#forwarded()) this.#forwarding.turnOn(family)
  }

  #forwarded(): readonly Family[] {
    return this.#rules.all().bridges.some(bridge => bridge.ipv6 !== undefined) ? [4, 6] : [4]
  }

  /** @returns whether the error says that no rule can be changed for now */
  #noteBlock(error: unknown): boolean {
    if (!hasCode(error, 'nft-incompatible')) return false
    if (this.#blockedBy === undefined) this.#logger.error(messageOf(error))
    this.#blockedBy = messageOf(error)
    // No event tells when a table ends with the process that owns it.
    if (this.#watch !== undefined) this.#checkIn(RETRY_MS)
    return true
  }

  /** Bridges that have this address family. */
  #bridgesOf(family: Family): readonly string[] {
    if (!this.#isReady || !this.#families.includes(family)) return []
    const { bridges } = this.#rules.all()
    return bridges.filter(({ ipv6 }) => family === 4 || ipv6 !== undefined).map(({ name }) => name)
  }

  /** The complete rules, as the kernel should have them. */
  rules(): string {
    const closed = Object.fromEntries(
      this.#families.flatMap(family => {
        const idle = this.#forwarding.closedWith(family)
        return idle === undefined ? [] : [[family, idle]]
      }),
    )
    return hostTables({ ...this.#all(), closed }, this.#families)
  }

  #all(): HostRules {
    const cluster = this.#cluster !== undefined && this.#hasDockerSwarm ? { ...this.#cluster, tcp: [] } : this.#cluster
    return { ...this.#rules.all(), links: this.#links, cluster, userFamilies: this.#userChain.families }
  }

  /** dockerd changes its rules when it creates this bridge, so a check follows. */
  #findsDockerSwarm(): boolean {
    const isOurs = this.#rules.bridgeNames().includes(DOCKER_GATEWAY)
    return !isOurs && this.#kernel.links.names(undefined).includes(DOCKER_GATEWAY)
  }

  /** Ignores kernels without nftables. */
  async #removeTables(families: readonly Family[]): Promise<void> {
    const present = families.filter(family => family === 4 || this.#kernel.hasIpv6)
    try {
      if (present.length > 0) await this.#kernel.nft.run(undefined, noTables(present))
    } catch (err) {
      this.#logger.debug('no rules of before were removed', { err })
    }
  }

  #startWatch(): void {
    if (this.#watch !== undefined) return
    try {
      this.#watch = this.#kernel.nft.watch(() => this.#checkSoon())
    } catch (err) {
      this.#logger.warn("other programs' changes of the firewall will not be noticed", { err })
    }
  }

  #checkSoon(): void {
    this.#checkIn(Math.max(SETTLE_MS, this.#checkedMs + PAUSE_MS - this.#clock.monotonicMs()))
  }

  #checkIn(delayMs: number): void {
    this.#due ??= this.#clock.after(delayMs, () => {
      this.#due = undefined
      this.#checkedMs = this.#clock.monotonicMs()
      this.#check().catch((err: unknown) => {
        if (!this.#noteBlock(err)) this.#logger.error('the rules of the networks are incomplete', { err })
      })
    })
  }

  /** Runs after another program changed rules. */
  async #check(): Promise<void> {
    if (this.#blockedBy !== undefined) {
      await this.#writeAndForward()
      this.#blockedBy = undefined
      this.#logger.info('firewall rules can be changed again, and are written anew')
      return this.#openOthers({ isNew: true })
    }
    const isReplaced = (await this.#handles()) !== this.#written
    for (const family of this.#families) {
      if (!isReplaced && (await this.#isThere(family))) continue
      this.#logger.warn('another program has removed the rules of the networks; they are written anew')
      await this.#write()
      break
    }
    await this.#openOthers({ isNew: false })
  }

  async #isThere(family: Family): Promise<boolean> {
    try {
      const table = await this.#kernel.nft.list(undefined, `list table ${family === 4 ? 'ip' : 'ip6'} shoal\n`)
      const filled = new Set(table.flatMap(({ rule }) => rule?.chain ?? []))
      return table.flatMap(({ chain }) => chain ?? []).every(({ name }) => filled.has(name))
    } catch (error) {
      if (hasCode(error, 'nft-incompatible')) throw error
      return false
    }
  }

  async #chains(): Promise<readonly NftChain[]> {
    try {
      return (await this.#kernel.nft.list(undefined, 'list chains\n')).flatMap(({ chain }) => chain ?? [])
    } catch (err) {
      this.#logger.debug('there are no firewalls to look at', { err })
      return []
    }
  }

  async #openOthers(options: { readonly isNew: boolean }): Promise<void> {
    const chains = await this.#chains()
    if (this.#isReady) await this.#userChain.connect(chains)
    await this.#others.open(chains, this.#rules.bridgeNames(), options)
    this.#hasDockerSwarm = this.#findsDockerSwarm()
    await this.#changeAccess()
    // The kernel sends no event when a table is removed because the process that owns it exited.
    if (this.#watch !== undefined && this.#others.warnings(this.#rules.bridgeNames()).length > 0)
      this.#checkIn(RETRY_MS)
  }

  /** Deletes conntrack entries of these UDP ports: a client that keeps sending would stay with the old destination. */
  async #forgetUdp(ports: readonly number[]): Promise<void> {
    await this.#kernel.conntrack.deleteUdpByDestinationPort(undefined, new Set(ports))
  }
}
