import type { Readable } from 'node:stream'
import { ShoalError } from '../../../src/base/errors.ts'
import { DIGEST, digestOf } from './digest.ts'
import { discard, readBody, type HttpReply } from './http-connections.ts'
import { ACCEPTED_MANIFESTS, MANIFEST_BYTES_MAX } from './manifest.ts'
import { RegistryRefusal } from './registry-error.ts'
import type { RegistrySession } from './registry-session.ts'

/**
 * Timeout for storing a blob. Registries respond only after copying a large layer to its final storage, which takes
 * minutes.
 */
const STORING_TIMEOUT_MS = 15 * 60_000
const TAG_PAGES_MAX = 1000
const TAGS_PER_PAGE = 1000
const TAG_PAGE_BYTES_MAX = 4 * 1024 * 1024

export interface FetchedManifest {
  readonly bytes: Buffer
  readonly mediaType: string
  readonly digest: string
}
/** A blob's content from `startByte` on; 0 when the registry does not support ranges. */
export interface FetchedBlob {
  readonly startByte: number
  readonly body: Readable
}
/** An upload in progress; the registry has `offset` bytes. */
export interface Upload {
  readonly location: string
  readonly offset: number
}

/** The blob to upload. */
export interface BlobSource {
  readonly digest: string
  readonly sizeBytes: number
  /** Reads from this byte to the end. */
  readonly read: (fromByte: number) => Readable
}

/** A repository in a registry, with a method for each call of the OCI distribution specification. */
export class RepositoryClient {
  readonly #session: RegistrySession
  /** "library/busybox" */
  readonly path: string
  readonly #actions: 'pull' | 'pull,push'
  readonly #resource: string

  /** @param resource the resource type in token scopes */
  constructor(session: RegistrySession, path: string, actions: 'pull' | 'pull,push' = 'pull', resource = 'repository') {
    this.#resource = resource
    this.#session = session
    this.path = path
    this.#actions = actions
  }

  /**
   * Reads a manifest by tag or digest. @throws RegistryRefusal with MANIFEST_UNKNOWN, or when the digest does not match
   */
  async manifest(reference: string, signal?: AbortSignal): Promise<FetchedManifest> {
    const reply = await this.#call('GET', `manifests/${reference}`, { headers: { accept: ACCEPTED_MANIFESTS }, signal })
    const bytes = await readBody(reply, MANIFEST_BYTES_MAX)
    const digest = digestOf(bytes, reference)
    if (reference.includes(':') && reference !== digest)
      throw new RegistryRefusal(reply.status, 'DIGEST_INVALID', `manifest verification failed for digest ${reference}`)
    return { bytes, digest, mediaType: mediaTypeOf(reply) }
  }

  /** The current digest of a tag; undefined when the registry does not report it. */
  async manifestDigest(reference: string, signal?: AbortSignal): Promise<string | undefined> {
    const reply = await this.#call('HEAD', `manifests/${reference}`, {
      headers: { accept: ACCEPTED_MANIFESTS },
      signal,
    })
    await discard(reply)
    const digest = reply.headers.get('docker-content-digest')
    return digest !== undefined && DIGEST.test(digest) ? digest : undefined
  }

  async blob(digest: string, fromByte: number, signal?: AbortSignal): Promise<FetchedBlob> {
    const reply = await this.#call('GET', `blobs/${digest}`, {
      headers: { 'accept-encoding': 'identity', ...(fromByte > 0 ? { range: `bytes=${fromByte}-` } : {}) },
      signal,
    })
    const start = reply.status === 206 ? /^bytes (\d+)-/.exec(reply.headers.get('content-range') ?? '')?.[1] : undefined
    return { startByte: Number(start ?? 0), body: reply.body }
  }

  /** Reads a small blob and verifies its digest. */
  async smallBlob(digest: string, bytesMax: number, signal?: AbortSignal): Promise<Buffer> {
    const bytes = await readBody(
      await this.#call('GET', `blobs/${digest}`, { headers: { 'accept-encoding': 'identity' }, signal }),
      bytesMax,
    )
    if (digestOf(bytes, digest) !== digest)
      throw new RegistryRefusal(200, 'DIGEST_INVALID', `image config verification failed for digest ${digest}`)
    return bytes
  }

  /** Whether the repository has a blob. False when the registry denies the check, so that the blob is uploaded. */
  async hasBlob(digest: string, signal?: AbortSignal): Promise<boolean> {
    try {
      await discard(await this.#call('HEAD', `blobs/${digest}`, { signal }))
      return true
    } catch (error) {
      if (error instanceof RegistryRefusal) return false
      throw error
    }
  }

  /** @throws ShoalError `too-many-tags` */
  async tags(signal?: AbortSignal): Promise<readonly string[]> {
    const tags: string[] = []
    let next = 'tags/list'
    for (let page = 0; page < TAG_PAGES_MAX; page++) {
      const reply = await this.#call('GET', next, { signal })
      const { tags: some } = JSON.parse((await readBody(reply, TAG_PAGE_BYTES_MAX)).toString()) as { tags?: unknown }
      if (Array.isArray(some)) tags.push(...some.filter((tag): tag is string => typeof tag === 'string'))
      const link = /<([^>]+)>\s*;\s*rel="?next"?/.exec(reply.headers.get('link') ?? '')?.[1]
      if (link === undefined) return tags
      // GHCR's default page has 100 tags. The first request names no size: a registry may cut the list without a link.
      const url = new URL(link, reply.url)
      if (Number(url.searchParams.get('n')) < TAGS_PER_PAGE) url.searchParams.set('n', String(TAGS_PER_PAGE))
      next = url.href
    }
    const message = `the repository has more than ${TAG_PAGES_MAX} pages of tags; name a tag, or follow its digest`
    throw new ShoalError('resource-exhausted', 'too-many-tags', message)
  }

  /**
   * Mounts a blob from another repository of this registry. The registry may begin an upload instead, or refuse when
   * access is denied or the blob is gone.
   */
  async mount(digest: string, fromPath: string, signal?: AbortSignal): Promise<Upload | 'mounted' | 'refused'> {
    const query = new URLSearchParams({ mount: digest, from: fromPath }).toString()
    try {
      const reply = await this.#call('POST', `blobs/uploads/?${query}`, {
        signal,
        scopes: [`repository:${fromPath}:pull`],
        headers: { 'content-length': '0' },
      })
      await discard(reply)
      return reply.status === 201 ? 'mounted' : uploadOf(reply)
    } catch (error) {
      if (error instanceof RegistryRefusal) return 'refused'
      throw error
    }
  }

  async beginUpload(signal?: AbortSignal): Promise<Upload> {
    const reply = await this.#call('POST', 'blobs/uploads/', { signal, headers: { 'content-length': '0' } })
    await discard(reply)
    return uploadOf(reply)
  }

  /**
   * Uploads the rest of a blob. Sends a range only when it resumes, because some registries support none, or only for
   * small blobs. The received size is not checked, since the digest is verified at the end.
   */
  async sendRest(upload: Upload, { sizeBytes, read }: BlobSource, signal?: AbortSignal): Promise<Upload> {
    const { location, offset } = upload
    if (offset >= sizeBytes) return upload
    const range: Readonly<Record<string, string>> =
      offset === 0
        ? {}
        : { 'content-length': String(sizeBytes - offset), 'content-range': `${offset}-${sizeBytes - 1}` }
    const reply = await this.#call('PATCH', location, {
      signal,
      body: () => read(offset),
      headers: { 'content-type': 'application/octet-stream', ...range },
    })
    await discard(reply)
    return uploadOf(reply)
  }

  /** Reads how many bytes of a broken upload arrived. */
  async uploadStatus(upload: Upload, signal?: AbortSignal): Promise<Upload> {
    const reply = await this.#call('GET', upload.location, { signal })
    await discard(reply)
    return { ...upload, ...uploadOf(reply, upload.location) }
  }

  async finishUpload(upload: Upload, digest: string, signal?: AbortSignal): Promise<void> {
    const url = new URL(upload.location)
    url.searchParams.set('digest', digest)
    await discard(await this.#call('PUT', url.href, { signal, headers: { 'content-length': '0' } }))
  }

  /** @returns the digest under which the registry stored it */
  async putManifest(reference: string, bytes: Uint8Array, mediaType: string, signal?: AbortSignal): Promise<string> {
    const reply = await this.#call('PUT', `manifests/${reference}`, {
      signal,
      body: () => bytes,
      headers: { 'content-type': mediaType, 'content-length': String(bytes.length) },
    })
    await discard(reply)
    return reply.headers.get('docker-content-digest') ?? digestOf(bytes)
  }

  /** Sends a request. `what` is relative to this repository, or a full URL. */
  async #call(
    method: string,
    what: string,
    {
      scopes = [],
      ...call
    }: {
      readonly headers?: Readonly<Record<string, string>>
      readonly body?: () => Readable | Uint8Array
      readonly signal?: AbortSignal
      readonly scopes?: readonly string[]
    },
  ): Promise<HttpReply> {
    const path = /^https?:\/\//.test(what) ? what : `/v2/${this.path}/${what}`
    const patience = method === 'GET' || method === 'HEAD' ? {} : { answerTimeoutMs: STORING_TIMEOUT_MS }
    return this.#session.call(method, path, {
      ...call,
      ...patience,
      scopes: [`${this.#resource}:${this.path}:${this.#actions}`, ...scopes],
    })
  }
}

function mediaTypeOf(reply: HttpReply): string {
  return (reply.headers.get('content-type') ?? '').split(';')[0]?.trim() ?? ''
}

function uploadOf(reply: HttpReply, fallback = reply.url): Upload {
  const last = /^(?:bytes=)?0-(\d+)$/.exec(reply.headers.get('range') ?? '')?.[1]
  // "0-0" means either no byte or one. The caller sends that byte again, and the digest reveals an error.
  const offset = last === undefined || last === '0' ? 0 : Number(last) + 1
  return { location: new URL(reply.headers.get('location') ?? fallback, reply.url).href, offset }
}
