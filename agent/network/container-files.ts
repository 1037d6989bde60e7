import type { NetworkedContainer } from './container-networks.ts'
import type { EndpointRecord } from './network-records.ts'

/** Contents of /etc/resolv.conf. */
export interface ResolverSettings {
  readonly nameservers: readonly string[]
  readonly search: readonly string[]
  readonly options: readonly string[]
}

const LOCALHOST_LINES = [
  '127.0.0.1\tlocalhost',
  '::1\tlocalhost ip6-localhost ip6-loopback',
  'fe00::\tip6-localnet',
  'ff00::\tip6-mcastprefix',
  'ff02::1\tip6-allnodes',
  'ff02::2\tip6-allrouters',
]

/** Docker's fallback servers. */
const PUBLIC_SERVERS = ['8.8.8.8', '8.8.4.4', '2001:4860:4860::8888', '2001:4860:4860::8844']

/** Contents of a container's /etc/hosts. `linked`: addresses of containers named by --link, with all their names. */
export function hostsFile(
  container: NetworkedContainer,
  options: {
    /** Endpoints whose addresses the container's own name means. */
    readonly endpoints: readonly EndpointRecord[]
    /** Addresses for "host-gateway". */
    readonly hostGateways: readonly string[]
    readonly linked: readonly { readonly address: string; readonly names: readonly string[] }[]
  },
): string {
  const lines = [...LOCALHOST_LINES]
  for (const extra of container.extraHosts) lines.push(...extraHostLines(extra, options.hostGateways))
  for (const { address, names } of options.linked) lines.push(`${address}\t${names.join(' ')}`)
  for (const { address, address6 = '' } of options.endpoints) {
    for (const ip of [address, address6]) if (ip !== '') lines.push(`${ip}\t${ownNames(container)}`)
  }
  return `${lines.join('\n')}\n`
}

/** A line for "name:ip", or for each address of "name:host-gateway". */
export function extraHostLines(extra: string, hostGateways: readonly string[]): readonly string[] {
  const at = extra.search(/[:=]/)
  const ip = extra.slice(at + 1).replace(/^\[(.*)\]$/, '$1')
  if (at <= 0) return []
  return (ip === 'host-gateway' ? hostGateways : [ip]).map(address => `${address}\t${extra.slice(0, at)}`)
}

/**
 * Contents of a container's /etc/resolv.conf. With the embedded resolver, that one is the only name server and forwards
 * to the others. Without any usable name server, Docker's public fallback is used.
 * @param options.hasNames whether the embedded resolver knows names of containers
 */
export function resolvConf(
  container: NetworkedContainer,
  host: ResolverSettings,
  options: {
    readonly isEmbedded: boolean
    readonly hasNames: boolean
    readonly hasIpv6: boolean
    readonly isHost?: boolean
  },
): string {
  const search = container.dnsSearch.length > 0 ? container.dnsSearch.filter(domain => domain !== '.') : host.search
  const words = container.dnsOptions.length > 0 ? container.dnsOptions : host.options
  const servers = container.dns.length > 0 ? container.dns : host.nameservers.filter(ip => !isOnlyForHost(ip))
  const nameservers = options.isEmbedded
    ? ['127.0.0.11']
    : servers.length > 0 || options.isHost === true
      ? servers
      : PUBLIC_SERVERS.filter(ip => options.hasIpv6 || !ip.includes(':'))
  const withDots = options.hasNames && !words.some(word => word.startsWith('ndots:')) ? [...words, 'ndots:0'] : words
  return (
    [
      ...nameservers.map(ip => `nameserver ${ip}`),
      ...(search.length > 0 ? [`search ${search.join(' ')}`] : []),
      ...(withDots.length > 0 ? [`options ${withDots.join(' ')}`] : []),
    ].join('\n') + '\n'
  )
}

/** Whether a container without `--dns` can reach the host's name servers only through the daemon (D-771). */
export function asksByHost(container: NetworkedContainer, host: ResolverSettings, hasIpv6: boolean): boolean {
  if (container.dns.length > 0 || host.nameservers.length === 0) return false
  return host.nameservers.some(isOnlyForHost) || (!hasIpv6 && host.nameservers.every(ip => ip.includes(':')))
}

/** A loopback or link-local address (fe80::1%eth0): only the host can reach it. */
function isOnlyForHost(ip: string): boolean {
  return ip.startsWith('127.') || ip === '::1' || ip.includes('%')
}

export function parseResolvConf(text: string): ResolverSettings {
  const words = text.split('\n').map(line =>
    line
      .replace(/[#;].*$/, '')
      .trim()
      .split(/\s+/),
  )
  const last = (key: string): readonly string[] =>
    words
      .filter(([first]) => first === key)
      .at(-1)
      ?.slice(1) ?? []
  return {
    nameservers: words.flatMap(([first, ip]) => (first === 'nameserver' && ip !== undefined ? [ip] : [])),
    search: last('search'),
    options: words.flatMap(([first, ...rest]) => (first === 'options' ? rest : [])),
  }
}

function ownNames({ hostname, domainname }: NetworkedContainer): string {
  if (domainname !== '') return `${hostname}.${domainname} ${hostname}`
  const [short = hostname] = hostname.split('.')
  return short === hostname ? hostname : `${hostname} ${short}`
}
