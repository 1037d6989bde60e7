import { createWriteStream } from 'node:fs'
import { utimes } from 'node:fs/promises'
import http from 'node:http'
import https from 'node:https'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { ShoalError } from '../../../src/base/errors.ts'
import { createSha256 } from '../../../src/system/sha256.ts'
import { unreachable } from '../../engine/registry/registry-error.ts'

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

export interface DownloadOptions {
  /** Value of the header. After a redirect only the same host and those below it get it. */
  readonly authorization?: string | undefined
  /** Of a copy that is here. */
  readonly etag?: string | undefined
}

/** The server has refused. */
export class RefusedDownload extends ShoalError {
  readonly statusCode: number

  constructor(url: string, { statusCode = 0, statusMessage = '' }: http.IncomingMessage) {
    super('unavailable', 'download-failed', `failed to GET ${url} with status ${statusCode} ${statusMessage}`)
    this.statusCode = statusCode
  }
}

/**
 * Downloads a file; its modification time is the server's Last-Modified, else 0.
 * @throws `download-failed` (unavailable) in Go's words
 */
export async function download(
  url: string,
  path: string,
  signal: AbortSignal,
  options: DownloadOptions = {},
): Promise<Downloaded> {
  const response = await followed(url, signal, options)
  const { statusCode = 0, headers } = response
  const etag = headers.etag?.replace(/^W\//, '')
  const [, quoted, plain] = /filename=(?:"([^"]+)"|([^;\s]+))/i.exec(headers['content-disposition'] ?? '') ?? []
  const contentType = (headers['content-type'] ?? '').split(';')[0]?.trim() ?? ''
  const about = { etag, suggestedName: quoted ?? plain ?? '', contentType }
  // Some servers give an ETag and ignore If-None-Match.
  const isUnchanged =
    options.etag !== undefined && (statusCode === 304 || (statusCode === 200 && etag === options.etag))
  if (isUnchanged || statusCode === 304 || statusCode >= 400) {
    response.destroy()
    if (!isUnchanged) throw new RefusedDownload(withoutPassword(url), response)
    return { ...about, isUnchanged, digest: '' }
  }
  const digest = await save(response, path, signal)
  const modifiedMs = Date.parse(headers['last-modified'] ?? '')
  const modified = new Date(Number.isNaN(modifiedMs) ? 0 : modifiedMs)
  await utimes(path, modified, modified)
  return { ...about, isUnchanged, digest }
}

/** For messages and records. */
export function withoutPassword(url: string): string {
  return url.replace(/^(\w+:\/\/)[^/?#]*@/, '$1xxxxx@')
}

async function followed(
  url: string,
  signal: AbortSignal,
  { authorization, etag }: DownloadOptions,
): Promise<http.IncomingMessage> {
  const first = new URL(url)
  let at = first
  let isTrusted = true
  for (let redirects = 0; ; redirects++) {
    isTrusted &&= `.${at.hostname}`.endsWith(`.${first.hostname}`)
    const response = await get(at, signal, {
      'user-agent': 'shoal',
      'accept-encoding': 'gzip',
      ...(authorization === undefined || !isTrusted ? {} : { authorization }),
      ...(etag === undefined ? {} : { 'if-none-match': etag }),
    })
    const { statusCode = 0, headers } = response
    if (![301, 302, 303, 307, 308].includes(statusCode) || headers.location === undefined) return response
    response.resume()
    const what = `Get "${withoutPassword(url)}"`
    if (redirects >= REDIRECTS_MAX) throw failed(`${what}: stopped after ${REDIRECTS_MAX} redirects`)
    at = new URL(headers.location, at)
    if (at.protocol !== 'http:' && at.protocol !== 'https:')
      throw failed(`${what}: redirected to ${at.protocol}, which is not http`)
  }
}

function get(url: URL, signal: AbortSignal, headers: http.OutgoingHttpHeaders): Promise<http.IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = (url.protocol === 'https:' ? https : http).get(url, { signal, timeout: IDLE_MS, headers }, resolve)
    request.once('timeout', () => {
      request.destroy(new Error(`no answer for ${IDLE_MS / 1000} s`))
    })
    request.on('error', error => {
      const { message } = unreachable('GET', withoutPassword(url.href), error)
      reject(signal.aborted ? (signal.reason as Error) : failed(message, error))
    })
  })
}

/** @returns the digest */
async function save(response: http.IncomingMessage, path: string, signal: AbortSignal): Promise<string> {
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
  await (response.headers['content-encoding']?.toLowerCase() === 'gzip'
    ? pipeline(response, createGunzip(), bounded, file, { signal })
    : pipeline(response, bounded, file, { signal }))
  return hash.digest('hex')
}

function failed(message: string, cause?: unknown): ShoalError {
  return new ShoalError('unavailable', 'download-failed', message, { cause })
}
