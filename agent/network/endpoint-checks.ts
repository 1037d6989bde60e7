import type { EndpointSettings } from '../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { familyOf, parseIp } from '../../src/base/ip-address.ts'
import type { NetworkRecord } from './network-records.ts'
import { isPredefined } from './network-request.ts'

/**
 * Checks the endpoint settings of a container against a local network, by Docker's rules.
 * @throws `invalid-endpoint` (invalid-argument)
 */
export function checkEndpoint(record: NetworkRecord, settings: EndpointSettings): void {
  const { IPv4Address = '', IPv6Address = '', LinkLocalIPs } = settings.IPAMConfig ?? {}
  if (record.configOnly === true) throw invalid('cannot create endpoint on configuration-only network')
  if (IPv4Address !== '' && parseIp(IPv4Address)?.family !== 4) throw invalid(`invalid IPv4 address: ${IPv4Address}`)
  if (IPv6Address !== '' && parseIp(IPv6Address)?.family !== 6) throw invalid(`invalid IPv6 address: ${IPv6Address}`)
  for (const ip of LinkLocalIPs ?? [])
    if (parseIp(ip) === undefined) throw invalid(`invalid link-local IP address: ${ip}`)
  if (!/^([0-9a-fA-F]{2}([:-][0-9a-fA-F]{2}){5})?$/.test(settings.MacAddress ?? ''))
    throw invalid(`invalid MAC address: ${settings.MacAddress ?? ''}`)
  if (isPredefined(record.name)) {
    refuseAddresses(settings)
    if ((settings.Aliases ?? []).length > 0)
      throw invalid('network-scoped alias is supported only for containers in user defined networks')
    return
  }
  for (const ip of [IPv4Address, IPv6Address]) {
    if (ip !== '' && !hasOwnSubnet(record, familyOf(ip)))
      throw invalid(
        'user specified IP address is supported only when connecting to networks with user configured subnets',
      )
  }
}

/** For the networks that no user has defined. */
export function refuseAddresses({ IPAMConfig }: EndpointSettings): void {
  if ((IPAMConfig?.IPv4Address ?? '') !== '' || (IPAMConfig?.IPv6Address ?? '') !== '')
    throw invalid('user specified IP address is supported on user defined networks only')
}

/** Static addresses need a subnet from the user: an automatic one may differ when the network is created again. */
function hasOwnSubnet(record: NetworkRecord, family: 4 | 6): boolean {
  return record.hasOwnSubnets === undefined || record.hasOwnSubnets.includes(family)
}

function invalid(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'invalid-endpoint', message)
}
