import type { NetworkCreateRequest } from '../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { familyOf, parseIp, type Ip } from '../../../src/base/ip-address.ts'
import { DriverOptions } from '../driver-option.ts'
import type { HostSubnets } from '../../../src/base/address-pool.ts'
import type { AddressPoolOption } from '../addresses/ipam.ts'
import type { BridgeSettings, GatewayMode } from '../network-records.ts'
import { requestedSubnets } from '../addresses/subnet-request.ts'

export interface AddressDefaults {
  readonly pools: readonly AddressPoolOption[]
  readonly mtu: number
}

const MODES = ['nat', 'routed', 'isolated', 'nat-unprotected'] as const

/**
 * Settings of a new bridge from its create request. Pure.
 * @param surroundings.host subnets of the host, which automatically chosen ones avoid
 * @throws `subnet-overlaps` (permission-denied, as Docker), `invalid-subnet`, `no-free-subnet`, `invalid-network`
 */
export function bridgeSettings(
  request: NetworkCreateRequest,
  id: string,
  surroundings: {
    readonly defaults: AddressDefaults
    readonly networks: readonly BridgeSettings[]
    readonly taken: readonly string[]
    readonly host: HostSubnets
  },
): BridgeSettings {
  const options = new DriverOptions(request.Options ?? {})
  const name =
    options.text('com.docker.network.bridge.name') === ''
      ? `br-${id.slice(0, 12)}`
      : options.text('com.docker.network.bridge.name')
  checkBridgeName(name, surroundings.networks)
  checkOnePerFamily(request)
  const isInternal = request.Internal ?? false
  const [mode4, mode6] = [modeOf(options, 4, isInternal), modeOf(options, 6, isInternal)]
  const settings = {
    name,
    icc: options.flag('com.docker.network.bridge.enable_icc', true),
    masquerade: options.flag('com.docker.network.bridge.enable_ip_masquerade', true),
    mtu: mtuOf(options, surroundings.defaults.mtu),
    hostIp: hostIpOf(options.text('com.docker.network.bridge.host_binding_ipv4')),
    internal: isInternal,
    gatewayMode: mode4,
    gatewayMode6: mode6,
    hasNoAddress: options.flag('com.docker.network.bridge.inhibit_ipv4', false),
    linkPrefix: linkPrefixOf(options.text('com.docker.network.container_iface_prefix')),
    trusted: trustedLinks(options.text('com.docker.network.bridge.trusted_host_interfaces')),
  }
  const subnets = requestedSubnets(request, {
    pools: surroundings.defaults.pools,
    networks: surroundings.taken,
    host: surroundings.host,
  })
  const ipv4 = subnets.find(({ subnet }) => familyOf(subnet) === 4)
  const ipv6 = subnets.find(({ subnet }) => familyOf(subnet) === 6)
  return {
    ...settings,
    ...(ipv4 ?? { subnet: '', gateway: '', auxiliary: [] }),
    ...(ipv6 === undefined ? {} : { ipv6 }),
  }
}

function checkOnePerFamily(request: NetworkCreateRequest): void {
  const families = (request.IPAM?.Config ?? []).map(config => familyOf(config.Subnet ?? ''))
  if (new Set(families).size !== families.length)
    throw new ShoalError('permission-denied', 'invalid-subnet', "bridge driver doesn't support multiple subnets")
}

function modeOf(options: DriverOptions, family: 4 | 6, isInternal: boolean): GatewayMode {
  const mode = options.choice(`com.docker.network.bridge.gateway_mode_ipv${family}`, MODES, 'nat')
  if (mode === 'isolated' && !isInternal)
    throw new ShoalError(
      'invalid-argument',
      'invalid-network',
      "gateway mode 'isolated' can only be used for an internal network",
    )
  return mode
}

function mtuOf(options: DriverOptions, fallback: number): number {
  const mtu = options.integer('com.docker.network.driver.mtu', fallback)
  if (mtu < 0) throw new ShoalError('invalid-argument', 'invalid-network', `invalid MTU number: ${mtu}`)
  return mtu === 0 ? fallback : mtu
}

function hostIpOf(text: string): string {
  const ip: Ip | undefined = text === '' ? { family: 4, value: 0n } : parseIp(text)
  if (ip?.family !== 4)
    throw new ShoalError(
      'invalid-argument',
      'invalid-network',
      `failed to parse com.docker.network.bridge.host_binding_ipv4 value: ${text} (nil ip)`,
    )
  return text === '' ? '0.0.0.0' : text
}

/** IFNAMSIZ is 16, including the terminating zero. */
function checkBridgeName(name: string, networks: readonly BridgeSettings[]): void {
  if (name.length > 15)
    throw new ShoalError(
      'invalid-argument',
      'invalid-network',
      'failed to check bridge interface existence: numerical result out of range',
    )
  checkLinkName('bridge', name)
  if (networks.some(network => network.name === name))
    throw new ShoalError('permission-denied', 'bridge-in-use', `bridge name ${name} is used by another network`)
}

function linkPrefixOf(text: string): string {
  if (text === '') return 'eth'
  checkLinkName('interface', text)
  return text
}

function trustedLinks(text: string): readonly string[] {
  const links = text.split(':').filter(link => link !== '')
  for (const link of links) checkLinkName('interface', link)
  return links
}

/** Interface names are quoted in nftables rules, where a quote would end them and an asterisk is a wildcard. */
function checkLinkName(what: string, name: string): void {
  if (/^[^\s/":*\\]{1,15}$/.test(name)) return
  throw new ShoalError(
    'invalid-argument',
    'invalid-network',
    `invalid ${what} name "${name}": at most 15 characters, no spaces, slashes, quotes, colons or asterisks`,
  )
}
