import { networksOf } from '../../src/api/swarm/defaults.ts'
import type { Service, VirtualIp } from '../../src/api/generated/objects.ts'
import { listOption, VIRTUAL_IPS } from '../../src/api/swarm/host/endpoint-options.ts'
import { parseIp, withoutMask } from '../../src/base/ip-address.ts'

/** Virtual IPs that the service asks for on a network, at most one of each family. */
export function wantedIps(service: Service, networkId: string): readonly string[] {
  const network = networksOf(service.spec).find(({ target }) => target === networkId)
  return listOption(network?.driverOptions ?? {}, VIRTUAL_IPS)
}

export function hasWantedIps(service: Service, { networkId, address, address6 = '' }: VirtualIp): boolean {
  const held = [address, address6].map(each => parseIp(withoutMask(each))?.value)
  return wantedIps(service, networkId).every(wanted => held.includes(parseIp(wanted)?.value))
}
