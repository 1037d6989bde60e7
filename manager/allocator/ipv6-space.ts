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

const SUFFIX_BITS = 32n

/**
 * The IPv6 addresses of one network, as an AddressSpace of their last four bytes. MAC addresses are derived from these
 * bytes, so no two interfaces may share them.
 */
export class Ipv6Space {
  readonly #subnet: IpSubnet
  /** The first 12 bytes of the range, shared by all new addresses. */
  readonly #head: bigint
  readonly #suffixes: AddressSpace

  /** @param network a network with an allocated IPv6 subnet */
  constructor(network: Network & { readonly state: { readonly ipv6: IpamConfig } }) {
    const { state } = network
    const { subnet, range, gateway, reserved } = state.ipv6
    this.#subnet = parseIpSubnet(subnet)
    this.#head = parseIpSubnet(range === '' ? subnet : range).base >> SUFFIX_BITS
    const config = {
      subnet: suffixBlock(subnet),
      range: range === '' ? '' : suffixBlock(range),
      gateway: suffixAsIpv4(gateway),
      reserved: Object.fromEntries(Object.entries(reserved).map(([name, address]) => [name, suffixAsIpv4(address)])),
    }
    this.#suffixes = new AddressSpace({
      ...network,
      state: { ...state, ipam: { configs: [config] }, lastOffset: state.lastOffset6 ?? 0 },
    })
  }

  get lastOffset(): number {
    return this.#suffixes.lastOffset
  }
  get isFull(): boolean {
    return this.#suffixes.isFull
  }
  reserve(cidr: string): void {
    this.#suffixes.reserve(suffixAsIpv4(cidr))
  }
  release(cidr: string): void {
    this.#suffixes.release(suffixAsIpv4(cidr))
  }

  /** The next free address as CIDR, or undefined when the network is full. */
  take(): string | undefined {
    const number = parseIp(withoutMask(this.#suffixes.take() ?? ''))
    return number === undefined
      ? undefined
      : this.#cidr({ family: 6, value: (this.#head << SUFFIX_BITS) | number.value })
  }

  /** This address as CIDR, or undefined when it is in use or outside the subnet. */
  takeWanted(text: string): string | undefined {
    const ip = parseIp(withoutMask(text))
    if (ip === undefined || !subnetHas(this.#subnet, ip)) return undefined
    return this.#suffixes.takeWanted(suffixAsIpv4(text)) === undefined ? undefined : this.#cidr(ip)
  }

  #cidr(ip: Ip): string {
    return `${formatIp(ip)}/${this.#subnet.prefix}`
  }
}

/** The last four bytes, written as an IPv4 address. */
function suffixAsIpv4(cidr: string): string {
  const ip = parseIp(withoutMask(cidr))
  return ip === undefined ? '' : formatIp({ family: 4, value: BigInt.asUintN(Number(SUFFIX_BITS), ip.value) })
}

function suffixBlock(cidr: string): string {
  const { base, prefix } = parseIpSubnet(cidr)
  return `${suffixAsIpv4(formatIp({ family: 6, value: base }))}/${Math.max(0, prefix - 96)}`
}
