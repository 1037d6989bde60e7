import { ShoalError } from './errors.ts'

/** An IPv4 or IPv6 address as a number. */
export interface Ip {
  readonly family: 4 | 6
  readonly value: bigint
}

/** `base` has its host bits cleared. */
export interface IpSubnet {
  readonly family: 4 | 6
  readonly base: bigint
  readonly prefix: number
}

/** A CIDR block of IPv4 addresses as numbers in 0..2^32-1. `first` is the network address. */
export interface Ipv4Block {
  readonly first: number
  readonly size: number
  readonly prefixLength: number
}

const IPV4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/

export function parseIp(text: string): Ip | undefined {
  const ipv4 = parseIpv4(text)
  if (ipv4 !== undefined) return { family: 4, value: BigInt(ipv4) }
  if (!/^[0-9a-fA-F:]*:[0-9a-fA-F:.]*$/.test(text) || !URL.canParse(`http://[${text}]`)) return undefined
  return { family: 6, value: groupsOf(text).reduce((sum, group) => sum * 65536n + BigInt(group), 0n) }
}

/** IPv6 in its canonical form (RFC 5952). */
export function formatIp({ family, value }: Ip): string {
  if (family === 4) return formatIpv4(Number(value))
  return canonical(
    Array.from({ length: 8 }, (_, at) => ((value >> BigInt(112 - 16 * at)) & 0xffffn).toString(16)).join(':'),
  )
}

/**
 * Network byte order: 4 or 16 bytes.
 * @throws ShoalError `invalid-address` (invalid-argument)
 */
export function ipBytes(text: string): Buffer {
  // Fast path: network tables have thousands of IPv4 addresses.
  if (IPV4.test(text)) return ipv4Bytes(text)
  const ip = parseIp(text)
  if (ip === undefined) throw new ShoalError('invalid-argument', 'invalid-address', `invalid IP address: ${text}`)
  return Buffer.from(ip.value.toString(16).padStart(32, '0'), 'hex')
}

/** Formats 4 or 16 bytes in network byte order. */
export function ipOfBytes(bytes: Uint8Array): string {
  if (bytes.length === 4) return bytes.join('.')
  return formatIp({ family: 6, value: BigInt(`0x${Buffer.from(bytes).toString('hex')}`) })
}

/** @throws `invalid-subnet` (invalid-argument) */
export function parseIpSubnet(cidr: string): IpSubnet {
  const [text = '', prefixText = ''] = cidr.split('/')
  const ip = parseIp(text)
  const prefix = Number(prefixText)
  if (ip === undefined || !/^\d{1,3}$/.test(prefixText) || prefix > bitsOf(ip.family))
    throw new ShoalError('invalid-argument', 'invalid-subnet', `invalid CIDR address: ${cidr}`)
  return subnetOf(ip, prefix)
}
/** The subnet of this prefix length that has the address. */
export function subnetOf(ip: Ip, prefix: number): IpSubnet {
  return { family: ip.family, base: cleared(ip, prefix), prefix }
}

export function formatIpSubnet({ family, base, prefix }: IpSubnet): string {
  return `${formatIp({ family, value: base })}/${prefix}`
}
export function subnetSize({ family, prefix }: IpSubnet): bigint {
  return 1n << BigInt(bitsOf(family) - prefix)
}
export function subnetHas(subnet: IpSubnet, ip: Ip): boolean {
  return subnet.family === ip.family && cleared(ip, subnet.prefix) === subnet.base
}
export function subnetsOverlap(one: IpSubnet, other: IpSubnet): boolean {
  return (
    subnetHas(one, { family: other.family, value: other.base }) ||
    subnetHas(other, { family: one.family, value: one.base })
  )
}

export function bitsOf(family: 4 | 6): number {
  return family === 4 ? 32 : 128
}
export function familyOf(text: string): 4 | 6 {
  return text.includes(':') ? 6 : 4
}

/** @returns undefined when `text` is no dotted quad */
export function parseIpv4(text: string): number | undefined {
  return IPV4.test(text) ? ipv4Bytes(text).readUInt32BE() : undefined
}
export function formatIpv4(address: number): string {
  return [24, 16, 8, 0].map(shift => (address >>> shift) & 0xff).join('.')
}

/** "10.0.1.0/24", or any address inside it with the mask. @returns undefined when `text` is no CIDR */
export function parseIpv4Block(text: string): Ipv4Block | undefined {
  const [address = '', length = '', ...rest] = text.split('/')
  const value = parseIpv4(address)
  if (value === undefined || rest.length > 0 || !/^\d{1,2}$/.test(length) || Number(length) > 32) return undefined
  const size = 2 ** (32 - Number(length))
  return { first: value - (value % size), size, prefixLength: Number(length) }
}
export function formatIpv4Block(block: Ipv4Block): string {
  return `${formatIpv4(block.first)}/${block.prefixLength}`
}
export function isInIpv4Block(block: Ipv4Block, address: number): boolean {
  return address >= block.first && address < block.first + block.size
}
export function doIpv4BlocksOverlap(a: Ipv4Block, b: Ipv4Block): boolean {
  return a.first < b.first + b.size && b.first < a.first + a.size
}

/** The address part of "address/mask"; the text itself when there is no mask. */
export function withoutMask(cidr: string): string {
  const at = cidr.indexOf('/')
  return at < 0 ? cidr : cidr.slice(0, at)
}

function ipv4Bytes(text: string): Buffer {
  return Buffer.from(text.split('.').map(Number))
}

function cleared({ family, value }: Ip, prefix: number): bigint {
  const hostBits = BigInt(bitsOf(family) - prefix)
  return (value >> hostBits) << hostBits
}

function groupsOf(text: string): readonly number[] {
  const [head = '', tail] = canonical(text).split('::')
  const numbers = (part: string): number[] =>
    part
      .split(':')
      .filter(group => group !== '')
      .map(group => Number.parseInt(group, 16))
  if (tail === undefined) return numbers(head)
  const [first, last] = [numbers(head), numbers(tail)]
  return [...first, ...Array.from({ length: 8 - first.length - last.length }, () => 0), ...last]
}

/** URL parsing gives the canonical form of IPv6, with an embedded IPv4 address in hexadecimal. */
function canonical(text: string): string {
  return new URL(`http://[${text}]`).hostname.slice(1, -1)
}
