import { createWriteStream } from 'node:fs'
import { utimes } from 'node:fs/promises'
import { STATUS_CODES } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { withoutPassword } from '../../../src/base/text/parse-values.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { createSha256 } from '../../../src/system/sha256.ts'
import { discard, type HttpConnections, type HttpReply } from '../../engine/registry/http-connections.ts'
import type { Repositories } from '../../engine/registry/repositories.ts'

/** Limit on redirects, as in Go's HTTP client. */
const REDIRECTS_MAX = 10
/** Limit for one download; a larger file is taken for a mistake. */
const DOWNLOAD_BYTES_MAX = 32 * 1024 ** 3
/** Idle timeout: a silent server is given up after this time. */
const IDLE_MS = 120_000

export interface Downloaded {
  /** The server has the file with the known ETag, and nothing was written. */
  readonly isUnchanged: boolean
  /** SHA-256 of what was written, in hex. */
  readonly digest: string
  readonly etag: string | undefined
  /** File name that the server suggests; '' for none. */
  readonly suggestedName: string
  readonly contentType: string
}

/** How the daemon reaches other servers. */
export type Web = Pick<Repositories, 'connections' | 'proxies'>

export interface DownloadOptions {
  readonly web: Web
  readonly signal: AbortSignal
  /** Value of the header. After a redirect only the same host and those below it get it. */
  readonly authorization?: string | undefined
  /** Of a copy that is here. */
  readonly etag?: string | undefined
}

/** The server has refused. */
export class RefusedDownload extends ShoalError {
  readonly statusCode: number

  constructor(url: string, statusCode: number) {
    super(
      'unavailable',
      'download-failed',
      `failed to GET ${url} with status ${statusCode} ${STATUS_CODES[statusCode] ?? ''}`,
    )
    this.statusCode = statusCode
  }
}

/**
 * Downloads a file; its modification time is the server's Last-Modified, else 0.
 * @throws `download-failed` (unavailable) in Go's words
 */
export async function download(url: string, path: string, options: DownloadOptions): Promise<Downloaded> {
  await using connections = await options.web.connections(IDLE_MS)
  const response = await followed(url, connections, options)
  const { status, headers } = response
  const etag = headers.get('etag')?.replace(/^W\//, '')
  const [, quoted, plain] = /filename=(?:"([^"]+)"|([^;\s]+))/i.exec(headers.get('content-disposition') ?? '') ?? []
  const contentType = (headers.get('content-type') ?? '').split(';')[0]?.trim() ?? ''
  const about = { etag, suggestedName: quoted ?? plain ?? '', contentType }
  // Some servers give an ETag and ignore If-None-Match.
  const isUnchanged = options.etag !== undefined && (status === 304 || (status === 200 && etag === options.etag))
  if (isUnchanged || status === 304 || status >= 400) {
    response.body.on('error', () => undefined).destroy()
    if (!isUnchanged) throw new RefusedDownload(withoutPassword(url), status)
    return { ...about, isUnchanged, digest: '' }
  }
  const digest = await save(response, path, options.signal)
  const modifiedMs = Date.parse(headers.get('last-modified') ?? '')
  const modified = new Date(Number.isNaN(modifiedMs) ? 0 : modifiedMs)
  await utimes(path, modified, modified)
  return { ...about, isUnchanged, digest }
}

/** A part of a URL as text; one with malformed escapes stays as it is. */
export function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

async function followed(url: string, connections: HttpConnections, options: DownloadOptions): Promise<HttpReply> {
  const { signal, etag } = options
  const first = new URL(url)
  let at = first
  let isTrusted = true
  for (let redirects = 0; ; redirects++) {
    isTrusted &&= `.${at.hostname}`.endsWith(`.${first.hostname}`)
    const authorization = (isTrusted ? options.authorization : undefined) ?? basicOf(at)
    const headers = {
      'accept-encoding': 'gzip',
      ...(authorization === undefined ? {} : { authorization }),
      ...(etag === undefined ? {} : { 'if-none-match': etag }),
    }
    const response = await connections
      .send('GET', `${at.origin}${at.pathname}${at.search}`, { headers, signal })
      .catch((error: unknown) => {
        throw signal.aborted ? error : failed(messageOf(error), error)
      })
    const location = response.headers.get('location')
    if (![301, 302, 303, 307, 308].includes(response.status) || location === undefined) return response
    await discard(response)
    const what = `Get "${withoutPassword(url)}"`
    if (redirects >= REDIRECTS_MAX) throw failed(`${what}: stopped after ${REDIRECTS_MAX} redirects`)
    at = new URL(location, at)
    if (at.protocol !== 'http:' && at.protocol !== 'https:')
      throw failed(`${what}: redirected to ${at.protocol}, which is not http`)
  }
}

function basicOf({ username, password }: URL): string | undefined {
  if (username === '' && password === '') return undefined
  return `Basic ${Buffer.from(`${percentDecoded(username)}:${percentDecoded(password)}`).toString('base64')}`
}

/** @returns the digest */
async function save(response: HttpReply, path: string, signal: AbortSignal): Promise<string> {
  const hash = createSha256()
  async function* bounded(body: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    let bytes = 0
    for await (const chunk of body) {
      bytes += chunk.length
      if (bytes > DOWNLOAD_BYTES_MAX) throw failed(`the file is larger than ${DOWNLOAD_BYTES_MAX} bytes`)
      hash.update(chunk)
      yield chunk
    }
  }
  const file = createWriteStream(path, { mode: 0o600 })
  await (response.headers.get('content-encoding')?.toLowerCase() === 'gzip'
    ? pipeline(response.body, createGunzip(), bounded, file, { signal })
    : pipeline(response.body, bounded, file, { signal }))
  return hash.digest('hex')
}

function failed(message: string, cause?: unknown): ShoalError {
  return new ShoalError('unavailable', 'download-failed', message, { cause })
}
