import { mkdir, open, readdir, rm, stat, unlink, type FileHandle } from 'node:fs/promises'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { abortable } from '../../../src/base/async/abort.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { hexOf } from './digest.ts'
import type { Descriptor } from './manifest.ts'
import { PartialBlob } from './partial-blob.ts'
import { RegistryRefusal, RegistryUnreachable, retryDelayMs } from './registry-error.ts'
import type { FetchedBlob } from './repository-client.ts'

/** Age at which the daemon's start deletes an unfinished download. */
export const DOWNLOAD_AGE_MAX_MS = 24 * 60 * 60 * 1000
/** Step of the linear back-off between attempts, as in dockerd. */
const RETRY_STEP_MS = 5_000
/** Limit on chunks that wait for the disk, each up to 64 KiB. */
const CHUNKS_WAITING_MAX = 64

export interface BlobSource {
  blob(digest: string, fromByte: number, signal?: AbortSignal): Promise<FetchedBlob>
}

export interface DownloadOptions {
  readonly signal: AbortSignal
  readonly attemptsMax: number
  /** So many bytes are in the file. */
  readonly onBytes: (bytes: number) => void
  /** The bytes so far are about to be dropped. */
  readonly onRestart?: () => void
  readonly onRetry: (seconds: number) => void
  readonly onVerify: () => void
}

/**
 * Downloads of compressed layers, in files named by digest: "HEX.part" grows, and becomes "HEX" once its digest is
 * verified. Partial files survive the connection and the daemon, and are resumed (D-302).
 */
export class LayerDownloads {
  readonly #root: string
  readonly #clock: Clock
  readonly #locks = new Map<string, { readonly mutex: Mutex; users: number }>()
  readonly #held = new Map<string, number>()

  constructor(root: string, clock: Clock) {
    this.#root = root
    this.#clock = clock
  }

  /** Deletes downloads older than DOWNLOAD_AGE_MAX_MS. */
  async open(): Promise<void> {
    await mkdir(this.#root, { recursive: true, mode: 0o700 })
    await this.#clear(this.#clock.nowMs() - DOWNLOAD_AGE_MAX_MS)
  }

  /** Deletes all inactive downloads. @returns the freed bytes */
  async prune(): Promise<number> {
    return this.#clear(Infinity)
  }

  /** Protects downloads from prune until the returned function is called. */
  hold(digests: readonly string[]): () => void {
    for (const digest of digests) this.#held.set(digest, (this.#held.get(digest) ?? 0) + 1)
    return () => {
      for (const digest of digests) {
        const count = (this.#held.get(digest) ?? 0) - 1
        if (count > 0) this.#held.set(digest, count)
        else this.#held.delete(digest)
      }
    }
  }

  /**
   * Downloads a blob and verifies its digest. Call `release` when the file is no longer needed.
   * @throws RegistryRefusal, RegistryUnreachable
   */
  async fetch(source: BlobSource, blob: Descriptor, options: DownloadOptions): Promise<string> {
    return this.#alone(blob.digest, options.signal, async () => {
      const whole = this.#path(blob.digest)
      if ((await sizeOf(whole)) === blob.size) return whole
      await using part = await PartialBlob.open(`${whole}.part`, blob.digest, options)
      const wasBegun = part.length > 0
      await this.#complete(source, blob, part, options)
      options.onVerify()
      if (!part.isRight()) {
        await part.remove()
        // The partial file of an earlier daemon may be damaged, so the download starts over once.
        if (wasBegun) await this.#complete(source, blob, part, options)
        if (!wasBegun || !part.isRight()) {
          await part.remove()
          throw new RegistryRefusal(
            200,
            'DIGEST_INVALID',
            `filesystem layer verification failed for digest ${blob.digest}`,
          )
        }
      }
      await part.finish(whole)
      return whole
    })
  }

  /** Opens a download for reading, finished or not. */
  async openFile(digest: string): Promise<FileHandle> {
    // In this order, since it may be renamed in between.
    return open(`${this.#path(digest)}.part`, 'r').catch(() => open(this.#path(digest), 'r'))
  }

  /** Deletes the file after the layer was unpacked. */
  async release(digest: string): Promise<void> {
    await rm(this.#path(digest), { force: true })
  }

  /** The names that a download has, one after the other. */
  paths(digest: string): readonly string[] {
    return [`${this.#path(digest)}.part`, this.#path(digest)]
  }

  #path(digest: string): string {
    return join(this.#root, hexOf(digest))
  }

  /** Downloads the missing bytes. An attempt that made progress does not count towards the limit. */
  async #complete(source: BlobSource, blob: Descriptor, part: PartialBlob, options: DownloadOptions): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const had = part.length
      if (had > blob.size) await part.remove()
      if (had === blob.size && had > 0) return
      try {
        await this.#append(source, blob, part, options)
        return
      } catch (error) {
        options.signal.throwIfAborted()
        if (!isTransient(error)) throw error
        if (part.length > had) attempt = 1
        const delayMs = retryDelayMs(error, attempt * RETRY_STEP_MS)
        if (attempt >= options.attemptsMax || delayMs === undefined) throw error
        for (let leftMs = delayMs; leftMs > 0; leftMs -= 1000) {
          options.onRetry(Math.ceil(leftMs / 1000))
          await this.#clock.sleep(1000, options.signal)
        }
      }
    }
  }

  async #append(source: BlobSource, blob: Descriptor, part: PartialBlob, options: DownloadOptions): Promise<void> {
    const had = part.length
    const { startByte, body } = await source.blob(blob.digest, had, options.signal)
    const chunks = chunksOf(body, blob.digest)
    try {
      if (startByte !== had && startByte === 0) await part.remove()
      if (startByte !== had && startByte !== 0)
        throw new RegistryUnreachable(`the registry answers with bytes from ${startByte} on instead of ${had}`)
      for await (const batch of chunks) {
        if (batch.reduce((sum, chunk) => sum + chunk.length, part.length) > blob.size)
          throw new RegistryRefusal(
            200,
            'SIZE_INVALID',
            `${blob.digest} is larger than the ${blob.size} bytes of its manifest`,
          )
        await part.append(batch)
        options.onBytes(part.length)
      }
      if (part.length < blob.size) throw new RegistryUnreachable('unexpected EOF')
    } finally {
      body.destroy()
    }
  }

  async #alone<T>(digest: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const lock = this.#locks.get(digest) ?? { mutex: new Mutex(), users: 0 }
    this.#locks.set(digest, lock)
    lock.users++
    const running = lock.mutex.run(async () => {
      signal.throwIfAborted()
      return work()
    })
    // Forgets the download only when its work has ended, even if the caller stops earlier.
    const forget = (): void => {
      if (--lock.users === 0) this.#locks.delete(digest)
    }
    running.then(forget, forget)
    return abortable(running, signal)
  }

  async #clear(beforeMs: number): Promise<number> {
    let bytes = 0
    const held = new Set([...this.#held.keys()].map(hexOf))
    for (const name of await readdir(this.#root)) {
      const path = join(this.#root, name)
      if (held.has(name.replace(/\.part$/, ''))) continue
      const { mtimeMs, size } = await stat(path)
      if (mtimeMs >= beforeMs) continue
      await unlink(path)
      bytes += size
    }
    return bytes
  }
}

/** Whether a retry may help: a broken connection or a server error. */
function isTransient(error: unknown): boolean {
  return (
    error instanceof RegistryUnreachable ||
    (error instanceof RegistryRefusal && (error.status >= 500 || error.status === 429))
  )
}

/**
 * Yields all chunks received, as many at once as wait, then the error. Iterating the stream itself would drop buffered
 * chunks when the connection breaks. Listens from the call on, since an earlier error would be lost.
 */
function chunksOf(body: Readable, digest: string): AsyncIterable<readonly Buffer[]> {
  const queue: Buffer[] = []
  let end: { readonly error?: unknown } | undefined
  let wake = (): void => undefined
  const finish = (reason: { readonly error?: unknown }): void => {
    end ??= reason
    wake()
  }
  body.on('data', (chunk: Buffer) => {
    queue.push(chunk)
    if (queue.length >= CHUNKS_WAITING_MAX) body.pause()
    wake()
  })
  body
    .once('end', () => finish({}))
    .once('error', error => finish({ error }))
    .once('close', () => finish({ error: new Error('unexpected EOF') }))
  async function* chunks(): AsyncGenerator<readonly Buffer[], void, undefined> {
    for (;;) {
      while (queue.length > 0) yield queue.splice(0)
      if (end !== undefined) break
      body.resume()
      await new Promise<void>(resolve => {
        wake = resolve
      })
    }
    if (end.error !== undefined)
      throw new RegistryUnreachable(`the transfer of ${digest} broke off: ${messageOf(end.error)}`, {
        cause: end.error,
      })
  }
  return chunks()
}

async function sizeOf(path: string): Promise<number> {
  return stat(path).then(
    ({ size }) => size,
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return 0
      throw error
    },
  )
}
