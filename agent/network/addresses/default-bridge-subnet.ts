import { ShoalError } from '../../../src/base/errors.ts'
import {
  familyOf,
  formatIp,
  formatIpSubnet,
  parseIp,
  parseIpSubnet,
  subnetHas,
  subnetsOverlap,
  withoutMask,
} from '../../../src/base/ip-address.ts'
import type { DefaultBridgeLink } from '../bridge/default-bridge-link.ts'
import type { HostSubnets } from '../../../src/base/address-pool.ts'
import { pickSubnet, type AddressPoolOption } from './ipam.ts'
import type { SubnetSettings } from './network-pools.ts'
import type { BridgeSettings } from '../network-records.ts'

/** Settings of the default bridge for one address family; unset ones are empty. */
export interface WantedSubnet {
  readonly address: string
  readonly fixed: string
  readonly gateway: string
}

/** Subnets that are already in use on the host. */
export interface SubnetSurroundings {
  /** The default bridge at the last start. */
  readonly known: BridgeSettings | undefined
  readonly addresses: readonly { readonly link: string; readonly cidr: string }[]
  readonly pools: readonly AddressPoolOption[]
  /** The previous subnet need not be in the pools. */
  readonly outlivesPools?: boolean
  /** Subnets of the host's other Docker networks. */
  readonly taken: readonly string[]
  readonly host: HostSubnets
  /** Called with a message for each setting that cannot be applied. */
  readonly warn: (message: string) => void
}

/**
 * IPv4 subnet of the default bridge. It does not change while containers are on the bridge. Otherwise the first of
 * these wins: the configured subnet, that of a bridge another program created, the previous one if it is still free,
 * the next free one of the address pools.
 * @throws `bad-daemon-config` (invalid-argument), `no-free-subnet`
 */
export function defaultBridgeSubnet(
  link: DefaultBridgeLink,
  wanted: WantedSubnet,
  around: SubnetSurroundings,
): SubnetSettings {
  const { known, warn } = around
  if (link.isInUse && known !== undefined) return asItIs(known, wanted, warn)
  return subnetSettings(
    { ...wanted, address: configured(link, wanted, around) ?? present(link, wanted, around) ?? free(wanted, around) },
    warn,
  )
}

/** The first address of a subnet, with its prefix length. */
export function firstAddress(cidr: string): string {
  const { family, base, prefix } = parseIpSubnet(cidr)
  return `${formatIp({ family, value: base + 1n })}/${prefix}`
}

/** The address of the link that best matches the fixed range, chosen as dockerd does. */
export function addressOn(
  link: string,
  fixed: string,
  { addresses }: Pick<SubnetSurroundings, 'addresses'>,
  family: 4 | 6 = 4,
): string | undefined {
  const own = addresses.filter(each => each.link === link && familyOf(each.cidr) === family).map(({ cidr }) => cidr)
  return (
    own.find(cidr => fixed !== '' && isWithin(fixed, cidr)) ??
    own.find(cidr => fixed !== '' && isWithin(cidr, fixed)) ??
    own[0]
  )
}

/** @param address with prefix, of the bridge itself @throws `bad-daemon-config` (invalid-argument) */
export function subnetSettings(
  { address, fixed, gateway }: WantedSubnet,
  warn: (message: string) => void,
): SubnetSettings {
  const subnet = formatIpSubnet(parseIpSubnet(address))
  const ip = parseIp(gateway)
  if (gateway !== '' && (ip === undefined || !subnetHas(parseIpSubnet(subnet), ip)))
    throw new ShoalError(
      'invalid-argument',
      'bad-daemon-config',
      `default gateway ${gateway} is not in the subnet ${subnet} of the default bridge`,
    )
  const isRange = fixed !== '' && isWithin(fixed, subnet)
  if (fixed !== '' && !isRange)
    warn(
      `fixed-cidr ${fixed} is not in the subnet ${subnet} of the default bridge: containers get addresses of the ` +
        'whole subnet',
    )
  return {
    subnet,
    gateway: withoutMask(address),
    auxiliary: gateway === '' ? [] : [gateway],
    ...(isRange && fixed !== subnet ? { range: fixed } : {}),
    ...(gateway === '' ? {} : { routeGateway: gateway }),
  }
}

function asItIs(
  { subnet, gateway, auxiliary, range, routeGateway }: BridgeSettings,
  wanted: WantedSubnet,
  warn: (message: string) => void,
): SubnetSettings {
  if (wanted.address !== '' && wanted.address !== `${gateway}/${subnet.split('/')[1] ?? ''}`)
    warn(
      `the default bridge keeps ${subnet} instead of ${wanted.address}, as containers are on it; stop them and ` +
        'start the daemon again',
    )
  return {
    subnet,
    gateway,
    auxiliary,
    ...(range === undefined ? {} : { range }),
    ...(routeGateway === undefined ? {} : { routeGateway }),
  }
}

/** Checks that no other link has the configured address. */
function configured(
  { name }: DefaultBridgeLink,
  { address }: WantedSubnet,
  { addresses, warn }: SubnetSurroundings,
): string | undefined {
  if (address === '') return undefined
  const holder = addresses.find(({ link, cidr }) => link !== name && withoutMask(cidr) === withoutMask(address))
  if (holder === undefined) return address
  warn(`the default bridge does not get ${address}, which ${holder.link} has; choose another address`)
  return undefined
}

function present(
  { name, isForeign }: DefaultBridgeLink,
  { fixed }: WantedSubnet,
  around: SubnetSurroundings,
): string | undefined {
  if (isForeign) return addressOn(name, fixed, around)
  const { known, taken, host, pools } = around
  if (known?.name !== name) return undefined
  const isKept = around.outlivesPools === true
  const isWanted =
    fixed === '' ? isKept || pools.some(pool => isWithin(known.subnet, pool.base)) : isWithin(fixed, known.subnet)
  // The host's name server may be the bridge's own address.
  const others = [...taken, ...host.near.filter(each => each !== `${known.gateway}/32`)]
  const isFree = others.every(other => !subnetsOverlap(parseIpSubnet(known.subnet), parseIpSubnet(other)))
  return isWanted && isFree ? `${known.gateway}/${known.subnet.split('/')[1] ?? ''}` : undefined
}

function free({ fixed }: WantedSubnet, { pools, taken, host }: SubnetSurroundings): string {
  return firstAddress(
    fixed !== ''
      ? fixed
      : pickSubnet(
          pools.filter(pool => familyOf(pool.base) === 4),
          [...taken, ...host.near],
          host.far,
        ),
  )
}

function isWithin(inner: string, outer: string): boolean {
  const [one, other] = [parseIpSubnet(inner), parseIpSubnet(outer)]
  return one.prefix >= other.prefix && subnetHas(other, { family: one.family, value: one.base })
}
