import { mkdir, readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { BuildCacheRecord, ContextFolder } from '../../../src/api/engine/build-request.ts'
import type {
  ClientFileContents,
  ClientFolders,
  FolderReceiver,
  Shards,
} from '../../../src/api/engine/client-folders.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { createSha256, sha256Hex } from '../../../src/system/sha256.ts'
import { readJson, writeDurably } from '../../disk/durable-file.ts'
import { removeTree } from '../../disk/remove-tree.ts'
import { readBootId } from '../boot-id.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import { unpackContext, type ContextParts } from '../build-context.ts'
import { filesAsTar } from '../buildkit/session/files-as-tar.ts'
import { FileIndex } from './file-index.ts'
import { FileList, FileListUpdate, removedFiles } from './file-list.ts'
import { hasAllDirectories, inShardOrder, mayHideLinks, shardsOf } from './list-shards.ts'

/** Length of the ids that clients see. */
const ID_LENGTH = 25
const CHECKSUMS_MAX = 100

interface FolderFacts {
  readonly name: string
  readonly bootId: string
  readonly bytes: number
  readonly createdMs: number
  readonly usedMs: number
  readonly uses: number
  /** In which the next list is asked for. The kept one is in their order. */
  readonly shards?: Shards
  /** Checksums that builds have asked for, by file and name. */
  readonly checksums?: readonly (readonly [file: string, checksum: string])[]
}

/**
 * Folders of clients as they were at their last build, so that the next one transfers only what has changed. One build
 * at a time uses a folder.
 */
export class KeptFolders implements ClientFolders {
  readonly #root: string
  readonly #parts: ContextParts
  readonly #clock: Clock
  readonly #inUse = new Set<string>()
  readonly #records = new Map<string, FolderFacts>()
  #bootId = ''

  constructor(root: string, parts: ContextParts, clock: Clock) {
    this.#root = root
    this.#parts = parts
    this.#clock = clock
  }

  async open(): Promise<void> {
    this.#bootId = await readBootId()
    await mkdir(this.#root, { recursive: true, mode: 0o700 })
    for (const id of await readdir(this.#root)) {
      const facts = await readJson<FolderFacts>(this.#factsPath(id)).catch(() => undefined)
      if (facts?.bootId !== this.#bootId) await this.#delete(id)
      else this.#records.set(id, facts)
    }
  }

  async use(key: string, name: string, receiver: FolderReceiver): Promise<ContextFolder | undefined> {
    const id = sha256Hex(`${key}\0${name}`).slice(0, ID_LENGTH)
    if (this.#inUse.has(id)) return undefined
    this.#inUse.add(id)
    try {
      const { list, facts } = await this.#update(id, name, receiver)
      const root = this.#filesPath(id)
      const checksums = new Map(facts.checksums)
      return {
        root,
        index: new FileIndex(root, list, checksums),
        [Symbol.asyncDispose]: async () => {
          if (checksums.size > (facts.checksums?.length ?? 0))
            await this.#write(id, { ...facts, checksums: [...checksums].slice(-CHECKSUMS_MAX) })
          this.#inUse.delete(id)
        },
      }
    } catch (error) {
      this.#inUse.delete(id)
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

  async #update(
    id: string,
    name: string,
    receiver: FolderReceiver,
  ): Promise<{ readonly list: FileList; readonly facts: FolderFacts }> {
    const facts = this.#records.get(id)
    const bytes = facts === undefined ? undefined : await readFile(this.#listPath(id)).catch(() => undefined)
    // Files that no list has would be part of the context.
    if (bytes === undefined) await this.#delete(id)
    const before = new FileList(bytes ?? Buffer.alloc(0))
    const update = new FileListUpdate(before)
    const shards = (receiver.canShard && bytes !== undefined ? facts?.shards : undefined) ?? []
    const changed = receiver.receive(update, shards)[Symbol.asyncIterator]()
    const first = await changed.next()
    const nowMs = this.#clock.nowMs()
    const used = { name, bootId: this.#bootId, usedMs: nowMs, uses: (facts?.uses ?? 0) + 1 }
    if (facts !== undefined && first.done === true && update.finish() === before) {
      const record = { ...facts, ...used }
      await this.#write(id, record)
      return { list: before, facts: record }
    }
    try {
      const after = await this.#change(id, before, update, startingWith(first, changed))
      const isTorn = shards.length > 0 && !hasAllDirectories(after)
      const isInDoubt = isTorn || (shards.length > 0 && mayHideLinks(after, update.changed))
      const next = receiver.canShard && !isInDoubt ? shardsOf(after) : []
      const list = inShardOrder(after, next)
      const record = { ...used, bytes: after.fileBytes(), createdMs: facts?.createdMs ?? nowMs, shards: next }
      await writeDurably(this.#listPath(id), list.bytes, { sync: false })
      await (isTorn ? this.#delete(id) : this.#write(id, record))
      // The second list comes in one piece.
      return isInDoubt ? await this.#update(id, name, receiver) : { list, facts: record }
    } catch (error) {
      await this.#delete(id)
      throw error
    }
  }

  async #change(
    id: string,
    before: FileList,
    update: FileListUpdate,
    changed: AsyncIterable<ClientFileContents>,
  ): Promise<FileList> {
    const root = this.#filesPath(id)
    await mkdir(root, { recursive: true, mode: 0o700 })
    // A daemon that ends in the middle leaves a folder without facts, which is deleted at its next start.
    await rm(this.#factsPath(id), { force: true })
    await unpackContext(filesAsTar(hashed(changed, update)), root, this.#parts)
    const after = update.finish()
    const removed = update.hasSamePaths ? [] : removedFiles(before, after)
    for (const path of removed) await removeTree(pathOf(join(root, path)))
    return after
  }

  async #write(id: string, facts: FolderFacts): Promise<void> {
    this.#records.set(id, facts)
    await writeDurably(this.#factsPath(id), JSON.stringify(facts), { sync: false })
  }

  async #delete(id: string): Promise<void> {
    this.#records.delete(id)
    await rm(this.#factsPath(id), { force: true })
    await this.#parts.layers.trees.remove(join(this.#root, id))
  }

  #filesPath(id: string): string {
    return join(this.#root, id, 'files')
  }
  #listPath(id: string): string {
    return join(this.#root, id, 'list')
  }
  #factsPath(id: string): string {
    return join(this.#root, id, 'facts.json')
  }
}

async function* startingWith<T>(first: IteratorResult<T, unknown>, rest: AsyncIterator<T>): AsyncIterable<T> {
  try {
    for (let next = first; next.done !== true; next = await rest.next()) yield next.value
  } finally {
    await rest.return?.()
  }
}

/** Notes the checksums of files while they are read. */
async function* hashed(
  files: AsyncIterable<ClientFileContents>,
  update: FileListUpdate,
): AsyncIterable<ClientFileContents> {
  for await (const { stat, contents } of files) {
    const hash = createSha256()
    const read = async function* (): AsyncIterable<Uint8Array> {
      for await (const piece of contents) {
        hash.update(piece)
        yield piece
      }
    }
    yield { stat, contents: read() }
    update.setDigest(stat.path, hash.digest())
  }
}
