import { promises as dns } from 'node:dns'
import { BlockList, connect, isIP } from 'node:net'
import { abortable } from '../base/async/abort.ts'

/** Proxy URLs, and exceptions such as "10.0.0.0/8,.example.com". Loopback is always an exception. */
export interface Proxies {
  readonly http?: string | undefined
  readonly https?: string | undefined
  /** The exceptions, as in NO_PROXY. */
  readonly none?: string | undefined
}

const PRIVATE_RANGES = '10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,169.254.0.0/16,127.0.0.0/8,fc00::/7,::1'
/**
 * Timeout of the probe for a direct connection. Behind a proxy, DNS queries and connection attempts may get no response
 * at all.
 */
const DIRECT_PROBE_TIMEOUT_MS = 2_000

export function proxiesIn(env: Readonly<Record<string, string | undefined>>): Proxies {
  const read = (name: string): string | undefined => env[name] || env[name.toLowerCase()] || undefined
  return { http: read('HTTP_PROXY'), https: read('HTTPS_PROXY'), none: read('NO_PROXY') }
}

/** The proxy settings as environment variables for a child process. */
export function proxyEnvironment({ http = '', https = '', none = '' }: Proxies = {}): Record<
  'http_proxy' | 'https_proxy' | 'no_proxy',
  string
> {
  return { http_proxy: http, https_proxy: https || http, no_proxy: `localhost,127.0.0.0/8,::1,${none}` }
}

/**
 * Like proxyFor(), but a private address that answers needs no proxy: it may be a node, which the proxy cannot reach.
 */
export async function proxyUnlessPrivate(url: URL, proxies: Proxies): Promise<string | undefined> {
  const proxy = proxyFor(url, proxies)
  if (proxy === undefined) return undefined
  const signal = AbortSignal.timeout(DIRECT_PROBE_TIMEOUT_MS)
  const found = dns.lookup(url.hostname.replace(/^\[|\]$/g, ''), { all: true }).catch(() => [])
  const privateHost = (await abortable(found, signal).catch(() => [])).find(({ address }) =>
    PRIVATE_RANGES.split(',').some(range => covers(range, address, '')),
  )
  if (privateHost === undefined) return proxy
  const socket = connect({ host: privateHost.address, port: Number(portOf(url)), signal })
  return new Promise<string | undefined>(resolve => {
    socket.once('connect', () => resolve(undefined))
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED' ? undefined : proxy))
  }).finally(() => socket.destroy())
}

function portOf({ port, protocol }: URL): string {
  return port || (protocol === 'https:' ? '443' : '80')
}

/**
 * The proxy for a URL; undefined for a direct connection. `none` has the syntax of NO_PROXY in Go: hosts with their
 * subdomains, ".domain" and "*.domain" for subdomains only, addresses, networks ("10.0.0.0/8"), each with an optional
 * port; "*" for all. Names are not resolved. Loopback never uses a proxy.
 */
export function proxyFor(url: URL, { http, https, none }: Proxies): string | undefined {
  const proxy = [url.protocol === 'https:' ? https : undefined, http].find(text => text !== undefined && text !== '')
  if (proxy === undefined) return undefined
  const host = url.hostname.replace(/^\[|\]$/g, '').replace(/\.$/, '')
  const port = portOf(url)
  const entries = (none ?? '').split(/[,\s]+/).filter(entry => entry !== '')
  if (isLoopback(host) || entries.some(entry => covers(entry.toLowerCase(), host, port))) return undefined
  return proxy.includes('://') ? proxy : `http://${proxy}`
}

function covers(entry: string, host: string, port: string): boolean {
  if (entry === '*') return true
  const [address = '', bits] = entry.split('/')
  if (bits !== undefined) return isIP(address) !== 0 && /^\d+$/.test(bits) && isInSubnet(host, address, Number(bits))
  const { name = entry, wanted = port } = /^(?<name>\[.*\]|[^:]*):(?<wanted>\d+)$/.exec(entry)?.groups ?? {}
  if (wanted !== port) return false
  const bare = name.replace(/^\[|\]$/g, '')
  if (isIP(bare) !== 0) return isInSubnet(host, bare, isIP(bare) === 6 ? 128 : 32)
  const domain = bare.replace(/^\*?\./, '')
  return host.endsWith(`.${domain}`) || (domain === bare && host === domain)
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || isInSubnet(host, '127.0.0.0', 8) || isInSubnet(host, '::1', 128)
}

function isInSubnet(host: string, network: string, bits: number): boolean {
  const family = isIP(host)
  if (family === 0 || family !== isIP(network) || bits > (family === 6 ? 128 : 32)) return false
  const list = new BlockList()
  list.addSubnet(network, bits, family === 6 ? 'ipv6' : 'ipv4')
  return list.check(host, family === 6 ? 'ipv6' : 'ipv4')
}
