import type { LocalNetworksOptions } from '../../../agent/network/create-local-networks.ts'
import { DEFAULT_ADDRESS_POOLS } from '../../../agent/network/addresses/ipam.ts'
import { familyOf, parseIp } from '../../base/ip-address.ts'
import type { DaemonConfig } from './daemon-config.ts'
import { badConfig } from './settings/setting-types.ts'

type NetworkOptions = Omit<
  LocalNetworksOptions,
  'kernel' | 'execRoot' | 'dataRoot' | 'clock' | 'random' | 'logger' | 'containers' | 'onEvent' | 'overlayAttachments'
>

/** Options for networks from the configuration. @throws ShoalError `bad-daemon-config` */
export function networkOptions(config: DaemonConfig): NetworkOptions {
  const {
    bridge,
    bip,
    bip6,
    fixedCidr,
    fixedCidrV6,
    defaultGateway,
    defaultGatewayV6,
    ipv6,
    ip,
    icc,
    ipMasq,
    mtu,
    dns,
    dnsSearch,
    dnsOptions,
  } = config
  if (bip !== '' && bridge !== '')
    throw badConfig('you specified --bridge and --bip, mutually exclusive options; please specify only one')
  if (parseIp(ip) === undefined) throw badConfig(`invalid IP address: ${ip}`)
  const given = <T>(list: readonly T[]): readonly T[] | undefined => (list.length === 0 ? undefined : list)
  return {
    defaultBridge: {
      bridge,
      bip,
      bip6,
      fixedCidr,
      fixedCidrV6,
      defaultGateway,
      defaultGatewayV6,
      ipv6,
      ip,
      icc,
      ipMasq,
      mtu,
      // Not by default: whoever sets pools after the installation expects the bridge to move, as with dockerd.
      outlivesPools: config.givenLiveRestore === true,
    },
    networkOptions: config.defaultNetworkOptions,
    hostGateways: hostGatewaysOf(config),
    ...optional('dnsUpstreams', given(dns)),
    ...optional('dnsSearch', given(dnsSearch)),
    ...optional('dnsOptions', given(dnsOptions)),
    ...optional('addressPools', poolsOf(config.defaultAddressPools)),
    hasRules: { ipv4: config.iptables, ipv6: config.ip6tables },
    forwards: config.ipForward,
    closesForwarding: !config.ipForwardNoDrop,
    hasProxy: config.userlandProxy,
  }
}

function optional<K extends string, T>(key: K, value: T | undefined): { readonly [key in K]?: T } {
  return (value === undefined ? {} : { [key]: value }) as { readonly [key in K]?: T }
}

/** Pools of one address family do not replace the defaults of the other. */
function poolsOf(texts: readonly string[]): LocalNetworksOptions['addressPools'] | undefined {
  const pools = texts.map(text => {
    const [base = '', size = ''] = text.split(',').map(part => part.slice(part.indexOf('=') + 1))
    return { base, size: Number(size) }
  })
  if (pools.length === 0) return undefined
  return pools.some(pool => familyOf(pool.base) === 4) ? pools : [...DEFAULT_ADDRESS_POOLS, ...pools]
}

/** Addresses for "host-gateway"; none: those of the default bridge. */
export function hostGatewaysOf(config: Pick<DaemonConfig, 'hostGatewayIp' | 'hostGatewayIps'>): readonly string[] {
  return config.hostGatewayIps.length > 0 ? config.hostGatewayIps : [config.hostGatewayIp].filter(ip => ip !== '')
}
