/** HTTP to servers outside the cluster, with the proxy of proxy-rules.ts and the authorities of system-roots.ts. */
import http from 'node:http'
import https from 'node:https'
import { Readable } from 'node:stream'
import { checkServerIdentity } from 'node:tls'
import { VERSION } from '../base/version.ts'
import { proxiesIn, proxyUnlessPrivate, type Proxies } from './proxy-rules.ts'
import { systemRoots } from './system-roots.ts'

const SILENCE_TIMEOUT_MS = 60_000
const REDIRECTS_MAX = 10

/**
 * An HTTP agent for the URL's server.
 * @param proxies defaults to the proxy environment variables
 * @param options `ca` replaces the host's trusted CAs
 */
export async function agentFor(
  url: URL,
  proxies: Proxies | undefined,
  options: https.AgentOptions = {},
): Promise<http.Agent> {
  const proxy = await proxyUnlessPrivate(url, proxies ?? proxiesIn(process.env))
  const isSecure = url.protocol === 'https:'
  if (proxy === undefined)
    return isSecure ? new https.Agent({ ...options, ca: options.ca ?? (await systemRoots()) }) : new http.Agent(options)
  const toProxy = { keepAlive: options.keepAlive, ca: await systemRoots(), timeout: SILENCE_TIMEOUT_MS }
  // In a bundle, a CommonJS package that is loaded on demand has only its default export.
  if (!isSecure) return new (await import('http-proxy-agent')).default.HttpProxyAgent(proxy, toProxy)
  const agent = new (await import('https-proxy-agent')).default.HttpsProxyAgent(proxy, toProxy)
  const connect = agent.connect.bind(agent)
  const toServer: https.AgentOptions = {
    ...options,
    ca: options.ca ?? toProxy.ca,
    // For a server's IP address, the library would check the certificate against "localhost".
    checkServerIdentity: (_, certificate) => checkServerIdentity(url.hostname.replace(/^\[|\]$/g, ''), certificate),
  }
  // Override connect(), because the agent applies its options only to the proxy, and would return the proxy's refusal
  // as the server's response.
  agent.connect = async (request, target) => {
    let status = 0
    request.once('proxyConnect', ({ statusCode }: { readonly statusCode: number }) => (status = statusCode))
    const socket = await connect(request, { ...target, ...toServer })
    if (status !== 200) throw new Error(`the proxy answers ${status} ${http.STATUS_CODES[status] ?? ''}`)
    return socket
  }
  return agent
}

export interface OutgoingRequest {
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | undefined
  readonly signal?: AbortSignal
  /** Defaults to the proxy environment variables. */
  readonly proxies?: Proxies
}

/** Replaces `fetch`, which uses neither proxies nor the host's trusted CAs. Does not follow redirects. */
export async function fetchOutside(
  url: URL,
  { body, headers, proxies, ...options }: OutgoingRequest = {},
): Promise<Response> {
  const agent = await agentFor(url, proxies)
  const request = (url.protocol === 'https:' ? https : http).request(url, {
    ...options,
    agent,
    headers: {
      'user-agent': `shoal/${VERSION}`,
      accept: '*/*',
      ...(body !== undefined && { 'content-length': Buffer.byteLength(body) }),
      ...headers,
    },
    timeout: SILENCE_TIMEOUT_MS,
  })
  request.on('timeout', () => request.destroy(new Error(`no answer for ${SILENCE_TIMEOUT_MS / 1000} s`)))
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    request.on('error', reject).once('response', resolve).end(body)
  })
  const { statusCode: status = 0 } = response
  const hasBody = ![204, 205, 304].includes(status)
  if (!hasBody) response.resume()
  const fields = Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)])
  return new Response(hasBody ? (Readable.toWeb(response) as ReadableStream) : null, { status, headers: fields })
}

/** Gets a public file, wherever its address redirects to. */
export async function fetchFile(address: string, signal?: AbortSignal): Promise<Response> {
  for (let url = new URL(address), redirects = 0; ; redirects++) {
    const response = await fetchOutside(url, { signal })
    const location = response.headers.get('location')
    if (response.ok || location === null || redirects === REDIRECTS_MAX) return response
    await response.body?.cancel()
    url = new URL(location, url)
  }
}
