import { chmod, cp, mkdir, readdir, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { Level } from 'level'
import { diskFullMessage, hasCode, isDiskFull, messageOf, ShoalError } from '../../base/errors.ts'
import { itemsPerTurn } from '../../base/async/event-loop-turns.ts'
import type { KvStore, KvWrite } from '../../base/storage.ts'

type Database = Level<string, Uint8Array>

const NO_ROOM = /no space left on device|quota exceeded/i
/** Opening writes the log as a table, and a few small files. */
const OPEN_MARGIN_BYTES = 256 * 1024
const OPEN_INODES = 8
/** Callers keep what they have read, and the kernel caches the files. LevelDB's default is 8 MiB. */
const CACHE_BYTES = 256 * 1024
/** LevelDB's default, 4 MiB, fills with overwritten values and stays. */
const WRITE_BUFFER_BYTES = 1024 * 1024
/** Writes of a batch that are handed to LevelDB in one turn of the event loop. */
const AT_ONCE_MAX = 4096

/**
 * A KvStore on LevelDB: a directory that one process can open at a time. The directory is private, because LevelDB
 * creates world-readable files.
 */
export class LevelStore implements KvStore {
  readonly #path: string
  #db: Database
  /** After a failed write LevelDB refuses further ones, or loses them at its next start: it must be opened anew. */
  #isBroken = false
  #reopening: Promise<void> | undefined
  /** The folder of a copy that serves reads until the disk has room. */
  #copy: string | undefined

  private constructor(path: string, db: Database) {
    this.#path = path
    this.#db = db
  }

  /**
   * Opens the directory, and creates it if missing.
   * @param options.spareFolder LevelDB cannot open without writing. On a full disk, reads use a copy in this folder.
   * @throws ShoalError `store-open-failed` (failed-precondition), also when another process has it open; `disk-full`
   */
  static async open(path: string, { spareFolder }: { readonly spareFolder?: string } = {}): Promise<LevelStore> {
    try {
      return new LevelStore(path, await openDatabase(path))
    } catch (error) {
      if (spareFolder === undefined || !hasCode(error, 'disk-full')) throw error
      await rm(spareFolder, { recursive: true, force: true })
      await cp(path, spareFolder, { recursive: true }).catch((cause: unknown) => {
        throw isDiskFull(cause) ? error : cause
      })
      const store = new LevelStore(path, await openDatabase(spareFolder))
      store.#isBroken = true
      store.#copy = spareFolder
      return store
    }
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    if (this.#reopening !== undefined) await Promise.allSettled([this.#reopening])
    // The types of `level` omit that a key may be missing.
    const value = (await this.#db.get(key)) as Uint8Array | undefined
    return value === undefined ? undefined : plain(value)
  }

  /** @throws ShoalError `disk-full` (resource-exhausted); writes succeed again when there is room */
  async batch(writes: readonly KvWrite[], options: { readonly durable?: boolean } = {}): Promise<void> {
    if (this.#isBroken) await (this.#reopening ??= this.#reopen().finally(() => (this.#reopening = undefined)))
    try {
      const write = writes.length > AT_ONCE_MAX ? writeInTurns : writeAtOnce
      await write(this.#db, writes, { sync: options.durable ?? true })
    } catch (cause) {
      if (!NO_ROOM.test(messageOf(cause))) throw cause
      this.#isBroken = true
      throw diskFull(this.#path, cause)
    }
  }

  async *range(from: string, to: string): AsyncGenerator<readonly [key: string, value: Uint8Array], void, undefined> {
    if (this.#reopening !== undefined) await Promise.allSettled([this.#reopening])
    for await (const [key, value] of this.#db.iterator({ gte: from, lt: to })) yield [key, plain(value)]
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([this.#reopening])
    this.#isBroken = false
    await this.#close()
  }

  /** Checks for room first: a store that is closed neither serves reads nor holds its lock. */
  async #reopen(): Promise<void> {
    if (!(await hasRoomToOpen(this.#path))) throw diskFull(this.#path)
    if (this.#copy === undefined) await this.#close()
    const db = await openDatabase(this.#path)
    await this.#close()
    this.#db = db
    this.#isBroken = false
  }

  async #close(): Promise<void> {
    await this.#db.close()
    if (this.#copy !== undefined) await rm(this.#copy, { recursive: true, force: true })
    this.#copy = undefined
  }
}

function writeAtOnce(db: Database, writes: readonly KvWrite[], options: object): Promise<void> {
  const operations = writes.map(write =>
    write.kind === 'put'
      ? ({ type: 'put', key: write.key, value: write.value } as const)
      : ({ type: 'del', key: write.key } as const),
  )
  return db.batch(operations, options)
}

/** Still one atomic write. */
async function writeInTurns(db: Database, writes: readonly KvWrite[], options: object): Promise<void> {
  const batch = db.batch()
  try {
    for (const write of writes) {
      if (write.kind === 'put') batch.put(write.key, write.value)
      else batch.del(write.key)
      if (batch.length % itemsPerTurn(writes.length) === 0) await nextTurn()
    }
    await batch.write(options)
  } finally {
    await batch.close()
  }
}

async function openDatabase(path: string): Promise<Database> {
  try {
    await mkdir(path, { recursive: true, mode: 0o700 })
    await chmod(path, 0o700)
    const db = new Level<string, Uint8Array>(path, {
      keyEncoding: 'utf8',
      valueEncoding: 'view',
      cacheSize: CACHE_BYTES,
      writeBufferSize: WRITE_BUFFER_BYTES,
    })
    await db.open()
    return db
  } catch (error) {
    const cause = error instanceof Error && error.cause !== undefined ? error.cause : error
    if (NO_ROOM.test(messageOf(cause))) throw diskFull(path, cause)
    throw new ShoalError(
      'failed-precondition',
      'store-open-failed',
      `the store ${path} can not be opened: ${messageOf(cause)}; ${adviceOn(messageOf(cause))}`,
      { cause },
    )
  }
}

async function hasRoomToOpen(path: string): Promise<boolean> {
  const logs = (await readdir(path)).filter(name => name.endsWith('.log'))
  const sizes = await Promise.all(logs.map(async name => (await stat(join(path, name))).size))
  const { bavail, bsize, files, ffree } = await statfs(path)
  const neededBytes = sizes.reduce((sum, size) => sum + size, OPEN_MARGIN_BYTES)
  return bavail * bsize >= neededBytes && (files === 0 || ffree >= OPEN_INODES)
}

function diskFull(path: string, cause?: unknown): ShoalError {
  return new ShoalError('resource-exhausted', 'disk-full', diskFullMessage(path), { cause })
}

/** LevelDB returns Buffers, which do not compare equal to Uint8Array. */
function plain(value: Uint8Array): Uint8Array {
  return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
}

/**
 * Recovery steps for a damaged store, which depend on its content: an agent gets its tasks again from the managers, a
 * manager its state from the others.
 */
function adviceOn(reason: string): string {
  if (!/corrupt|not an sstable|checksum|invalid|CURRENT|MANIFEST/i.test(reason))
    return 'make sure that no other process uses it'
  return (
    'it is damaged: restore the folder from a backup, or move it away and start again (an agent gets its tasks ' +
    'from the managers; a manager is first removed from the cluster, then joins again)'
  )
}
