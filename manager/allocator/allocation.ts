import type { Network, NetworkAttachment, Node, Service, Task } from '../../src/api/generated/objects.ts'
import { familyOf } from '../../src/base/ip-address.ts'
import type { StoreView, StoreWrite } from '../store/object-store.ts'
import { AddressSpace, JoinedSpace } from './address-space.ts'
import { Ipv6Space } from './ipv6-space.ts'
import { hasIpv4, hasIpv6 } from './network-roles.ts'

/**
 * Addresses of one interface on one network, as CIDRs. `address` is empty, and `address6` absent, if the network does
 * not have that family.
 */
export interface Addresses {
  readonly address: string
  readonly address6?: string
}

type Space = Pick<AddressSpace, 'take' | 'takeWanted' | 'reserve' | 'release' | 'lastOffset' | 'isFull'>

/** The free addresses of one network, by family. */
interface Spaces {
  readonly ipv4: Space | undefined
  readonly ipv6: Space | undefined
}

/**
 * One decision of the allocator: what the objects of the view use, plus what the decision has allocated so far. Usage
 * is always computed from the objects, so nothing can leak.
 */
export class Allocation {
  readonly view: StoreView
  readonly #networks: Map<string, Network>
  readonly #services: Map<string, Service>
  readonly #changed = new Map<string, StoreWrite>()
  readonly #gaveOut = new Set<string>()
  readonly #spaces = new Map<string, Spaces>()
  readonly #ingressId: string | undefined

  constructor(view: StoreView) {
    this.view = view
    this.#networks = new Map(view.list('network').map(network => [network.id, network]))
    this.#services = new Map(view.list('service').map(service => [service.id, service]))
    this.#ingressId = view.list('network').find(network => network.spec?.ingress === true)?.id
  }

  networks(): Iterable<Network> {
    return this.#networks.values()
  }
  services(): Iterable<Service> {
    return this.#services.values()
  }
  network(id: string): Network | undefined {
    return this.#networks.get(id)
  }
  service(id: string): Service | undefined {
    return this.#services.get(id)
  }
  ingress(): Network | undefined {
    return this.#networks.get(this.#ingressId ?? '')
  }

  putNetwork(network: Network): void {
    this.#networks.set(network.id, network)
    this.#changed.set(network.id, { action: 'update', kind: 'network', object: network })
  }
  putService(service: Service): void {
    this.#services.set(service.id, service)
    this.#changed.set(service.id, { action: 'update', kind: 'service', object: service })
  }
  putNode(node: Node): void {
    this.#changed.set(node.id, { action: 'update', kind: 'node', object: node })
  }
  putTask(task: Task): void {
    this.#changed.set(task.id, { action: 'update', kind: 'task', object: task })
  }

  /**
   * Takes an address of each family that the network has: the one held before, the requested one, or the next free one.
   * Undefined if the requested one is taken or the network is full.
   */
  takeAddresses(
    networkId: string,
    options: { readonly wanted?: readonly string[]; readonly held?: Partial<Addresses> } = {},
  ): Addresses | undefined {
    const { ipv4, ipv6 } = this.#spacesOf(networkId)
    if (ipv4 === undefined && ipv6 === undefined) return undefined
    const { wanted = [], held = {} } = options
    const wantedOf = (family: 4 | 6): string => wanted.find(address => familyOf(address) === family) ?? ''
    const address = ipv4 === undefined ? '' : held.address || this.#take(networkId, ipv4, wantedOf(4))
    if (address === undefined) return undefined
    if (ipv6 === undefined) return { address }
    const address6 = held.address6 ?? this.#take(networkId, ipv6, wantedOf(6))
    if (address6 !== undefined) return { address, address6 }
    if (address !== held.address) ipv4?.release(address)
    return undefined
  }

  /** The family of which no address is left on the network, if any. */
  fullFamily(networkId: string): 'ipv4' | 'ipv6' | undefined {
    const { ipv4, ipv6 } = this.#spacesOf(networkId)
    if (ipv4?.isFull === true) return 'ipv4'
    return ipv6?.isFull === true ? 'ipv6' : undefined
  }

  /** Returns the addresses of an allocation that could not be completed. */
  releaseAddresses(networkId: string, { address, address6 }: Partial<Addresses>): void {
    const { ipv4, ipv6 } = this.#spacesOf(networkId)
    if (address !== undefined) ipv4?.release(address)
    if (address6 !== undefined) ipv6?.release(address6)
  }

  #take(networkId: string, space: Space, wanted: string): string | undefined {
    const address = wanted === '' ? space.take() : space.takeWanted(wanted)
    if (address !== undefined && wanted === '') this.#gaveOut.add(networkId)
    return address
  }

  /** All writes of the decision. The last offsets of networks are written only along with another object. */
  writes(): StoreWrite[] {
    if (this.#changed.size === 0) return []
    for (const networkId of this.#gaveOut) {
      const network = this.#networks.get(networkId)
      const { ipv4, ipv6 } = this.#spacesOf(networkId)
      if (network?.state === undefined) continue
      const lastOffset = ipv4?.lastOffset ?? 0
      const lastOffset6 = ipv6?.lastOffset
      if (network.state.lastOffset === lastOffset && network.state.lastOffset6 === lastOffset6) continue
      this.putNetwork({
        ...network,
        state: { ...network.state, lastOffset, ...(lastOffset6 === undefined ? {} : { lastOffset6 }) },
      })
    }
    return [...this.#changed.values()]
  }

  /** Computed at the first use, because a decision needs addresses of few networks. */
  #spacesOf(networkId: string): Spaces {
    const known = this.#spaces.get(networkId)
    if (known !== undefined) return known
    const network = this.#networks.get(networkId)
    const spaces = {
      ipv4: hasIpv4(network) ? new JoinedSpace(network) : undefined,
      ipv6: hasIpv6(network) ? new Ipv6Space(network) : undefined,
    }
    const reserve = ({ address, address6 }: Partial<Addresses>): void => {
      if (address !== undefined) spaces.ipv4?.reserve(address)
      if (address6 !== undefined) spaces.ipv6?.reserve(address6)
    }
    const reserveOwn = (attachments: readonly NetworkAttachment[]): void => {
      for (const attachment of attachments) if (attachment.networkId === networkId) reserve(addressesOf(attachment))
    }
    for (const service of this.view.servicesOnNetwork(networkId))
      for (const vip of service.endpoint?.virtualIps ?? []) if (vip.networkId === networkId) reserve(vip)
    for (const node of this.view.nodesOnNetwork(networkId)) reserveOwn(node.attachments)
    for (const task of this.view.tasksOnNetwork(networkId)) reserveOwn(task.networks)
    this.#spaces.set(networkId, spaces)
    return spaces
  }
}

export function addressesOf({ addresses, address6 }: NetworkAttachment): Partial<Addresses> {
  const [address] = addresses
  return { ...(address === undefined ? {} : { address }), ...(address6 === undefined ? {} : { address6 }) }
}

export function attachmentOf(
  { address, address6 }: Addresses,
  rest: Omit<NetworkAttachment, 'addresses' | 'address6'>,
): NetworkAttachment {
  return { ...rest, addresses: address === '' ? [] : [address], ...(address6 === undefined ? {} : { address6 }) }
}
