import type { PortBinding, PortMap } from '../../api/engine/engine-json.ts'
import { parseIp } from '../../base/ip-address.ts'
import { splitPair } from '../../base/text/parse-values.ts'
import { texts, toggle, type FlagValues } from '../command/flag.ts'
import { badValue } from './values.ts'

export const PORT_FLAGS = {
  expose: texts('Expose a port or a range of ports, such as 80 or 8000-8010/udp'),
  publish: texts('Publish a port: [[IP:]HOST_PORT:]CONTAINER_PORT[/PROTOCOL]', { short: 'p' }),
  'publish-all': toggle('Publish all exposed ports to random ports of this host', { short: 'P' }),
}

interface Ports {
  readonly ExposedPorts: Readonly<Record<string, Readonly<Record<string, unknown>>>>
  readonly PortBindings: PortMap
}
interface Range {
  readonly first: number
  readonly last: number
}

export function portsOf(flags: Pick<FlagValues<typeof PORT_FLAGS>, 'expose' | 'publish'>): Ports {
  const bindings: Record<string, PortBinding[]> = {}
  for (const text of flags.publish)
    for (const { port, binding } of publishedOf(text)) (bindings[port] ??= []).push(binding)
  const exposed = flags.expose.flatMap(exposedOf)
  return {
    ExposedPorts: Object.fromEntries([...Object.keys(bindings), ...exposed].map(port => [port, {}])),
    PortBindings: bindings,
  }
}

function publishedOf(text: string): readonly { readonly port: string; readonly binding: PortBinding }[] {
  const [ports = '', protocol = 'tcp', ...more] = shortForm(text).split('/')
  const parts = ports.split(':')
  const containerRange = rangeOf('publish', text, parts.pop() ?? '')
  const hostText = parts.pop() ?? ''
  const ip = parts.join(':').replace(/^\[(.*)\]$/, '$1')
  if (more.length > 0) throw badValue('publish', text, 'a port has one protocol')
  checkProtocol('publish', text, protocol)
  if (ip !== '' && parseIp(ip) === undefined)
    throw badValue('publish', text, `${ip} is not an IP address; write IPv6 addresses in brackets, as in [::1]:80:80`)
  const host = hostText === '' ? undefined : rangeOf('publish', text, hostText)
  const lastOffset = containerRange.last - containerRange.first
  if (host !== undefined && host.last - host.first !== lastOffset && lastOffset > 0)
    throw badValue('publish', text, 'both ranges must have the same length')
  return Array.from({ length: lastOffset + 1 }, (_, at) => ({
    port: `${containerRange.first + at}/${protocol.toLowerCase()}`,
    binding: { HostIp: ip, HostPort: hostPort(host, at, lastOffset) },
  }))
}

/** For a single container port with a range of host ports, the daemon takes a free one of the range. */
function hostPort(host: Range | undefined, at: number, lastOffset: number): string {
  if (host === undefined) return ''
  return lastOffset === 0 && host.last > host.first ? `${host.first}-${host.last}` : String(host.first + at)
}

/** Converts `published=8080,target=80,protocol=tcp`, the long form of services, to the short form. */
function shortForm(text: string): string {
  if (!text.includes('=')) return text
  const fields = new Map(text.split(',').map(splitPair))
  for (const [key, value] of fields)
    if (value === undefined || !['published', 'target', 'protocol', 'mode'].includes(key))
      throw badValue('publish', text, `'${key}' is none of published=, target=, protocol= and mode=`)
  return `${fields.get('published') ?? ''}:${fields.get('target') ?? ''}/${fields.get('protocol') ?? 'tcp'}`
}

function exposedOf(text: string): readonly string[] {
  const [ports = '', protocol = 'tcp'] = text.split('/')
  checkProtocol('expose', text, protocol)
  const { first, last } = rangeOf('expose', text, ports)
  return Array.from({ length: last - first + 1 }, (_, at) => `${first + at}/${protocol.toLowerCase()}`)
}

/** @throws ShoalError `bad-usage` */
export function checkProtocol(flag: string, text: string, protocol: string): void {
  if (!/^(tcp|udp|sctp)$/i.test(protocol))
    throw badValue(flag, text, `the protocol is tcp, udp or sctp, not ${protocol}`)
}

/** Parses a port or a range such as 8000-8010. @throws ShoalError `bad-usage` */
export function rangeOf(flag: string, text: string, ports: string): Range {
  const match = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(ports)
  const first = Number(match?.[1])
  const last = Number(match?.[2] ?? match?.[1])
  if (match === null || last > 65_535)
    throw badValue(flag, text, `'${ports}' is neither a port up to 65535 nor a range such as 8000-8010`)
  if (last < first) throw badValue(flag, text, `the range ${ports} ends before it begins`)
  return { first, last }
}
