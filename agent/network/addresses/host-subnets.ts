import type { HostSubnets } from '../../../src/base/address-pool.ts'
import { familyOf, parseIp } from '../../../src/base/ip-address.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'

/** Wider routes than the largest private range act as default routes: they do not show which subnets are in use. */
const PREFIX_MIN = { 4: 8, 6: 16 }

/** @param options.isOurs whether a link is a bridge of the engine: its subnet is counted among the networks' */
export function hostSubnets(
  kernel: NetworkKernel,
  options: { readonly nameservers: readonly string[]; readonly isOurs: (link: string) => boolean },
): HostSubnets {
  const addresses = kernel.links
    .addresses(undefined)
    .filter(({ link }) => !options.isOurs(link))
    .map(({ cidr }) => cidr)
  const routes = kernel.links
    .routes(undefined)
    .filter(({ link, to }) => !options.isOurs(link) && Number(to.split('/')[1]) >= PREFIX_MIN[familyOf(to)])
  const servers = options.nameservers
    .filter(ip => parseIp(ip) !== undefined)
    .map(ip => `${ip}/${familyOf(ip) === 4 ? 32 : 128}`)
  return {
    near: [...addresses, ...routes.filter(route => !route.isByGateway).map(route => route.to), ...servers],
    far: routes.filter(route => route.isByGateway).map(route => route.to),
  }
}
