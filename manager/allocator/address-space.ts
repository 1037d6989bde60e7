import { strict as assert } from 'node:assert'
import {
  formatIpv4,
  isInIpv4Block,
  parseIpv4,
  parseIpv4Block,
  withoutMask,
  type Ipv4Block,
} from '../../src/base/ip-address.ts'
import type { Network } from '../../src/api/generated/objects.ts'

/**
 * The IPv4 addresses of one network during one decision. Addresses are given out serially, so that a freed one rests as
 * long as possible; the last offset is stored in Network.state.lastOffset.
 */
export class AddressSpace {
  readonly networkId: string
  readonly #subnet: Ipv4Block
  readonly #range: Ipv4Block
  readonly #used = new Set<number>()
  #lastOffset: number
  /** Cached, because thousands of tasks may wait for an address. */
  #isFull = false

  /** @param network a network for which isAddressed() is true */
  constructor(network: Network, config = network.state?.ipam?.configs[0]) {
    const subnet = parseIpv4Block(config?.subnet ?? '')
    assert(subnet !== undefined, `network ${network.id} has no subnet in force`)
    this.networkId = network.id
    this.#subnet = subnet
    this.#range = parseIpv4Block(config?.range ?? '') ?? subnet
    this.#lastOffset = network.state?.lastOffset ?? 0
    this.#used.add(subnet.first).add(subnet.first + subnet.size - 1)
    this.reserve(config?.gateway ?? '')
    for (const address of Object.values(config?.reserved ?? {})) this.reserve(address)
  }

  /** Offset of the last address given out, where the next decision continues. */
  get lastOffset(): number {
    return this.#lastOffset
  }

  /** Marks "address" or "address/mask" as used. */
  reserve(cidr: string): void {
    const address = parseIpv4(withoutMask(cidr))
    if (address !== undefined && isInIpv4Block(this.#subnet, address)) this.#used.add(address)
  }

  get isFull(): boolean {
    return this.#nextFree() === undefined
  }

  /** The next free address as CIDR, or undefined when the network is full. */
  take(): string | undefined {
    const address = this.#nextFree()
    if (address === undefined) return undefined
    this.#used.add(address)
    this.#lastOffset = address - this.#subnet.first
    return `${formatIpv4(address)}/${this.#subnet.prefixLength}`
  }

  #nextFree(): number | undefined {
    if (this.#isFull) return undefined
    const { first, size } = this.#range
    const last = this.#subnet.first + this.#lastOffset
    const start = isInIpv4Block(this.#range, last) ? last - first + 1 : 0
    for (let step = 0; step < size; step++) {
      const address = first + ((start + step) % size)
      if (!this.#used.has(address)) return address
    }
    this.#isFull = true
    return undefined
  }

  /** This address as CIDR, or undefined when it is in use or outside the subnet. */
  takeWanted(text: string): string | undefined {
    const address = parseIpv4(withoutMask(text))
    if (address === undefined || !isInIpv4Block(this.#subnet, address) || this.#used.has(address)) return undefined
    this.#used.add(address)
    return `${formatIpv4(address)}/${this.#subnet.prefixLength}`
  }

  /** Returns an address of an allocation that could not be completed. */
  release(cidr: string): void {
    const address = parseIpv4(withoutMask(cidr))
    if (address === undefined) return
    this.#used.delete(address)
    this.#isFull = false
  }
}

/** The addresses of a network with added subnets. The newest is used first, since the others were nearly full. */
export class JoinedSpace {
  readonly #spaces: readonly AddressSpace[]
  lastOffset: number

  constructor(network: Network) {
    this.#spaces = (network.state?.ipam?.configs ?? []).map(config => new AddressSpace(network, config))
    this.lastOffset = network.state?.lastOffset ?? 0
  }

  get isFull(): boolean {
    return this.#spaces.every(({ isFull }) => isFull)
  }

  take(): string | undefined {
    const space = this.#spaces.findLast(({ isFull }) => !isFull)
    const address = space?.take()
    this.lastOffset = space?.lastOffset ?? this.lastOffset
    return address
  }

  takeWanted(text: string): string | undefined {
    return this.#spaces.flatMap(space => space.takeWanted(text) ?? [])[0]
  }

  reserve(cidr: string): void {
    for (const space of this.#spaces) space.reserve(cidr)
  }

  release(cidr: string): void {
    for (const space of this.#spaces) space.release(cidr)
  }
}
