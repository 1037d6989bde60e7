/**
 * A minimal HTTP client with one connection per request. undici would add 11 MB to a leader that only pings a
 * monitoring service.
 */
import { request, STATUS_CODES, type IncomingHttpHeaders, type IncomingMessage, type RequestOptions } from 'node:http'
import type { Socket } from 'node:net'
import { percentDecode } from '../../base/text/parse-values.ts'
import { proxyFor } from '../../system/proxy-rules.ts'
import { abortable } from '../../base/async/abort.ts'
import { retryAfterMsOf } from '../../base/retry-after.ts'
import { VERSION } from '../../base/version.ts'
import { ProxyError, type RequestFailure } from './connection-error.ts'
import { isLoopback, type Network } from './network.ts'

/** Reading a response body stops at this size. */
const RESPONSE_BYTES_MAX = 64 * 1024
/** HTTP statuses with which a server or its firewall may reject a request because of its body. */
const CONTENT_REJECTED_STATUSES = [400, 403, 406, 413, 422]

export interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly text: string
  /** The body parsed as a JSON object; empty for any other body. */
  readonly json: Readonly<Record<string, unknown>>
}

interface RequestContent {
  /** The JSON body of a POST. Without a body, the request is a GET. */
  readonly body?: string
  readonly headers?: Readonly<Record<string, string>>
}

interface RequestContext {
  readonly network: Network
  readonly signal: AbortSignal
}

export function isInsecureUrl({ protocol, hostname }: URL): boolean {
  return protocol === 'http:' && !isLoopback(hostname)
}

/**
 * Sends one request, through the configured proxy if any. Redirects are not followed, because they could leak a secret
 * to another host. Credentials in the URL become basic authentication.
 */
export async function sendRequest(
  context: RequestContext,
  url: URL,
  { body, headers }: RequestContent = {},
): Promise<HttpResponse> {
  const proxy = proxyUrl(proxyFor(url, await context.network.proxies()))
  const isRelayed = proxy !== undefined && url.protocol === 'http:'
  const socket = await (proxy === undefined ? open(context, url) : connectThroughProxy(context, proxy, url))
  const options = {
    method: body === undefined ? 'GET' : 'POST',
    path: `${isRelayed ? url.origin : ''}${url.pathname}${url.search}`,
    headers: {
      host: url.host,
      'user-agent': `shoal/${VERSION}`,
      ...(body !== undefined && { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }),
      ...basicAuthHeader(url, 'authorization'),
      ...(isRelayed && basicAuthHeader(proxy, 'proxy-authorization')),
      ...headers,
    },
  }
  const response = await roundTrip(socket, options, context.signal, body)
  const text = await readBody(response)
  return { status: response.statusCode ?? 0, headers: response.headers, text, json: parseJsonObject(text) }
}

/**
 * Describes a failed response. Returns undefined for a 2xx status.
 * @param serverMessage the error text in the response. Default: the whole body, unless it is HTML
 */
export function httpFailure(
  { status, headers, text }: HttpResponse,
  nowMs: number,
  {
    serverMessage,
    remedies = {},
  }: { readonly serverMessage?: unknown; readonly remedies?: Readonly<Record<number, string>> } = {},
): RequestFailure | undefined {
  if (status >= 200 && status < 300) return undefined
  const retryAfterMs = retryAfterMsOf(headers['retry-after'], nowMs)
  const isRedirect = status >= 300 && status < 400
  const isHtml = /^\s*</.test(text)
  return {
    error: `the server answers ${status} ${STATUS_CODES[status] ?? ''}`.trim(),
    serverMessage: typeof serverMessage === 'string' ? serverMessage : isHtml || isRedirect ? '' : text,
    remedy: isRedirect ? 'Redirects are not followed: use the address that it leads to' : remedies[status],
    isRefusal: status < 500 && status !== 408 && status !== 429,
    isContentRejected: CONTENT_REJECTED_STATUSES.includes(status),
    ...(retryAfterMs !== undefined && { retryAfterMs }),
  }
}

/** Adds to a failure the retry delay, in seconds, that the server gave in its JSON body. */
export function withRetryAfter(failure: RequestFailure | undefined, seconds: unknown): RequestFailure | undefined {
  if (failure === undefined || typeof seconds !== 'number' || !(seconds > 0)) return failure
  return { ...failure, retryAfterMs: Math.ceil(seconds * 1000) }
}

function proxyUrl(text: string | undefined): URL | undefined {
  if (text === undefined) return undefined
  if (/^https?:/i.test(text) && URL.canParse(text)) return new URL(text)
  throw new ProxyError("the manager's proxy is not an http:// or https:// URL")
}

async function open({ network, signal }: RequestContext, url: URL): Promise<Socket> {
  const socket = await network.connect(hostOf(url), portOf(url), signal)
  return url.protocol === 'https:' ? network.secure(socket, hostOf(url), signal) : socket
}

async function connectThroughProxy(context: RequestContext, proxy: URL, url: URL): Promise<Socket> {
  const throwProxyError = (cause: unknown): never => {
    throw new ProxyError('the proxy fails', { cause })
  }
  const socket = await open(context, proxy).catch(throwProxyError)
  if (url.protocol === 'http:') return socket
  const path = `${url.hostname}:${portOf(url)}`
  const headers = { host: path, connection: 'keep-alive', ...basicAuthHeader(proxy, 'proxy-authorization') }
  const { statusCode = 0 } = await roundTrip(socket, { method: 'CONNECT', path, headers }, context.signal).catch(
    throwProxyError,
  )
  if (statusCode !== 200) throw new ProxyError(`the proxy answers ${statusCode} ${STATUS_CODES[statusCode] ?? ''}`)
  return context.network.secure(socket, hostOf(url), context.signal)
}

function roundTrip(
  socket: Socket,
  options: RequestOptions,
  signal: AbortSignal,
  body?: string,
): Promise<IncomingMessage> {
  const answered = new Promise<IncomingMessage>((resolve, reject) => {
    request({ ...options, createConnection: () => socket }, resolve)
      .on('connect', resolve)
      .on('error', reject)
      .end(body)
  })
  answered.catch(() => undefined)
  return abortable(answered, signal)
}

/** Reads the response body. Read errors are ignored: the status is known, and a retry would deliver a duplicate. */
async function readBody(response: IncomingMessage): Promise<string> {
  let bytes = Buffer.alloc(0)
  try {
    for await (const chunk of response) {
      bytes = Buffer.concat([bytes, chunk as Buffer])
      if (bytes.length >= RESPONSE_BYTES_MAX) break
    }
  } catch {
    return ''
  }
  return bytes.toString()
}

function parseJsonObject(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {}
  } catch {
    return {}
  }
}

function basicAuthHeader({ username, password }: URL, header: string): Readonly<Record<string, string>> {
  if (username === '' && password === '') return {}
  return {
    [header]: `Basic ${Buffer.from(`${percentDecode(username)}:${percentDecode(password)}`).toString('base64')}`,
  }
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '')
}

function portOf({ port, protocol }: URL): number {
  return Number(port) || (protocol === 'https:' ? 443 : 80)
}
