import type { Network } from '../../src/api/generated/objects.ts'
import type { IpamConfig } from '../../src/api/generated/specs.ts'
import {
  formatIp,
  parseIp,
  parseIpSubnet,
  subnetHas,
  withoutMask,
  type Ip,
  type IpSubnet,
} from '../../src/base/ip-address.ts'
import { AddressSpace } from './address-space.ts'

const NUMBER_BITS = 32n

/**
 * The IPv6 addresses of one network, as an AddressSpace of their last four bytes. MAC addresses are derived from these
 * bytes, so no two interfaces may share them.
 */
export class Ipv6Space {
  readonly #subnet: IpSubnet
  /** The first 12 bytes of the range, shared by all new addresses. */
  readonly #head: bigint
  readonly #numbers: AddressSpace

  /** @param network a network with an allocated IPv6 subnet */
  constructor(network: Network & { readonly state: { readonly ipv6: IpamConfig } }) {
    const { state } = network
    const { subnet, range, gateway, reserved } = state.ipv6
    this.#subnet = parseIpSubnet(subnet)
    this.#head = parseIpSubnet(range === '' ? subnet : range).base >> NUMBER_BITS
    const config = {
      subnet: numberBlock(subnet),
      range: range === '' ? '' : numberBlock(range),
      gateway: numberOf(gateway),
      reserved: Object.fromEntries(Object.entries(reserved).map(([name, address]) => [name, numberOf(address)])),
    }
    this.#numbers = new AddressSpace({
      ...network,
      state: { ...state, ipam: { configs: [config] }, lastOffset: state.lastOffset6 ?? 0 },
    })
  }

  get lastOffset(): number {
    return this.#numbers.lastOffset
  }
  get isFull(): boolean {
    return this.#numbers.isFull
  }
  reserve(cidr: string): void {
    this.#numbers.reserve(numberOf(cidr))
  }
  release(cidr: string): void {
    this.#numbers.release(numberOf(cidr))
  }

  /** The next free address as CIDR, or undefined when the network is full. */
  take(): string | undefined {
    const number = parseIp(withoutMask(this.#numbers.take() ?? ''))
    return number === undefined
      ? undefined
      : this.#cidr({ family: 6, value: (this.#head << NUMBER_BITS) | number.value })
  }

  /** This address as CIDR, or undefined when it is in use or outside the subnet. */
  takeWanted(text: string): string | undefined {
    const ip = parseIp(withoutMask(text))
    if (ip === undefined || !subnetHas(this.#subnet, ip)) return undefined
    return this.#numbers.takeWanted(numberOf(text)) === undefined ? undefined : this.#cidr(ip)
  }

  #cidr(ip: Ip): string {
    return `${formatIp(ip)}/${this.#subnet.prefix}`
  }
}

/** The last four bytes, written as an IPv4 address. */
function numberOf(cidr: string): string {
  const ip = parseIp(withoutMask(cidr))
  return ip === undefined ? '' : formatIp({ family: 4, value: BigInt.asUintN(Number(NUMBER_BITS), ip.value) })
}

function numberBlock(cidr: string): string {
  const { base, prefix } = parseIpSubnet(cidr)
  return `${numberOf(formatIp({ family: 6, value: base }))}/${Math.max(0, prefix - 96)}`
}
