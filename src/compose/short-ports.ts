import { isIP } from 'node:net'

export const PORT_MAX = 65_535

/** The short form of a port in stack files and `--publish`. */
interface ShortPort {
  readonly target: number
  readonly published?: number
  readonly protocol: string
  readonly mode: 'ingress'
  readonly host_ip?: string
}

/**
 * Parses "80", "8080:80/udp", "8000-8002:80-82", "127.0.0.1:8080:80" or "[::1]::80". Returns an error message if the
 * input is invalid.
 */
export function shortPorts(source: string): readonly ShortPort[] | string {
  const [, ports = '', protocol = 'tcp'] = /^([^/]*)(?:\/(.*))?$/.exec(source) ?? []
  if (!/^(tcp|udp|sctp)$/i.test(protocol)) return `the protocol is tcp, udp or sctp, not "${protocol}"`
  const parts = ports.split(':')
  const target = portRange(parts.pop() ?? '')
  if (target === undefined) return 'the port of the containers is a number up to 65535, or a range such as 80-82'
  const publishedText = parts.pop() ?? ''
  const published = publishedText === '' ? undefined : portRange(publishedText)
  if (publishedText !== '' && published === undefined)
    return 'the published port is a number up to 65535, or a range such as 8080-8082'
  const address = parts.join(':').replace(/^\[(.*)\]$/, '$1')
  if (address !== '' && isIP(address) === 0) return `"${address}" is no IP address`
  const width = target.to - target.from
  if (published !== undefined && width > 0 && published.to - published.from !== width)
    return 'the two ranges are not equally long'
  const count = Math.max(width, published === undefined ? 0 : published.to - published.from) + 1
  return Array.from({ length: count }, (_, index) => ({
    target: width === 0 ? target.from : target.from + index,
    ...(published === undefined ? {} : { published: published.from + index }),
    protocol: protocol.toLowerCase(),
    mode: 'ingress' as const,
    ...(address === '' ? {} : { host_ip: address }),
  }))
}

/** Parses "80" or "80-82"; undefined if invalid. */
export function portRange(text: string): { readonly from: number; readonly to: number } | undefined {
  const match = /^(\d+)(?:-(\d+))?$/.exec(text)
  if (match === null) return undefined
  const from = Number(match[1])
  const to = Number(match[2] ?? from)
  return from <= to && to <= PORT_MAX ? { from, to } : undefined
}
