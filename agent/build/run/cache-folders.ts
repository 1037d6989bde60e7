import { chmod, chown, mkdir, readdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { BuildCacheRecord } from '../../../src/api/engine/build-request.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { readJson, writeDurably } from '../../disk/durable-file.ts'
import { removeTree } from '../../disk/remove-tree.ts'
import { diskUsage } from '../../engine/snapshot/disk-usage.ts'
import type { FileOwner } from './mount-option.ts'

/** Limit on folders for RUN --mount=type=cache. */
const CACHES_MAX = 1000
const ID_LENGTH = 25

export interface CacheKey {
  /** Namespace and id. */
  readonly id: string
  /** Identifies the initial state: '' for the default, otherwise the owner or the checksum of the seed files. */
  readonly base: string
}

interface CacheMetadata {
  /**
   * The display name. Folders created by Shoal 0.2 or earlier have no `key`, and are looked up by this name instead.
   */
  readonly name: string
  readonly key?: CacheKey
  readonly createdMs: number
  readonly usedMs: number
  readonly uses: number
}

export interface CacheFolder {
  readonly id: string
  facts: CacheMetadata
  /** How many steps have the folder mounted. */
  users: number
  /** Whether the step that has the folder mounted has exclusive access. */
  isExclusive: boolean
  /** The folder is offered to no new step, and is deleted when its last user leaves. */
  isDiscarded: boolean
  /** The owner of the data directory. Set only for folders without a key. */
  readonly owner?: FileOwner | undefined
  /** The cached size, cleared after each use. */
  sizeBytes?: number | undefined
  /** Settles once the data directory exists with its initial contents. */
  made?: Promise<void> | undefined
  /** Serializes writes of the metadata. */
  readonly writing: Mutex
}

/** Fills a new cache's directory. @returns its owner */
export type FillCache = (path: string) => Promise<FileOwner>

/** The folders of cache mounts on disk. A lost one only costs time, so nothing is synced. */
export class CacheFolders {
  readonly #root: string
  readonly #clock: Clock
  readonly #folders = new Map<string, CacheFolder>()
  #added = 0

  constructor(root: string, clock: Clock) {
    this.#root = root
    this.#clock = clock
  }

  async open(): Promise<void> {
    await mkdir(this.#root, { recursive: true, mode: 0o711 })
    for (const id of await readdir(this.#root)) {
      const metadata = await readJson<CacheMetadata>(this.#metadataPath(id)).catch(() => undefined)
      if (metadata === undefined) await removeTree(join(this.#root, id))
      else this.#register(id, metadata, metadata.key === undefined ? await ownerOf(this.#dataPath(id)) : undefined)
    }
  }

  /** The folders that are not discarded, most recently used first. */
  all(): readonly CacheFolder[] {
    return [...this.#folders.values()].filter(each => !each.isDiscarded).sort((a, b) => b.facts.usedMs - a.facts.usedMs)
  }

  /** @throws `too-many-caches` (resource-exhausted) */
  add(key: CacheKey, name: string): CacheFolder {
    if (this.#folders.size >= CACHES_MAX)
      throw new ShoalError(
        'resource-exhausted',
        'too-many-caches',
        `there are ${CACHES_MAX} folders of RUN --mount=type=cache already; remove some with docker builder prune`,
      )
    const nowMs = this.#clock.nowMs()
    const id = sha256Hex(JSON.stringify([key, nowMs, this.#added++])).slice(0, ID_LENGTH)
    return this.#register(id, { name, key, createdMs: nowMs, usedMs: nowMs, uses: 0 })
  }

  /**
   * Creates and fills the data directory on first use, and updates the usage statistics. Does not increment `users`:
   * the caller does that, and leave() decrements it.
   * @returns the directory to mount
   */
  async enter(folder: CacheFolder, fill: FillCache): Promise<string> {
    const path = this.#dataPath(folder.id)
    await (folder.made ??= makeData(path, fill).catch((error: unknown) => {
      folder.made = undefined
      throw error
    }))
    folder.facts = { ...folder.facts, usedMs: this.#clock.nowMs(), uses: folder.facts.uses + 1 }
    await folder.writing.run(async () => {
      if (!folder.isDiscarded)
        await writeDurably(this.#metadataPath(folder.id), JSON.stringify(folder.facts), { sync: false })
    })
    return path
  }

  async leave(folder: CacheFolder): Promise<void> {
    folder.sizeBytes = undefined
    if (--folder.users === 0 && folder.isDiscarded) await this.#remove(folder)
  }

  /** Takes the folder out of use at once. Steps that have it mounted keep it until they end. */
  async discard(folder: CacheFolder): Promise<void> {
    folder.isDiscarded = true
    const isUsed = folder.users > 0
    // Remove the metadata first, so that after a crash the next start deletes the rest.
    await folder.writing.run(() => rm(this.#metadataPath(folder.id), { force: true }))
    if (!isUsed) await this.#remove(folder)
  }

  list(): Promise<readonly BuildCacheRecord[]> {
    return Promise.all(
      this.all().map(async folder => ({
        ID: folder.id,
        Type: 'exec.cachemount',
        Description: `cached mount ${folder.facts.name}`,
        InUse: folder.users > 0,
        Shared: false,
        Size: await this.#sizeOf(folder),
        CreatedAt: new Date(folder.facts.createdMs).toISOString(),
        LastUsedAt: new Date(folder.facts.usedMs).toISOString(),
        UsageCount: folder.facts.uses,
      })),
    )
  }

  /** The size is cached, since every build ends by checking all sizes and a package cache has many files. */
  async #sizeOf(folder: CacheFolder): Promise<number> {
    const { facts, users } = folder
    const bytes = folder.sizeBytes ?? (await diskUsage(this.#dataPath(folder.id)))
    if (users === 0 && folder.users === 0 && facts === folder.facts) folder.sizeBytes = bytes
    return bytes
  }

  async #remove({ id }: CacheFolder): Promise<void> {
    this.#folders.delete(id)
    await removeTree(join(this.#root, id))
  }

  #register(id: string, metadata: CacheMetadata, owner?: FileOwner): CacheFolder {
    const folder = {
      id,
      facts: metadata,
      owner,
      users: 0,
      isExclusive: false,
      isDiscarded: false,
      writing: new Mutex(),
    }
    this.#folders.set(id, folder)
    return folder
  }

  #dataPath(id: string): string {
    return join(this.#root, id, 'data')
  }

  #metadataPath(id: string): string {
    return join(this.#root, id, 'facts.json')
  }
}

/** Undefined for a missing file. */
export async function ownerOf(path: string): Promise<FileOwner | undefined> {
  const found = await stat(path).catch(() => undefined)
  return found === undefined ? undefined : { uid: found.uid, gid: found.gid, mode: found.mode & 0o7777 }
}

/** Fills a cache's directory under a temporary name, so that a half-filled one is never used. */
async function makeData(path: string, fill: FillCache): Promise<void> {
  if ((await ownerOf(path)) !== undefined) return
  const unfinished = `${path}.new`
  await removeTree(unfinished)
  await mkdir(unfinished, { recursive: true, mode: 0o711 })
  const { uid, gid, mode } = await fill(unfinished)
  await chown(unfinished, uid, gid)
  await chmod(unfinished, mode)
  await rename(unfinished, path)
}
