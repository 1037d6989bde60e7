import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { link, mkdir, open, readdir, rename, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { createSha256 } from '../../system/sha256.ts'

/** Name of the folder in DATA/swarm. */
export const BLOB_FOLDER = 'images'
const CHUNK_BYTES = 128 * 1024
/** Free space that blobs must leave, because the Raft log is on the same disk. */
const RESERVE_BYTES = 256 * 1024 * 1024
/** Interval for checking the free space and flushing: a large backlog of dirty pages would delay the log's flushes. */
const FLUSH_BYTES = 16 * 1024 * 1024

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** Files named by their SHA-256 digest. A file with such a name is complete and flushed. One process writes. */
export class BlobFolder {
  readonly #root: string
  readonly #writing = new Set<string>()

  constructor(root: string) {
    this.#root = root
  }

  /** Undefined for a missing blob. */
  async sizeOf(digest: string): Promise<number | undefined> {
    return stat(this.#pathOf(digest)).then(({ size }) => size, ignoreMissing)
  }

  /** @throws ShoalError `no-such-blob` (not-found) */
  async *read(digest: string, offset = 0): AsyncIterable<Uint8Array> {
    try {
      yield* createReadStream(this.#pathOf(digest), { start: offset, highWaterMark: CHUNK_BYTES })
    } catch (error) {
      ignoreMissing(error)
      throw new ShoalError('not-found', 'no-such-blob', `blob ${digest.slice(7, 19)} is not stored there`)
    }
  }

  /** Whether the blob exists and its content matches the digest. A damaged blob is deleted. */
  async verify(digest: string): Promise<boolean> {
    const hash = createSha256()
    try {
      for await (const chunk of this.read(digest)) hash.update(chunk)
    } catch (error) {
      if (hasCode(error, 'no-such-blob')) return false
      throw error
    }
    if (`sha256:${hash.digest('hex')}` === digest) return true
    await rm(this.#pathOf(digest), { force: true })
    return false
  }

  /**
   * @param isVerified skips hashing, because the source itself throws at its end on a digest mismatch
   * @throws ShoalError `blob-mismatch` (invalid-argument), `no-space-for-image` (resource-exhausted)
   */
  async write(digest: string, chunks: Chunks, { isVerified = false } = {}): Promise<void> {
    const path = this.#pathOf(digest)
    const name = `${randomUUID()}.part`
    const part = join(this.#root, name)
    this.#writing.add(name)
    try {
      await mkdir(this.#root, { recursive: true, mode: 0o700 })
      const hash = isVerified ? undefined : createSha256()
      await this.#writePart(part, chunks, chunk => void hash?.update(chunk))
      const found = hash === undefined ? digest : `sha256:${hash.digest('hex')}`
      if (found !== digest)
        throw new ShoalError('invalid-argument', 'blob-mismatch', `the content sent for ${digest} has digest ${found}`)
      await rename(part, path)
      const folder = await open(this.#root, 'r')
      await folder.sync().finally(() => folder.close())
    } finally {
      await rm(part, { force: true })
      this.#writing.delete(name)
    }
  }

  /** Hard-links a blob into a folder on the same file system, unless it is there. */
  async linkInto(digest: string, folder: string): Promise<void> {
    const other = new BlobFolder(folder)
    if ((await other.sizeOf(digest)) === undefined) await link(this.#pathOf(digest), other.#pathOf(digest))
  }

  /** The size of the whole file system. */
  async diskBytes(): Promise<number> {
    await mkdir(this.#root, { recursive: true, mode: 0o700 })
    const { blocks, bsize } = await statfs(this.#root)
    return blocks * bsize
  }

  /** Deletes the blobs for which `isKept` is false, and the partial files of an earlier process. */
  async keepOnly(isKept: (digest: string) => boolean): Promise<void> {
    for (const name of (await readdir(this.#root).catch(ignoreMissing)) ?? [])
      if (!this.#writing.has(name) && !isKept(`sha256:${name}`)) await rm(join(this.#root, name), { force: true })
  }

  async #writePart(path: string, chunks: Chunks, onChunk: (chunk: Uint8Array) => void): Promise<void> {
    await this.#checkSpace()
    const file = await open(path, 'ax', 0o600)
    try {
      let unflushed = 0
      for await (const chunk of chunks) {
        onChunk(chunk)
        await file.appendFile(chunk)
        unflushed += chunk.length
        if (unflushed < FLUSH_BYTES) continue
        unflushed = 0
        await file.datasync()
        await this.#checkSpace()
      }
      await file.sync()
    } finally {
      await file.close()
    }
  }

  async #checkSpace(): Promise<void> {
    const { bavail, bsize } = await statfs(this.#root)
    if (bavail * bsize < RESERVE_BYTES)
      throw new ShoalError(
        'resource-exhausted',
        'no-space-for-image',
        `less than ${RESERVE_BYTES / 2 ** 20} MiB are free in ${this.#root}; free some space, for example with ` +
          '"shoal machine rmi" or "shoal system prune"',
      )
  }

  #pathOf(digest: string): string {
    if (!/^sha256:[0-9a-f]{64}$/.test(digest))
      throw new ShoalError('invalid-argument', 'bad-parameter', 'a digest must be "sha256:" and 64 hexadecimal digits')
    return join(this.#root, digest.slice('sha256:'.length))
  }
}

function ignoreMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  return undefined
}
