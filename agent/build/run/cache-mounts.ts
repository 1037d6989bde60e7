import { chmod, chown, mkdir, readdir, rename, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { BuildCacheRecord } from '../../../src/api/engine/build-request.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { readJson, writeDurably } from '../../disk/durable-file.ts'
import { removeTree } from '../../disk/remove-tree.ts'
import { Mutex } from '../../../src/base/mutex.ts'
import { diskUsage } from '../../engine/snapshot/disk-usage.ts'

/** Limit on folders for RUN --mount=type=cache. */
const CACHES_MAX = 1000

interface CacheFacts {
  readonly name: string
  readonly createdMs: number
  readonly usedMs: number
  readonly uses: number
}

interface CacheFolder {
  facts: CacheFacts
  users: number
  /** Settled when its directory exists with its first contents. */
  made?: Promise<void>
  /** Lock for sharing=locked: one build at a time. */
  readonly exclusive: Mutex
  /** Serializes writes of the facts. */
  readonly writing: Mutex
}

/** How concurrent builds use a cache folder: together, each a copy of its own, or one after the other. */
export type CacheSharing = 'shared' | 'private' | 'locked'

export interface CacheUse extends AsyncDisposable {
  readonly path: string
}

/** Folders of RUN --mount=type=cache, by name, with their records. A lost one only costs time, so nothing is synced. */
export class CacheMounts {
  readonly #root: string
  readonly #clock: Clock
  readonly #folders = new Map<string, CacheFolder>()

  constructor(root: string, clock: Clock) {
    this.#root = root
    this.#clock = clock
  }

  async open(): Promise<void> {
    await mkdir(this.#root, { recursive: true, mode: 0o711 })
    for (const id of await readdir(this.#root)) {
      const facts = await readJson<CacheFacts>(join(this.#root, id, 'facts.json')).catch(() => undefined)
      if (facts === undefined) await removeTree(join(this.#root, id))
      else this.#folders.set(id, { facts, users: 0, exclusive: new Mutex(), writing: new Mutex() })
    }
  }

  /**
   * Returns the folder of this name and creates it if needed. Dispose releases it.
   * @param fill copies the first contents into a new folder
   * @throws `too-many-caches`
   */
  async use(
    name: string,
    sharing: CacheSharing,
    owner: { readonly uid: number; readonly gid: number; readonly mode: number },
    fill: (path: string) => Promise<void> = () => Promise.resolve(),
  ): Promise<CacheUse> {
    const id = await this.#choose(name, sharing)
    const folder = this.#folders.get(id) ?? this.#add(id, name)
    folder.users++
    const unlock = sharing === 'locked' ? await lock(folder.exclusive) : () => undefined
    try {
      const path = join(this.#root, id, 'data')
      await (folder.made ??= makeData(path, owner, fill).catch((error: unknown) => {
        delete folder.made
        throw error
      }))
      folder.facts = { ...folder.facts, usedMs: this.#clock.nowMs(), uses: folder.facts.uses + 1 }
      const facts = join(this.#root, id, 'facts.json')
      await folder.writing.run(() => writeDurably(facts, JSON.stringify(folder.facts), { sync: false }))
      return {
        path,
        [Symbol.asyncDispose]: async () => {
          folder.users--
          unlock()
          await Promise.resolve()
        },
      }
    } catch (error) {
      folder.users--
      unlock()
      throw error
    }
  }

  async list(): Promise<readonly BuildCacheRecord[]> {
    return Promise.all(
      [...this.#folders].map(async ([id, { facts, users }]) => ({
        ID: id,
        Type: 'exec.cachemount',
        Description: `cached mount ${facts.name}`,
        InUse: users > 0,
        Shared: false,
        Size: await diskUsage(join(this.#root, id, 'data')),
        CreatedAt: new Date(facts.createdMs).toISOString(),
        LastUsedAt: new Date(facts.usedMs).toISOString(),
        UsageCount: facts.uses,
      })),
    )
  }

  /** Removes unused folders, least recently used first, until at most `keepBytes` remain. */
  async prune(options: {
    readonly unusedSinceMs: number
    readonly keepBytes: number
    readonly ids?: readonly string[]
  }): Promise<{ readonly ids: readonly string[]; readonly bytes: number }> {
    const records = [...(await this.list())].sort((a, b) => Date.parse(a.LastUsedAt) - Date.parse(b.LastUsedAt))
    let left = records.reduce((sum, { Size }) => sum + Size, 0)
    const ids: string[] = []
    let bytes = 0
    for (const { ID, InUse, Size, LastUsedAt } of records) {
      if (options.keepBytes > 0 && left <= options.keepBytes) break
      if (
        InUse ||
        Date.parse(LastUsedAt) > options.unusedSinceMs ||
        (options.ids !== undefined && !options.ids.some(id => ID.startsWith(id)))
      )
        continue
      this.#folders.delete(ID)
      await removeTree(join(this.#root, ID))
      ids.push(ID)
      bytes += Size
      left -= Size
    }
    return { ids, bytes }
  }

  /** Picks the folder for a name. With sharing=private, a folder in use is skipped for the next free one. */
  async #choose(name: string, sharing: CacheSharing): Promise<string> {
    for (let copy = 0; ; copy++) {
      const id = sha256Hex(`${name}\0${copy}`).slice(0, 25)
      if (sharing !== 'private' || (this.#folders.get(id)?.users ?? 0) === 0) return await Promise.resolve(id)
    }
  }

  #add(id: string, name: string): CacheFolder {
    if (this.#folders.size >= CACHES_MAX)
      throw new ShoalError(
        'resource-exhausted',
        'too-many-caches',
        `there are ${CACHES_MAX} folders of RUN --mount=type=cache already; remove some with docker builder prune`,
      )
    const nowMs = this.#clock.nowMs()
    const folder = {
      facts: { name, createdMs: nowMs, usedMs: nowMs, uses: 0 },
      users: 0,
      exclusive: new Mutex(),
      writing: new Mutex(),
    }
    this.#folders.set(id, folder)
    return folder
  }
}

/** Makes a cache's directory under another name first, so that one without its first contents is never used. */
async function makeData(
  path: string,
  owner: { readonly uid: number; readonly gid: number; readonly mode: number },
  fill: (path: string) => Promise<void>,
): Promise<void> {
  if ((await stat(path).catch(() => undefined)) !== undefined) return
  const unfinished = `${path}.new`
  await removeTree(unfinished)
  await mkdir(unfinished, { recursive: true, mode: 0o711 })
  await fill(unfinished)
  await chown(unfinished, owner.uid, owner.gid)
  await chmod(unfinished, owner.mode)
  await rename(unfinished, path)
}

/** Acquires the mutex. Resolves with the function that releases it. */
function lock(mutex: Mutex): Promise<() => void> {
  return new Promise((resolve, reject) => {
    mutex
      .run(
        () =>
          new Promise<void>(done => {
            resolve(done)
          }),
      )
      .catch(reject)
  })
}
