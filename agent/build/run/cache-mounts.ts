import { isDeepStrictEqual } from 'node:util'
import type { BuildCacheRecord } from '../../../src/api/engine/build-request.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { Wakeup } from '../../../src/base/async/wakeup.ts'
import { CacheFolders, type CacheFolder, type CacheKey, type FillCache } from './cache-folders.ts'
import type { CacheSharing } from './mount-fields.ts'
import type { FileOwner } from './mount-option.ts'

/** A cache that a step mounts. */
export interface WantedCache {
  readonly key: CacheKey
  /** For people, and as versions up to 0.2 stored it. */
  readonly name: string
  /** As the mount names it. Those versions kept one folder for all owners. */
  readonly owner: FileOwner | undefined
  readonly sharing: CacheSharing
  readonly fill: FillCache
}

export interface CacheUser {
  /** The same object for all steps of a build. */
  readonly build: object
  /** --no-cache: the build begins with empty caches. */
  readonly beginsEmpty: boolean
  readonly signal: AbortSignal
  /** Called once, when the step has to wait for a locked cache. */
  readonly onWait: (name: string) => Promise<void>
}

/** Dispose releases the caches. */
export interface UsedCaches extends AsyncDisposable {
  /** Directories, in the order of the wanted caches. */
  readonly paths: readonly string[]
}

/** Gives the folders of RUN --mount=type=cache to steps. */
export class CacheMounts {
  readonly #folders: CacheFolders
  readonly #released: Wakeup
  /** For each build, the caches that it has emptied. */
  readonly #emptied = new WeakMap<object, Set<string>>()

  constructor(root: string, clock: Clock) {
    this.#folders = new CacheFolders(root, clock)
    this.#released = new Wakeup(clock)
  }

  open(): Promise<void> {
    return this.#folders.open()
  }

  /**
   * Takes all caches of a step at once or none, so that a step that waits holds nothing that another one needs.
   * @throws `too-many-caches`
   */
  async use(wanted: readonly WantedCache[], user: CacheUser): Promise<UsedCaches> {
    if (user.beginsEmpty) await this.#empty(wanted, user.build)
    const taken = new Map<string, CacheFolder>()
    const release = async (): Promise<void> => {
      const leaving = [...taken.values()].map(folder => this.#folders.leave(folder))
      taken.clear()
      this.#released.wake()
      await Promise.all(leaving)
    }
    let isTold = false
    for (let busy = this.#busy(wanted); busy !== undefined; busy = this.#busy(wanted)) {
      await (isTold ? this.#released.wait(user.signal) : user.onWait(busy.name))
      isTold = true
    }
    try {
      // A cache that the step mounts twice is one folder, and its lock counts for both.
      const lockedFirst = wanted.toSorted((a, b) => Number(b.sharing === 'locked') - Number(a.sharing === 'locked'))
      for (const cache of lockedFirst) if (!taken.has(textOf(cache))) taken.set(textOf(cache), this.#take(cache))
      const paths: string[] = []
      for (const cache of wanted)
        paths.push(await this.#folders.enter(taken.get(textOf(cache)) as CacheFolder, cache.fill))
      return { paths, [Symbol.asyncDispose]: release }
    } catch (error) {
      await release()
      throw error
    }
  }

  list(): Promise<readonly BuildCacheRecord[]> {
    return this.#folders.list()
  }

  /** Removes these folders, unless a step has taken them meanwhile. */
  async remove(ids: ReadonlySet<string>): Promise<void> {
    const unused = this.#folders.all().filter(({ id, users }) => ids.has(id) && users === 0)
    await Promise.all(unused.map(folder => this.#folders.discard(folder)))
  }

  /** Discards the folders of each cache at the build's first use of it. */
  async #empty(wanted: readonly WantedCache[], build: object): Promise<void> {
    const emptied = this.#emptied.get(build) ?? new Set()
    this.#emptied.set(build, emptied)
    const stale = new Set(wanted.flatMap(cache => (emptied.has(textOf(cache)) ? [] : this.#foldersOf(cache))))
    for (const cache of wanted) emptied.add(textOf(cache))
    const discarding = [...stale].map(folder => this.#folders.discard(folder))
    this.#released.wake()
    await Promise.all(discarding)
  }

  /** The first locked cache whose folders are all in use. */
  #busy(wanted: readonly WantedCache[]): WantedCache | undefined {
    return wanted.find(cache => {
      const folders = cache.sharing === 'locked' ? this.#foldersOf(cache) : []
      return folders.length > 0 && folders.every(({ users }) => users > 0)
    })
  }

  /** The folder that others share, else a free one, else a new one. */
  #take(cache: WantedCache): CacheFolder {
    const isExclusive = cache.sharing !== 'shared'
    const folders = this.#foldersOf(cache)
    const folder =
      folders.find(each => each.users > 0 && !each.isExclusive && !isExclusive) ??
      folders.find(({ users }) => users === 0) ??
      this.#folders.add(cache.key, cache.name)
    folder.users++
    folder.isExclusive = isExclusive
    folder.facts = { ...folder.facts, key: cache.key }
    return folder
  }

  #foldersOf({ key, name, owner }: WantedCache): readonly CacheFolder[] {
    return this.#folders
      .all()
      .filter(({ facts, owner: found }) =>
        facts.key === undefined
          ? facts.name === name &&
            (owner === undefined || isDeepStrictEqual(owner, found && { ...found, mode: found.mode & 0o777 }))
          : facts.key.id === key.id && facts.key.base === key.base,
      )
  }
}

function textOf({ key }: WantedCache): string {
  return JSON.stringify([key.id, key.base])
}
