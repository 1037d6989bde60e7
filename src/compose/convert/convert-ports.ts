import type { EndpointPortConfig } from '../../api/engine/swarm-json.ts'
import type { PortModel } from '../model-service.ts'

type Ports = readonly PortModel[] | undefined

/** All host addresses, for a port whose container port is also published on specific ones. */
const ALL_ADDRESSES = '0.0.0.0,::'

/** The published ports, sorted. A port bound to several host addresses appears once; see hostIps(). */
export function publishedPorts(ports: Ports): readonly EndpointPortConfig[] {
  return [...new Map((ports ?? []).map(port => [[portKey(port), port.mode].join(' '), port])).values()]
    .map(port => ({
      Name: port.name,
      Protocol: port.protocol,
      TargetPort: port.target,
      PublishedPort: port.published,
      PublishMode: port.mode,
    }))
    .sort((a, b) => (a.PublishedPort ?? 0) - (b.PublishedPort ?? 0))
}

/**
 * The host addresses of published ports, in the format of HostIps: by "80/tcp", or by "8080:80/tcp" where a container
 * port is published several times.
 */
export function hostIps(ports: Ports): Readonly<Record<string, string>> {
  const addresses = new Map<string, { readonly port: PortModel; readonly ips: Set<string> }>()
  for (const port of ports ?? []) {
    const known = addresses.get(portKey(port)) ?? { port, ips: new Set() }
    addresses.set(portKey(port), { port, ips: known.ips.add(hostIp(port)) })
  }
  const result: Record<string, string> = {}
  // A port that the cluster assigns has no number yet, so it is listed by its container port.
  for (const { port, ips } of [...addresses.values()].sort(
    (a, b) => (a.port.published ?? 0) - (b.port.published ?? 0),
  )) {
    const target = `${port.target ?? 0}/${port.protocol ?? 'tcp'}`
    const text = ips.has('') ? ALL_ADDRESSES : [...ips].sort().join(',')
    if (result[target] === undefined) result[target] = text
    else if (result[target] !== text) result[portKey(port)] = text
  }
  return Object.fromEntries(Object.entries(result).filter(([key, text]) => key.includes(':') || text !== ALL_ADDRESSES))
}

/** For ingress ports, 0.0.0.0 means all addresses, because they answer over IPv4 and IPv6. */
function hostIp({ host_ip: ip = '', mode }: PortModel): string {
  return mode !== 'host' && (ip === '0.0.0.0' || ip === '::') ? '' : ip
}

function portKey({ published = 0, target = 0, protocol = 'tcp' }: PortModel): string {
  return `${published}:${target}/${protocol}`
}
