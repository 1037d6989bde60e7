import { differingParts } from '../../../src/api/engine/overlay-changes.ts'
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { LinkOperation } from '../../kernel/links.ts'
import type { NetnsPath } from '../../kernel/netns.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { AttachableNetwork } from '../attachable-network.ts'
import {
  familyOf,
  formatIpSubnet,
  parseIp,
  parseIpSubnet,
  subnetHas,
  withoutMask,
} from '../../../src/base/ip-address.ts'
import { bringEndpointUp, endpointOperations } from '../bridge/endpoint-links.ts'
import type { AddressSource, Allocation, WantedAddresses } from '../addresses/network-pools.ts'
import type { EndpointRecord } from '../network-records.ts'
import { ForgottenConnections } from './forgotten-connections.ts'
import { FAMILIES, ownMac, subnetOf, subnetWith } from './overlay-family.ts'
import {
  changeLinks,
  fittingMtu,
  mtuOf,
  overlayLinks,
  tunnelFamilies,
  tunnelsOf,
  vxlanPortOf,
  type Tunnel,
} from './overlay-links.ts'
import {
  addNearSource,
  changeRules,
  clampSegments,
  PROBE_MARK,
  removedBackends,
  SANDBOX_BRIDGE,
  SANDBOX_GATEWAY,
  SANDBOX_LATE_TUNNEL,
  SANDBOX_TUNNEL,
  SANDBOX_TUNNEL6,
  sandboxTable,
} from './load-balancing-rules.ts'
import { containerEntries, gatewayMac } from './uplink-links.ts'

/** Idle time after which a UDP client may get another backend, as in Docker. */
const UDP_IDLE_S = 300
const TUNNELS = [SANDBOX_TUNNEL, SANDBOX_TUNNEL6, SANDBOX_LATE_TUNNEL]

/** Bridged packets pass the IP rules, the bridge answers for virtual IPs, and ICMP redirects are off. */
const SANDBOX_SYSCTLS = {
  'ipv6/conf/default/disable_ipv6': '1',
  'bridge/bridge-nf-call-iptables': '1',
  'ipv4/ip_forward': '1',
  // When the host's ingress address changes, removing the old one would otherwise remove the new one, its secondary.
  'ipv4/conf/all/promote_secondaries': '1',
  'ipv4/conf/all/send_redirects': '0',
  'ipv4/conf/default/send_redirects': '0',
  // For the HTTP ingress: data that a lost task does not acknowledge fails within 7 s. TCP_USER_TIMEOUT would cut
  // off a busy task that acknowledges but does not read.
  'ipv4/tcp_retries2': '3',
}

/** Expected kernel state of a network. */
export interface OverlayState {
  readonly sysctls: Readonly<Record<string, string>>
  readonly links: readonly LinkOperation[]
  readonly rules: string
}

/**
 * An overlay network on this host: a network namespace with a bridge and a VXLAN tunnel. Containers connect directly to
 * the bridge.
 */
export class OverlayNetwork implements AttachableNetwork, AddressSource {
  readonly driver = 'overlay'
  /** External traffic leaves through a bridge on the host. */
  readonly gateway = ''
  readonly hasWayOut = false
  readonly isDirect = false
  readonly linkPrefix = 'eth'
  readonly defaultHostIp = '0.0.0.0'
  readonly sandboxPath: string
  readonly #kernel: NetworkKernel
  readonly #used = new Set<string>()
  readonly #forgotten: ForgottenConnections
  #table: OverlayTable
  #hostAddresses: ReadonlySet<string>
  readonly #underlay: NetnsPath
  /** A change failed, so the next one rewrites all rules. */
  #isDirty = false

  /** Call build() next. */
  constructor(
    kernel: NetworkKernel,
    table: OverlayTable,
    options: {
      readonly sandboxPath: string
      readonly hostAddresses: ReadonlySet<string>
      /** Network namespace of an encrypted tunnel's UDP socket. */
      readonly underlay: NetnsPath
    },
  ) {
    this.#kernel = kernel
    this.#table = table
    this.#hostAddresses = options.hostAddresses
    this.#underlay = options.underlay
    this.sandboxPath = options.sandboxPath
    this.#forgotten = new ForgottenConnections((tcp, udp) => this.endConnections(tcp, udp))
    for (const family of FAMILIES) if (this.has(family)) parseIpSubnet(subnetOf(table, family))
  }

  /** Creates the sandbox or corrects an existing one. @param previous a table whose entries the kernel may have too */
  async build(previous: OverlayTable | undefined): Promise<void> {
    this.#build()
    const old = previous === undefined ? undefined : overlayLinks(previous, this.#hostAddresses)
    const wanted = overlayLinks(this.#table, this.#hostAddresses)
    this.#kernel.links.apply(this.sandboxPath, [...removals(old, wanted), ...changeLinks(undefined, wanted)])
    await this.#kernel.nft.run(this.sandboxPath, this.#rules(this.#table))
    await this.#removeTunnels(this.#table)
    // The sysctl exists only after the first rule has enabled conntrack.
    this.#kernel.netns.writeSysctl(this.sandboxPath, 'netfilter/nf_conntrack_udp_timeout_stream', String(UDP_IDLE_S))
  }

  /** Masquerades clients in this subnet from now on, because containers may have addresses in it themselves. */
  async hideNear(cidr: string): Promise<void> {
    if (this.has(familyOf(cidr)))
      await this.#kernel.nft.run(this.sandboxPath, addNearSource(formatIpSubnet(parseIpSubnet(cidr))))
  }

  get addresses(): AddressSource {
    return this
  }
  get id(): string {
    return this.#table.networkId
  }
  get name(): string {
    return this.#table.name
  }
  has(family: 4 | 6): boolean {
    return subnetOf(this.#table, family) !== ''
  }
  get table(): OverlayTable {
    return this.#table
  }
  get isInternal(): boolean {
    return this.#table.internal
  }

  /** Programs the differences. Rules change after new addresses were added and before old ones are removed. */
  async change(next: OverlayTable, hostAddresses: ReadonlySet<string>): Promise<void> {
    const isResized = fittingMtu(next) !== fittingMtu(this.#table)
    const isNewStep = next.encryptionStep !== this.#table.encryptionStep
    if (isResized || isNewStep || tunnelFamilies(next).length > tunnelFamilies(this.#table).length)
      this.#addTunnels(next, new Set(this.#kernel.links.names(this.sandboxPath)))
    const isWhole = this.#isDirty || isResized || isNewStep || ownAddresses(this.#table) !== ownAddresses(next)
    // Only changed entries are programmed, unless this host's own addresses changed (D-957).
    const isNear =
      !isWhole &&
      isSameSet(this.#hostAddresses, hostAddresses) &&
      isSameSet(encryptingHosts(this.#table), encryptingHosts(next))
    const parts = isNear ? differingParts(this.#table, next) : { from: this.#table, to: next }
    const operations = changeLinks(overlayLinks(parts.from, this.#hostAddresses), overlayLinks(parts.to, hostAddresses))
    const isRemoval = (operation: { readonly kind: string }): boolean => operation.kind.startsWith('delete-')
    this.#isDirty = true
    if (isWhole) {
      this.#kernel.links.apply(this.sandboxPath, [{ kind: 'set-link', name: SANDBOX_BRIDGE, mac: ownMac(next) }])
      this.#enableIpv6(next)
    }
    this.#kernel.links.apply(
      this.sandboxPath,
      operations.filter(operation => !isRemoval(operation)),
    )
    const rules = isWhole ? this.#rules(next) : changeRules(parts.from, parts.to, { from: this.#table, to: next })
    if (rules !== '') await this.#kernel.nft.run(this.sandboxPath, rules)
    this.#kernel.links.apply(this.sandboxPath, operations.filter(isRemoval))
    if (isNewStep) await this.#removeTunnels(next)
    this.#forgetConnections(parts.from, parts.to, next)
    this.#table = next
    this.#hostAddresses = hostAddresses
    this.#isDirty = false
  }

  /** @throws `overlay-address-missing` (failed-precondition), `address-in-use` (conflict), `address-outside-subnet` */
  allocate({ address, address6 }: WantedAddresses): Allocation {
    const first = this.#take(4, address)
    try {
      return {
        address: first,
        prefix: this.#prefixOf(4, address),
        gateway: this.gateway,
        address6: this.#take(6, address6),
        prefix6: this.#prefixOf(6, address6),
        gateway6: this.gateway,
      }
    } catch (error) {
      this.#used.delete(first)
      throw error
    }
  }

  #subnetOf(family: 4 | 6, address: string): string {
    return family === 4 ? subnetWith(this.#table, address) : subnetOf(this.#table, 6)
  }

  #prefixOf(family: 4 | 6, address: string): number {
    return Number(this.#subnetOf(family, address).split('/')[1] ?? 0)
  }

  #take(family: 4 | 6, wanted: string): string {
    const subnet = this.#subnetOf(family, wanted)
    // Older managers allocate no IPv6 address.
    if (wanted === '' && (subnet === '' || (family === 6 && this.#table.subnet !== ''))) return ''
    if (wanted === '')
      throw new ShoalError(
        'failed-precondition',
        'overlay-address-missing',
        `network ${this.name} gives its addresses cluster-wide: the attachment must say which one`,
      )
    const ip = withoutMask(wanted)
    const address = parseIp(ip)
    if (address === undefined || subnet === '' || !subnetHas(parseIpSubnet(subnet), address)) {
      throw new ShoalError(
        'invalid-argument',
        'address-outside-subnet',
        `invalid address ${ip}: it does not belong to ` +
          (subnet === '' ? `network ${this.name}, which has no IPv${family}` : `the network's subnet ${subnet}`),
      )
    }
    if (this.#used.has(ip))
      throw new ShoalError('conflict', 'address-in-use', `address ${ip} of network ${this.name} is in use on this host`)
    this.#used.add(ip)
    return ip
  }

  isRouted(): boolean {
    return false
  }
  claim({ address, address6 = '' }: { readonly address: string; readonly address6?: string }): void {
    for (const ip of [address, address6]) if (ip !== '') this.#used.add(ip)
  }
  release({ address, address6 = '' }: { readonly address: string; readonly address6?: string }): void {
    for (const ip of [address, address6]) this.#used.delete(ip)
  }

  plug(netns: string, endpoint: EndpointRecord): void {
    const { here } = this.plugged(netns, endpoint)
    this.#kernel.links.apply(this.sandboxPath, here)
    bringEndpointUp(this.#kernel, netns, endpoint)
    this.#kernel.links.apply(netns, this.#entries(endpoint))
  }

  /** Operations that connect a container: in the sandbox, and in the container's namespace. */
  plugged(
    netns: string,
    endpoint: EndpointRecord,
  ): { readonly here: readonly LinkOperation[]; readonly inside: readonly LinkOperation[] } {
    const { hostLink, link, mac, outerMtu } = endpoint
    const asGateway =
      outerMtu === undefined ? [] : [{ kind: 'set-link', name: hostLink, mac: gatewayMac(this.#table) } as const]
    return {
      here: [
        { kind: 'add-veth', name: hostLink, mtu: this.#mtuOf(endpoint), peer: { name: link, netns, mac } },
        ...asGateway,
        { kind: 'set-link', name: hostLink, master: SANDBOX_BRIDGE, up: true },
        this.#port(hostLink),
      ],
      inside: [...endpointOperations(endpoint), ...this.#entries(endpoint)],
    }
  }

  /** Brings the interface of a running container up to date, after a change of the MTU or an upgrade. */
  adjust(netns: string, endpoint: EndpointRecord): void {
    const { hostLink, link } = endpoint
    const mtu = this.#mtuOf(endpoint)
    this.#kernel.links.apply(this.sandboxPath, [this.#port(hostLink), { kind: 'set-link', name: hostLink, mtu }])
    this.#kernel.links.apply(netns, [{ kind: 'set-link', name: link, mtu }, ...this.#entries(endpoint)])
  }

  #mtuOf({ outerMtu = 0 }: EndpointRecord): number {
    return Math.max(this.mtu, outerMtu)
  }

  #entries(endpoint: EndpointRecord): readonly LinkOperation[] {
    return endpoint.outerMtu === undefined ? [] : containerEntries(this.#table, endpoint, this.mtu)
  }

  /** Containers on the ingress network have nothing to say to each other. */
  #port(name: string): LinkOperation {
    return { kind: 'set-port', name, hairpin: true, ...(this.#table.ingress && { isIsolated: true }) }
  }

  async unplug(_netns: string, endpoint: EndpointRecord): Promise<void> {
    if (this.#kernel.netns.exists(this.sandboxPath))
      await this.#kernel.links.remove(this.sandboxPath, endpoint.hostLink)
  }

  /** Expected state after build() and change(), for comparison with the kernel. */
  state(): OverlayState {
    return {
      sysctls: { ...SANDBOX_SYSCTLS, ...ipv6Sysctls(this.#table) },
      links: [
        ...tunnelsOf(this.#table).map(tunnel => this.#addition(this.#table, tunnel)),
        ...this.#ports(this.#table),
        ...changeLinks(undefined, overlayLinks(this.#table, this.#hostAddresses)),
      ],
      rules: this.#rules(this.#table),
    }
  }

  /** Removes the sandbox with its devices. */
  async down(): Promise<void> {
    await this.#forgotten.settled()
    // The devices first: the kernel destroys a namespace asynchronously, and until then its tunnel would block a new
    // one with the same id.
    if (this.#kernel.netns.exists(this.sandboxPath)) {
      for (const name of [...TUNNELS, SANDBOX_BRIDGE]) await this.#kernel.links.remove(this.sandboxPath, name)
    }
    this.#kernel.netns.remove(this.sandboxPath)
  }

  get mtu(): number {
    return mtuOf(this.#table)
  }

  #rules(table: OverlayTable): string {
    const fitting = fittingMtu(table)
    return sandboxTable(table, this.#nearSources()) + (fitting < mtuOf(table) ? clampSegments(table, fitting) : '')
  }

  /** Subnets of the bridge that the ingress sandbox is connected to, if any. */
  #nearSources(): readonly string[] {
    return this.#kernel.links
      .addresses(this.sandboxPath)
      .filter(({ link }) => link === SANDBOX_GATEWAY)
      .map(({ cidr }) => formatIpSubnet(parseIpSubnet(cidr)))
  }

  #build(): void {
    const { netns, links } = this.#kernel
    if (!netns.exists(this.sandboxPath)) {
      netns.remove(this.sandboxPath)
      netns.create(this.sandboxPath)
    }
    for (const [key, value] of Object.entries(SANDBOX_SYSCTLS)) netns.writeSysctl(this.sandboxPath, key, value)
    const there = new Set(links.list(this.sandboxPath).map(link => link.name))
    if (!there.has(SANDBOX_BRIDGE))
      links.apply(this.sandboxPath, [
        { kind: 'add-bridge', name: SANDBOX_BRIDGE, mac: ownMac(this.#table), mtu: this.mtu },
      ])
    this.#addTunnels(this.#table, there)
  }

  #addTunnels(table: OverlayTable, there: ReadonlySet<string>): void {
    const { links } = this.#kernel
    for (const tunnel of tunnelsOf(table))
      if (!there.has(tunnel.name))
        links.apply(tunnel.isEncrypted ? this.#underlay : undefined, [this.#addition(table, tunnel)])
    this.#enableIpv6(table)
    links.apply(this.sandboxPath, this.#ports(table))
  }

  /** Removes the tunnels that the table does not have: a plain one would still accept packets. */
  async #removeTunnels(table: OverlayTable): Promise<void> {
    const { links } = this.#kernel
    const unused = (table.encrypted ? TUNNELS : [SANDBOX_LATE_TUNNEL]).filter(
      name => !tunnelsOf(table).some(tunnel => tunnel.name === name),
    )
    for (const name of links.names(this.sandboxPath))
      if (unused.includes(name)) await links.remove(this.sandboxPath, name)
  }

  #addition(table: OverlayTable, { name, family }: Tunnel): LinkOperation {
    return {
      kind: 'add-vxlan',
      name,
      vni: table.vni,
      port: vxlanPortOf(table),
      mtu: mtuOf(table),
      into: this.sandboxPath,
      family,
    }
  }

  #ports(table: OverlayTable): readonly LinkOperation[] {
    const mtu = mtuOf(table)
    return [
      { kind: 'set-link', name: SANDBOX_BRIDGE, mac: ownMac(table), mtu, up: true },
      ...tunnelsOf(table).map(
        ({ name }) => ({ kind: 'set-link', name, master: SANDBOX_BRIDGE, mtu, up: true }) as const,
      ),
    ]
  }

  #enableIpv6(table: OverlayTable): void {
    for (const [key, value] of Object.entries(ipv6Sysctls(table)))
      this.#kernel.netns.writeSysctl(this.sandboxPath, key, value)
  }

  /**
   * Deletes connections to removed backends. UDP flows move at once, because they have no end. TCP connections may
   * finish while the container stops; after that, a live backend resets them so that clients do not time out.
   */
  #forgetConnections(from: OverlayTable, to: OverlayTable, next: OverlayTable): void {
    const removed = removedBackends(from, to)
    const dead = new Set(removed)
    for (const { address, address6 = '' } of from.endpoints) dead.add(address).add(address6)
    dead.delete('')
    if (dead.size === 0) return
    for (const { address, address6 = '' } of next.endpoints) {
      dead.delete(address)
      dead.delete(address6)
    }
    this.#forgotten.add({ tcp: dead, udp: removed })
  }

  /**
   * Closes connections to these addresses through virtual IPs and published ports. Clients that only listen are sent a
   * keepalive, whose answer is then reset (D-946).
   */
  async endConnections(tcp: ReadonlySet<string>, udp = tcp): Promise<void> {
    const { conntrack } = this.#kernel
    const ended = await conntrack.deleteByReplySource(this.sandboxPath, { tcp, udp })
    conntrack.probeClients(this.sandboxPath, ended, { mark: PROBE_MARK, isBetween: this.#table.ingress })
  }
}

/** The tunnel answers neighbour solicitations only with IPv6 enabled; it needs no address. */
function ipv6Sysctls(table: OverlayTable): Readonly<Record<string, string>> {
  if (subnetOf(table, 6) === '') return {}
  const tunnels = tunnelsOf(table).map(({ name }) => name)
  return {
    'bridge/bridge-nf-call-ip6tables': '1',
    'ipv6/conf/all/forwarding': '1',
    ...Object.fromEntries(tunnels.map(name => [`ipv6/conf/${name}/addr_gen_mode`, '1'])),
    ...Object.fromEntries(tunnels.map(name => [`ipv6/conf/${name}/disable_ipv6`, '0'])),
    [`ipv6/conf/${SANDBOX_BRIDGE}/accept_dad`]: '0',
    [`ipv6/conf/${SANDBOX_BRIDGE}/disable_ipv6`]: '0',
  }
}

function ownAddresses({
  nodeAddress,
  gateway,
  nodeAddress6 = '',
  ipv6Gateway = '',
  addedSubnets,
}: OverlayTable): string {
  return [nodeAddress, gateway, nodeAddress6, ipv6Gateway, addedSubnets].join(' ')
}

function isSameSet(one: ReadonlySet<string>, other: ReadonlySet<string>): boolean {
  return one.size === other.size && [...one].every(each => other.has(each))
}

/** Delete operations for entries that only the older table has. */
function removals(
  old: ReturnType<typeof overlayLinks> | undefined,
  wanted: ReturnType<typeof overlayLinks>,
): ReturnType<typeof changeLinks> {
  return changeLinks(old, wanted).filter(operation => operation.kind.startsWith('delete-'))
}

/** Hosts with known encryption keys, which may arrive after the network's entries. */
function encryptingHosts({ encryption }: OverlayTable): ReadonlySet<string> {
  return new Set((encryption?.peers ?? []).map(({ nodeId, address }) => `${nodeId} ${address}`))
}
