import type { LinkInfo } from '../../kernel/links.ts'
import { defaultBridgeLink } from './default-bridge-link.ts'
import {
  addressOn,
  defaultBridgeSubnet,
  firstAddress,
  subnetSettings,
  type SubnetSurroundings,
} from '../addresses/default-bridge-subnet.ts'
import { DriverOptions } from '../driver-option.ts'
import type { HostSubnets } from '../../../src/base/address-pool.ts'
import type { SubnetSettings } from '../addresses/network-pools.ts'
import type { BridgeSettings } from '../network-records.ts'

/** Settings of the default bridge, named as in dockerd's configuration. Empty strings: not set. */
export interface DefaultBridgeOptions {
  /** Interface name. docker0 is created if it is missing; any other must exist. */
  readonly bridge: string
  /** Address with prefix, e.g. 172.17.0.1/16. */
  readonly bip: string
  readonly bip6: string
  readonly fixedCidr: string
  readonly fixedCidrV6: string
  readonly defaultGateway: string
  readonly defaultGatewayV6: string
  readonly ipv6: boolean
  readonly ip: string
  readonly icc: boolean
  readonly ipMasq: boolean
  readonly mtu: number
  /** Until the next boot, the bridge keeps its subnet when the address pools change, as with dockerd's live-restore. */
  readonly outlivesPools: boolean
  /** The `default-network-opts` of the bridge driver. */
  readonly options: Readonly<Record<string, string>>
}

/** Defaults of dockerd. */
export const DEFAULT_BRIDGE: DefaultBridgeOptions = {
  bridge: '',
  bip: '',
  bip6: '',
  fixedCidr: '',
  fixedCidrV6: '',
  defaultGateway: '',
  defaultGatewayV6: '',
  ipv6: false,
  ip: '0.0.0.0',
  icc: true,
  ipMasq: true,
  mtu: 1500,
  outlivesPools: false,
  options: {},
}

export interface DefaultBridgeSurroundings extends Omit<SubnetSurroundings, 'host'> {
  readonly links: readonly LinkInfo[]
  /** Subnets of the host, without those of the bridge itself. */
  readonly host: (bridge: string) => HostSubnets
  /** Unique local prefix (RFC 4193) for IPv6 subnets that are not configured. */
  readonly ula: string
}

/** Pure. @throws `bad-daemon-config` (invalid-argument), `no-free-subnet` */
export function defaultBridgeSettings(
  options: DefaultBridgeOptions,
  around: DefaultBridgeSurroundings,
): BridgeSettings {
  const own = new DriverOptions(options.options)
  const link = defaultBridgeLink(options.bridge, around)
  const wanted = { address: options.bip, fixed: options.fixedCidr, gateway: options.defaultGateway }
  return {
    name: link.name,
    ...defaultBridgeSubnet(link, wanted, {
      ...around,
      host: around.host(link.name),
      outlivesPools: options.outlivesPools,
    }),
    ...(options.ipv6 ? { ipv6: ipv6Of(options, link.name, around) } : {}),
    icc: options.icc && own.flag('com.docker.network.bridge.enable_icc', true),
    masquerade: options.ipMasq,
    mtu: options.mtu === 0 ? 1500 : options.mtu,
    hostIp: options.ip,
    internal: false,
    gatewayMode: 'nat',
    gatewayMode6: 'nat',
    hasNoAddress: false,
    linkPrefix: 'eth',
    trusted: [],
    isForeign: link.isForeign,
  }
}

/** IPv6 subnet: from fixed-cidr-v6 or the bridge's address; without either, one from the host's unique local prefix. */
function ipv6Of(options: DefaultBridgeOptions, link: string, around: DefaultBridgeSurroundings): SubnetSettings {
  const { bip6, fixedCidrV6: fixed, defaultGatewayV6: gateway } = options
  const found = options.bridge === '' ? undefined : addressOn(link, fixed, around, 6)
  const whole = fixed === '' ? `${around.ula.replace(/\/.*/, '')}/64` : fixed
  return subnetSettings({ address: bip6 === '' ? (found ?? firstAddress(whole)) : bip6, fixed, gateway }, around.warn)
}
