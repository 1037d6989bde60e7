import type { LinkOperation } from '../../kernel/links.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { EndpointRecord } from '../network-records.ts'

const SYSCTLS_OPTION = 'com.docker.network.endpoint.sysctls'

/** Configures the addresses and sysctls of an endpoint's interface in the container's namespace and brings it up. */
export function bringEndpointUp(kernel: NetworkKernel, netns: string, endpoint: EndpointRecord): void {
  const { link, address6 = '', linkLocals = [] } = endpoint
  const hasIpv6 = address6 !== '' || linkLocals.some(ip => ip.includes(':'))
  // IPv6 is disabled in new namespaces. The first IPv6 address enables it on its interface.
  if (hasIpv6) kernel.netns.writeSysctl(netns, `ipv6/conf/${link}/disable_ipv6`, '0')
  kernel.links.apply(netns, endpointOperations(endpoint))
  for (const [key, value] of endpointSysctls(endpoint)) kernel.netns.writeSysctl(netns, key, value)
}

export function endpointOperations(endpoint: EndpointRecord): readonly LinkOperation[] {
  const { link, address, prefix, address6 = '', prefix6 = 0, linkLocals = [] } = endpoint
  // A sandbox routes through an uplink only for that uplink's container.
  const unrouted = endpoint.uplinkOf === undefined ? {} : { isUnrouted: true }
  const add = (cidr: string): LinkOperation => ({ kind: 'add-address', link, cidr, ...unrouted })
  return [
    ...(address === '' ? [] : [add(`${address}/${prefix}`)]),
    ...(address6 === '' ? [] : [add(`${address6}/${prefix6}`)]),
    ...linkLocals.map(ip => add(`${ip}/${ip.includes(':') ? 64 : 16}`)),
    { kind: 'set-link', name: link, up: true },
  ]
}

/** "net.ipv4.conf.IFNAME.log_martians=1,…": the keys below /proc/sys/net, with the interface's name. */
function endpointSysctls({ driverOpts, link }: EndpointRecord): readonly (readonly [key: string, value: string])[] {
  return (driverOpts[SYSCTLS_OPTION] ?? '')
    .split(',')
    .filter(each => each !== '')
    .map(each => {
      const at = each.indexOf('=')
      return [
        each
          .slice(0, at)
          .replace(/^net\./, '')
          .split('.')
          .map(part => (part === 'IFNAME' ? link : part))
          .join('/'),
        each.slice(at + 1),
      ] as const
    })
}
