import { isDeepStrictEqual } from 'node:util'
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { hasCode } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { BridgeNetwork } from '../bridge/bridge-network.ts'
import { bringEndpointUp } from '../bridge/endpoint-links.ts'
import type { HostFirewall } from '../bridge/host-firewall.ts'
import { familyOf, formatIp, parseIp, withoutMask } from '../../../src/base/ip-address.ts'
import { macOf } from '../addresses/mac-address.ts'
import type { Allocation } from '../addresses/network-pools.ts'
import type { EndpointRecord, GatewayNeeds } from '../network-records.ts'
import type { IngressPort } from '../bridge/firewall-rules.ts'
import { subnetOf } from './overlay-family.ts'
import type { OverlayNetwork } from './overlay-network.ts'
import { isBalanced, ownPorts, SANDBOX_GATEWAY } from './load-balancing-rules.ts'
import type { PortPublisher } from '../bridge/port-publisher.ts'
import { serviceOwner, type TakenPort } from '../../../src/api/engine/port-check.ts'

const HOST_LINK = 'shvingress'
const SSH_PORT = 22

/**
 * Connects the ingress sandbox to the host: published ports at any host address lead into the sandbox, which balances
 * connections over the service's backends. Containers see the client's address and reply through this host
 * (reply-paths.ts). Clients with ambiguous addresses, such as 127.0.0.1, are masqueraded with this host's ingress
 * address.
 */
export class IngressGateway {
  readonly #kernel: NetworkKernel
  readonly #firewall: HostFirewall
  readonly #publisher: PortPublisher
  readonly #bridge: (needs: GatewayNeeds) => Promise<BridgeNetwork>
  readonly #logger: Logger
  /** The connected ingress network. Its successor may arrive before its last container has stopped. */
  #network: OverlayNetwork | undefined
  /** Addresses of the sandbox on the gateway bridge, IPv4 first. */
  #addresses: readonly string[] = []
  #bridgeId: string | undefined
  #ports: readonly IngressPort[] = []
  /** The mesh takes a port away from a program of the host, as Docker's does, but not that of the SSH server. */
  #sparesSsh = false
  #hasIpv6Failed = false

  /** @param options.bridge returns the host's gateway bridge, created on first use */
  constructor(options: {
    readonly kernel: NetworkKernel
    readonly firewall: HostFirewall
    readonly publisher: PortPublisher
    readonly bridge: (needs: GatewayNeeds) => Promise<BridgeNetwork>
    readonly logger: Logger
  }) {
    this.#kernel = options.kernel
    this.#firewall = options.firewall
    this.#publisher = options.publisher
    this.#bridge = options.bridge
    this.#logger = options.logger
  }

  /** Whether the sandbox is connected to this bridge, which then must not be removed. */
  isUsing(networkId: string): boolean {
    return this.#bridgeId === networkId
  }
  ports(): readonly IngressPort[] {
    return this.#ports
  }

  /** The ports that the host's rules forward now: those of the routing mesh, and those of containers. */
  takenPorts(): readonly TakenPort[] {
    const names = new Map(
      this.#network?.table.services.flatMap(({ name, ports }) =>
        ports.filter(isBalanced).map(({ protocol, publishedPort }) => [`${protocol} ${publishedPort}`, name] as const),
      ),
    )
    return this.#firewall.takenPorts(({ protocol, port }) => serviceOwner(names.get(`${protocol} ${port}`) ?? ''))
  }

  /** Whether the routing mesh would take this port even from a program of the host. */
  wouldTake(port: TakenPort): boolean {
    return !isSsh(port) && this.#firewall.manages(port.address)
  }

  /** Connects the sandbox to the host if necessary and publishes exactly the ports of its table. */
  async apply(network: OverlayNetwork): Promise<void> {
    if (this.#network !== undefined && this.#network.id !== network.id) await this.remove(this.#network)
    if (this.#addresses.length === 0) await this.#plug(network)
    if (this.#lacksIpv6(network))
      await this.#addIpv6(network).catch((err: unknown) => {
        if (network.has(6)) throw err
        this.#hasIpv6Failed = true
        this.#logger.warn('failed to give the HTTP ingress an IPv6 address, so the daemon relays those clients', {
          err,
        })
      })
    this.#network = network
    const addresses = this.#addresses.filter(address => network.has(familyOf(address)))
    const wanted = meshPorts(network.table, addresses, this.#addresses)
    this.#sparesSsh = wanted.filter(isSsh).some(port => this.#sparesSsh || this.#isTaken(port))
    await this.#change(this.#sparesSsh ? wanted.filter(port => !isSsh(port)) : wanted)
  }

  /** Connects the HTTP ingress over IPv6 if the host has got its first such address since the last table. */
  async refresh(): Promise<void> {
    if (this.#network !== undefined && this.#lacksIpv6(this.#network)) await this.apply(this.#network)
  }

  #lacksIpv6(network: OverlayNetwork): boolean {
    if (hasFamily(this.#addresses, 6)) return false
    if (network.has(6)) return true
    if (ownPorts(network.table).length === 0 || !this.#firewall.mayForwardIpv6 || this.#hasIpv6Failed) return false
    return this.#kernel.links.ips(undefined).some(ip => familyOf(ip) === 6 && ip !== '::1')
  }

  /** Warnings for `docker info`. */
  warnings(): readonly string[] {
    if (!this.#sparesSsh) return []
    return [
      `WARNING: a service's port ${SSH_PORT} is not published on this host, whose SSH server has that port. ` +
        'Move one of them to another port; after moving SSH, restart the daemon.',
    ]
  }

  /** Whether another program has the port. */
  #isTaken({ protocol, port, hostIp }: IngressPort): boolean {
    if (this.#ports.some(each => each.protocol === protocol && each.port === port)) return false
    return (hostIp === '' ? ['0.0.0.0', '::'] : [hostIp]).some(ip => {
      try {
        this.#kernel.sockets.close(this.#kernel.sockets.bind(undefined, protocol, ip, port).fd)
        return false
      } catch (error) {
        return hasCode(error, 'address-in-use')
      }
    })
  }

  async remove(network: OverlayNetwork): Promise<void> {
    if (this.#network?.id !== network.id) return
    this.#network = undefined
    this.#sparesSsh = false
    await this.#change([])
    const bridge = await this.#bridge({ hasIpv6: false })
    await bridge.unplug(network.sandboxPath, endpointOf(network, { address: '', prefix: 0, address6: '', prefix6: 0 }))
    for (const address of this.#addresses) bridge.addresses.release({ address })
    this.#addresses = []
    this.#bridgeId = undefined
  }

  /** After a restart an existing interface keeps its addresses, so that connections survive. */
  async #plug(network: OverlayNetwork): Promise<void> {
    const bridge = await this.#bridge({ hasIpv6: network.has(6) })
    const found = this.#kernel.links
      .addresses(network.sandboxPath)
      .flatMap(({ link, cidr }) => (link === SANDBOX_GATEWAY ? [withoutMask(cidr)] : []))
    const isWhole = hasFamily(found, 4)
    if (isWhole) for (const address of found) bridge.addresses.claim({ address })
    else if (found.length > 0) await this.#kernel.links.remove(undefined, HOST_LINK)
    this.#bridgeId = bridge.id
    this.#useAddresses(network, bridge, isWhole ? found : [await this.#plugAnew(network, bridge)])
  }

  async #plugAnew(network: OverlayNetwork, bridge: BridgeNetwork): Promise<string> {
    const { address, prefix, address6 } = bridge.addresses.allocate({ address: '', address6: '' })
    bridge.addresses.release({ address: address6 })
    await network.hideNear(`${address}/${prefix}`)
    bridge.plug(network.sandboxPath, endpointOf(network, { address, prefix, address6: '', prefix6: 0 }))
    return address
  }

  /** Adds the address to the existing interface, so that no connection is interrupted. */
  async #addIpv6(network: OverlayNetwork): Promise<void> {
    const bridge = await this.#bridge({ hasIpv6: true, isForProxy: !network.has(6) })
    if (bridge.settings.ipv6 === undefined) return
    const { address, address6, prefix6 } = bridge.addresses.allocate({ address: '', address6: '' })
    bridge.addresses.release({ address })
    await network.hideNear(`${address6}/${prefix6}`)
    bringEndpointUp(
      this.#kernel,
      network.sandboxPath,
      endpointOf(network, { address: '', prefix: 0, address6, prefix6 }),
    )
    this.#useAddresses(network, bridge, [...this.#addresses, address6])
  }

  #useAddresses(network: OverlayNetwork, bridge: BridgeNetwork, addresses: readonly string[]): void {
    const gateway6 = hasFamily(addresses, 6) ? bridge.settings.ipv6?.gateway : undefined
    this.#kernel.links.apply(network.sandboxPath, [
      { kind: 'add-route', to: 'default', via: bridge.gateway },
      ...(gateway6 === undefined ? [] : [{ kind: 'add-route', to: 'default6', via: gateway6 } as const]),
    ])
    this.#addresses = addresses
  }

  async #change(wanted: readonly IngressPort[]): Promise<void> {
    const key = (port: IngressPort): string => `${port.protocol} ${port.port} ${port.address} ${port.hostIp}`
    const before = new Map(this.#ports.map(port => [key(port), port]))
    const after = new Set(wanted.map(key))
    const add = wanted.filter(port => !before.has(key(port)))
    const remove = this.#ports.filter(port => !after.has(key(port)))
    // A port whose settings changed keeps its sockets and its connections.
    const changed = wanted.filter(port => before.has(key(port)) && !isDeepStrictEqual(before.get(key(port)), port))
    await this.#firewall.changeIngress({ add: [...add, ...changed], remove })
    // The families of a port share its sockets.
    for (const { protocol, port, hostIp } of withoutSockets(remove, wanted))
      this.#publisher.letGo(protocol, port, [hostIp])
    const unbound = withoutSockets(add, this.#ports)
    for (const { protocol, port } of onePerPort(unbound)) {
      const same = unbound.filter(each => each.protocol === protocol && each.port === port)
      const [addresses, hostIps] = [same.map(each => each.address), [...new Set(same.map(each => each.hostIp))]]
      const failure = this.#publisher.hold(protocol, port, addresses, hostIps)
      if (failure !== undefined)
        this.#logger.warn('a port of the ingress network is used on this host already', { port, failure })
    }
    this.#ports = wanted
  }
}

function withoutSockets(ports: readonly IngressPort[], others: readonly IngressPort[]): readonly IngressPort[] {
  const socketOf = ({ protocol, port, hostIp }: IngressPort): string => `${protocol} ${port} ${hostIp}`
  const sockets = new Set(others.map(socketOf))
  return ports.filter(port => !sockets.has(socketOf(port)))
}

/**
 * @param addresses of the sandbox, one for each family of the network
 * @param proxyAddresses all of them: the proxy makes its own connections to tasks, so it serves either family
 */
function meshPorts(
  table: OverlayTable,
  addresses: readonly string[],
  proxyAddresses: readonly string[],
): readonly IngressPort[] {
  const own = ownPorts(table).map(port => ({
    protocol: 'tcp' as const,
    port: Number(port),
    hostIps: [],
    isProxy: true,
    ...(subnetOf(table, 6) === '' && { isIpv4Network: true }),
  }))
  const published = table.services.flatMap(({ ports, hostIps = {}, portSources }) =>
    ports.filter(isBalanced).map(({ protocol, publishedPort: port }) => {
      const sources = portSources?.byPort[String(port)]?.split(',')
      return { protocol, port, hostIps: hostIps[`${port}/${protocol}`]?.split(',') ?? [], ...(sources && { sources }) }
    }),
  )
  return onePerPort([...own, ...published]).flatMap(({ hostIps, ...port }) =>
    hostIps.length === 0
      ? ('isProxy' in port ? proxyAddresses : addresses).map(address => ({ ...port, address, hostIp: '' }))
      : hostIps.flatMap(text => {
          const ip = parseIp(text)
          const hostIp = ip === undefined ? '' : formatIp(ip)
          return hostIp === '' ? [] : [{ ...port, address: nearest(addresses, hostIp), hostIp }]
        }),
  )
}

function isSsh({ protocol, port }: Pick<TakenPort, 'protocol' | 'port'>): boolean {
  return protocol === 'tcp' && port === SSH_PORT
}

/** Sandbox address for connections to a host address, of the same family if there is one. */
function nearest(addresses: readonly string[], hostIp: string): string {
  return addresses.find(address => familyOf(address) === familyOf(hostIp)) ?? addresses[0] ?? ''
}

function hasFamily(addresses: readonly string[], family: 4 | 6): boolean {
  return addresses.some(address => familyOf(address) === family)
}

function endpointOf(
  network: OverlayNetwork,
  addresses: Pick<Allocation, 'address' | 'prefix' | 'address6' | 'prefix6'>,
): EndpointRecord {
  return {
    id: network.id,
    networkId: '',
    networkName: '',
    driver: 'bridge',
    isHidden: true,
    ...addresses,
    gateway: '',
    mac: macOf(addresses.address || addresses.address6 || '0.0.0.0'),
    link: SANDBOX_GATEWAY,
    hostLink: HOST_LINK,
    aliases: [],
    links: [],
    wantedAddress: '',
    priority: 0,
    driverOpts: {},
  }
}

function onePerPort<T extends Pick<IngressPort, 'protocol' | 'port'>>(ports: readonly T[]): readonly T[] {
  return [...new Map(ports.map(port => [`${port.protocol} ${port.port}`, port])).values()]
}
