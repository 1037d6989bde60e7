import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { BuildCacheRecord, ContextFolder } from '../../../src/api/engine/build-request.ts'
import type { ClientFolder, ClientFolders } from '../../../src/api/engine/client-folders.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { readJson, writeDurably } from '../../disk/durable-file.ts'
import { readBootId } from '../boot-id.ts'
import type { ContextParts } from '../build-context.ts'
import { FileIndex } from './file-index.ts'
import { EMPTY_COPY, FolderCopy, type CopyState } from './folder-copy.ts'
import { Pace } from './pace.ts'

/** Length of the ids that clients see. */
const ID_LENGTH = 25
/**
 * The version of the on-disk format. Increment it when file lists or checksums change their form. Copies of another
 * version are deleted.
 */
const FORMAT = 2
/** Limit of kept copies of one folder. Further concurrent builds each get a temporary copy. */
const COPIES_MAX = 8
/** Limit on each list in CopyMetadata: paths, former selections and checksums. */
const METADATA_LIST_MAX = 100

interface CopyMetadata extends CopyUse, CopyState {
  readonly format: number
  readonly bootId: string
  /** Identifies the client's folder: a digest of BuildKit's shared key and the folder's name. */
  readonly folder: string
  readonly name: string
  readonly createdMs: number
  readonly uses: number
}

/**
 * Local copies of clients' build contexts as they were at their last build, so that the next one transfers only what
 * has changed. One build at a time uses a copy.
 */
export class KeptFolders implements ClientFolders {
  readonly #root: string
  readonly #parts: ContextParts
  readonly #clock: Clock
  readonly #pace: Pace
  readonly #inUse = new Set<string>()
  readonly #records = new Map<string, CopyMetadata>()
  #bootId = ''
  #made = 0

  constructor(root: string, parts: ContextParts, clock: Clock, collectHeap: () => void) {
    this.#root = root
    this.#parts = parts
    this.#clock = clock
    this.#pace = new Pace(clock, collectHeap)
  }

  async open(): Promise<void> {
    this.#bootId = await readBootId()
    await mkdir(this.#root, { recursive: true, mode: 0o700 })
    for (const id of await readdir(this.#root)) {
      const metadata = await readJson<CopyMetadata>(this.#metadataPath(id)).catch(() => undefined)
      if (metadata?.bootId !== this.#bootId || metadata.format !== FORMAT) await this.#delete(id)
      else this.#records.set(id, metadata)
    }
  }

  async use(folder: ClientFolder): Promise<ContextFolder> {
    const { id, facts, isNew, isKept } = this.#acquire(folder)
    let isIntact = !isNew
    const copy = new FolderCopy(join(this.#root, id), this.#parts, this.#pace, async () => {
      isIntact = false
      // A crash during the update leaves a copy without metadata, which the next start deletes.
      await rm(this.#metadataPath(id), { force: true })
    })
    try {
      if (isNew) await copy.create()
      const updated = { ...facts, ...(await copy.update(folder, facts)) }
      if (isKept) await this.#write(id, updated)
      return this.#openAsContext(id, copy, updated, isKept)
    } catch (error) {
      // After a system call error, such as a missing list, delete the copy so that the next build does not fail too.
      const isSystemError = (error as NodeJS.ErrnoException).syscall !== undefined
      await this.#release(id, () => (isIntact && !isSystemError ? undefined : this.#delete(id)))
      throw error
    }
  }

  list(): readonly BuildCacheRecord[] {
    return [...this.#records].map(([ID, { name, bytes, createdMs, usedMs, uses }]) => ({
      ID,
      Type: 'source.local',
      Description: `local source for ${name}`,
      InUse: this.#inUse.has(ID),
      Shared: false,
      Size: bytes,
      CreatedAt: new Date(createdMs).toISOString(),
      LastUsedAt: new Date(usedMs).toISOString(),
      UsageCount: uses,
    }))
  }

  async remove(ids: ReadonlySet<string>): Promise<void> {
    for (const id of [...this.#records.keys()]) if (ids.has(id) && !this.#inUse.has(id)) await this.#delete(id)
  }

  /** Chooses a copy and marks it in use, synchronously. @returns its metadata, updated for this use */
  #acquire({ key, name, selection: asked }: ClientFolder): {
    readonly id: string
    readonly facts: CopyMetadata
    readonly isNew: boolean
    readonly isKept: boolean
  } {
    const folder = sha256Hex(JSON.stringify([key, name]))
    const usedMs = this.#clock.nowMs()
    const selection = sha256Hex(JSON.stringify(asked)).slice(0, ID_LENGTH)
    const use = { selection, paths: asked.paths.slice(0, METADATA_LIST_MAX), usedMs }
    const copies = [...this.#records]
      .filter(([, metadata]) => metadata.folder === folder)
      .map(([id, metadata]) => ({ ...metadata, id, isFree: !this.#inUse.has(id) }))
    const canAdd = key !== '' && copies.length < COPIES_MAX
    const id =
      chooseCopy(copies, use, canAdd)?.id ?? sha256Hex(`${folder} ${usedMs} ${this.#made++}`).slice(0, ID_LENGTH)
    this.#inUse.add(id)
    const known = this.#records.get(id)
    if (known === undefined) {
      const origin = { format: FORMAT, bootId: this.#bootId, folder, name, createdMs: usedMs }
      const metadata = { ...origin, ...EMPTY_COPY, ...use, former: [], uses: 1 }
      if (canAdd) this.#records.set(id, metadata)
      return { id, facts: metadata, isNew: true, isKept: canAdd }
    }
    // Shards (groups of directories that are listed in parallel) are only valid for the selection they were made for.
    const resetForNewSelection = { shards: [], former: [...known.former, known.selection].slice(-METADATA_LIST_MAX) }
    const metadata = {
      ...known,
      ...(known.selection === selection ? {} : resetForNewSelection),
      ...use,
      uses: known.uses + 1,
    }
    return { id, facts: metadata, isNew: false, isKept: true }
  }

  #openAsContext(id: string, copy: FolderCopy, metadata: CopyMetadata, isKept: boolean): ContextFolder {
    const list = copy.openList()
    const checksums = new Map(metadata.checksums)
    let released: Promise<void> | undefined
    const end = async (): Promise<void> => {
      list[Symbol.dispose]()
      if (!isKept) await this.#delete(id)
      else if (checksums.size > metadata.checksums.length)
        await this.#write(id, { ...metadata, checksums: [...checksums].slice(-METADATA_LIST_MAX) })
    }
    return {
      root: copy.root,
      index: new FileIndex(copy.root, list, checksums),
      [Symbol.asyncDispose]: () => (released ??= this.#release(id, end)),
    }
  }

  async #release(id: string, cleanUp: () => Promise<void> | undefined): Promise<void> {
    try {
      await cleanUp()
    } finally {
      this.#inUse.delete(id)
    }
  }

  async #write(id: string, metadata: CopyMetadata): Promise<void> {
    this.#records.set(id, metadata)
    await writeDurably(this.#metadataPath(id), JSON.stringify(metadata), { sync: false })
  }

  async #delete(id: string): Promise<void> {
    this.#records.delete(id)
    await rm(this.#metadataPath(id), { force: true })
    await this.#parts.layers.trees.remove(join(this.#root, id))
  }

  #metadataPath(id: string): string {
    return join(this.#root, id, 'facts.json')
  }
}

/** What a kept copy was used for. A selection is a digest of the paths and patterns that a build requested. */
interface CopyUse {
  readonly selection: string
  /** Selections that this copy served earlier. */
  readonly former: readonly string[]
  /** Some of the selection's paths. */
  readonly paths: readonly string[]
  readonly usedMs: number
}

/**
 * Chooses the copy that a build should update; undefined means a new one. A copy holds only the files of its last
 * build, so builds with different selections would keep evicting each other's files. A new selection (an edited
 * Dockerfile or .dockerignore) takes over the most similar copy, but a displaced selection that returns gets its own.
 * @param copies the folder's copies, with `isFree` unless a build is using one
 */
export function chooseCopy<T extends CopyUse & { readonly isFree: boolean }>(
  copies: readonly T[],
  { selection, paths }: Pick<CopyUse, 'selection' | 'paths'>,
  canAdd: boolean,
): T | undefined {
  const free = copies.filter(({ isFree }) => isFree).sort((a, b) => b.usedMs - a.usedMs)
  const same = free.find(copy => copy.selection === selection)
  if (same !== undefined) return same
  if (canAdd && copies.some(({ former }) => former.includes(selection))) return undefined
  const shared = (copy: T): number =>
    paths.length + copy.paths.length === 0 ? 1 : copy.paths.filter(path => paths.includes(path)).length
  return free.sort((a, b) => shared(b) - shared(a))[0]
}
