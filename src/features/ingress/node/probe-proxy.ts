import { request, type IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { checkServerIdentity, TLSSocket } from 'node:tls'
import { abortable } from '../../../base/async/abort.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf } from '../../../base/errors.ts'
import { parseIp, parseIpSubnet, subnetHas } from '../../../base/ip-address.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import type { FollowedRedirects, CertificateCheckResult } from '../model.ts'
import { startTls, waitForConnect, type OpenSocket } from './probe-socket.ts'
import { CHECK_USER_AGENT, TASK_HEADER } from './proxy/access-log.ts'

export const LOOPBACK_ADDRESS = '127.0.0.1'
const REQUEST_TIMEOUT_MS = 10_000
/** Maximum redirects to follow, the same as in browsers. */
const REDIRECTS_MAX = 20
const HEADER_BYTES_MAX = 1024 * 1024
/** Bodies up to this size are read completely, so that neither the task nor the log sees an aborted request. */
const BODY_BYTES_MAX = 1024 * 1024
const BODY_TIMEOUT_MS = 500
const REPORTED_TEXT_LENGTH_MAX = 200

export interface ProxyProbeDeps {
  readonly open: OpenSocket
  /** The ports on which the proxy listens. */
  readonly proxy: { readonly http: number; readonly https: number }
  /** The proxy expects a PROXY protocol header from this host. */
  readonly expectsHeader: boolean
  /** Host names to which redirects are followed. */
  readonly hosts: ReadonlySet<string>
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly timeoutMs?: number | undefined
}

export interface ProxyResponse {
  readonly status: number
  readonly error: string
  readonly isTimeout: boolean
  readonly durationMs: number
  /** Address of the task that responded. */
  readonly address?: string | undefined
  /** The response has a Retry-After header. */
  readonly asksToRetry?: boolean
  /** The beginning of the body. */
  readonly text: string
  readonly certificate?: CertificateCheckResult | undefined
  readonly redirects?: FollowedRedirects | undefined
}

interface RedirectHop extends ProxyResponse {
  readonly location?: URL | undefined
  readonly cookies?: readonly string[] | undefined
}

/** Sends a GET to this node's proxy, as a client without credentials would. Never rejects. */
export async function probeProxy(url: URL, deps: ProxyProbeDeps): Promise<ProxyResponse> {
  using deadline = new Deadline(deps.clock, deps.timeoutMs ?? REQUEST_TIMEOUT_MS, deps.signal)
  const first = await getThroughProxy(url, '', deps, deadline)
  if (first.location === undefined) return first
  const URLs: string[] = []
  // Some applications set a cookie and redirect to the same address.
  const jars = new Map<string, Map<string, string>>()
  const jarOf = ({ host }: URL): Map<string, string> => {
    const jar = jars.get(host) ?? new Map<string, string>()
    jars.set(host, jar)
    return jar
  }
  const seen = new Set([`${url.href} `])
  let [at, hop] = [url, first]
  while (hop.location !== undefined) {
    for (const [pair = ''] of (hop.cookies ?? []).map(cookie => cookie.split(';')))
      jarOf(at).set(pair.split('=')[0] ?? '', pair)
    at = hop.location
    URLs.push(`${at.protocol}//${at.host}${at.pathname}`.slice(0, REPORTED_TEXT_LENGTH_MAX))
    const cookie = [...jarOf(at).values()].join('; ')
    const isLoop = seen.has(`${at.href} ${cookie}`) || URLs.length >= REDIRECTS_MAX
    const isServedHere = /^https?:$/.test(at.protocol) && at.port === '' && deps.hosts.has(at.hostname)
    if (isLoop || !isServedHere) return { ...first, redirects: { URLs, Status: 0, IsLoop: isLoop && isServedHere } }
    seen.add(`${at.href} ${cookie}`)
    hop = await getThroughProxy(at, cookie, deps, deadline)
  }
  return { ...first, redirects: { URLs, Status: hop.status, IsLoop: false } }
}

/** Like probeProxy(), but follows no redirect. */
export async function requestOnce(url: URL, deps: Omit<ProxyProbeDeps, 'hosts'>): Promise<ProxyResponse> {
  using deadline = new Deadline(deps.clock, deps.timeoutMs ?? REQUEST_TIMEOUT_MS, deps.signal)
  return await getThroughProxy(url, '', deps, deadline)
}

export function coversLoopback(addresses: string): boolean {
  const loopback = parseIp(LOOPBACK_ADDRESS)
  if (!addresses.includes('/') || loopback === undefined) return addresses === LOOPBACK_ADDRESS
  return subnetHas(parseIpSubnet(addresses), loopback)
}

async function getThroughProxy(
  url: URL,
  cookie: string,
  deps: Omit<ProxyProbeDeps, 'hosts'>,
  deadline: Deadline,
): Promise<RedirectHop> {
  const { clock } = deps
  const startMs = clock.monotonicMs()
  const took = (): number => Math.round(clock.monotonicMs() - startMs)
  let socket: Socket | undefined
  let certificate: CertificateCheckResult | undefined
  try {
    socket = await connectToLocalProxy(url, deps, deadline.signal)
    certificate = socket instanceof TLSSocket ? readServedCertificate(socket, url.hostname) : undefined
    const response = await abortable(sendProbeRequest(socket, url, cookie), deadline.signal)
    const { statusCode: status = 0, headers } = response
    const { location = '', 'set-cookie': cookies, [TASK_HEADER]: address } = headers
    const isRedirect = [301, 302, 303, 307, 308].includes(status) && location !== '' && URL.canParse(location, url.href)
    return {
      ...{ status, error: '', isTimeout: false, durationMs: took(), certificate, cookies },
      address: address?.toString().replace(/:\d+$/, ''),
      asksToRetry: headers['retry-after'] !== undefined,
      location: isRedirect ? new URL(location, url) : undefined,
      text: await readBodyPrefix(response, clock),
    }
  } catch (error) {
    const reason = (error as { readonly reason?: string }).reason ?? messageOf(error)
    return {
      status: 0,
      error: reason.slice(0, REPORTED_TEXT_LENGTH_MAX),
      isTimeout: deadline.hasExpired,
      durationMs: took(),
      text: '',
      certificate,
    }
  } finally {
    socket?.destroy()
  }
}

async function connectToLocalProxy(
  url: URL,
  { open, proxy, expectsHeader }: Omit<ProxyProbeDeps, 'hosts'>,
  signal: AbortSignal,
): Promise<Socket> {
  const isSecure = url.protocol === 'https:'
  const socket = await waitForConnect(open(LOOPBACK_ADDRESS, isSecure ? proxy.https : proxy.http), signal)
  if (expectsHeader) await new Promise(resolve => socket.write('PROXY UNKNOWN\r\n', resolve))
  return isSecure ? startTls(socket, url.hostname, ['http/1.1'], signal) : socket
}

async function sendProbeRequest(
  socket: Socket,
  { host, pathname, search }: URL,
  cookie: string,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const headers = { host, 'user-agent': CHECK_USER_AGENT, accept: '*/*', ...(cookie === '' ? {} : { cookie }) }
    request(
      { createConnection: () => socket, path: pathname + search, headers, maxHeaderSize: HEADER_BYTES_MAX },
      resolve,
    )
      .on('error', reject)
      .end()
  })
}

async function readBodyPrefix(response: IncomingMessage, clock: Clock): Promise<string> {
  const timer = clock.after(BODY_TIMEOUT_MS, () => response.destroy())
  let [text, bytes] = ['', 0]
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      text ||= chunk.toString('utf8', 0, REPORTED_TEXT_LENGTH_MAX)
      if ((bytes += chunk.length) > BODY_BYTES_MAX) break
    }
  } catch {
    // Ignore errors in the body: the status has already arrived.
  }
  timer.cancel()
  return text
}

function readServedCertificate(socket: TLSSocket, host: string): CertificateCheckResult {
  const certificate = socket.getPeerCertificate()
  const { issuer, valid_to: validTo } = certificate as Partial<typeof certificate>
  const endMs = Date.parse(validTo ?? '')
  return {
    Issuer: [issuer?.O, issuer?.CN].filter(Boolean).join(' ').slice(0, REPORTED_TEXT_LENGTH_MAX),
    NotAfter: Number.isNaN(endMs) ? '' : new Date(endMs).toISOString(),
    CoversHost: checkServerIdentity(host.replace(/^\[|\]$/g, ''), certificate) === undefined,
    IsTrusted: socket.authorized,
  }
}
