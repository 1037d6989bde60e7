import { chmod, mkdir, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import type { ClientFolder, Shards } from '../../../src/api/engine/client-folders.ts'
import { hasCode } from '../../../src/base/errors.ts'
import { CONTEXT_MODE, unpackContext, type ContextParts } from '../build-context.ts'
import { changesAsTar } from './changes-as-tar.ts'
import { FileList } from './file-list.ts'
import { ListChanges } from './list-changes.ts'
import { mayHaveCrossShardHardLinks, shardsOf } from './list-shards.ts'
import { Listing } from './listing.ts'
import type { Pace } from './pace.ts'
import { RecordFile } from './record-file.ts'

/** The metadata of a local copy of a client's build context, apart from its file list. */
export interface CopyState {
  /** The total size of the copy's files. */
  readonly bytes: number
  /** Groups of directories that the client is asked to list in parallel next time; empty for a single listing. */
  readonly shards: Shards
  /** The digest of the client's listing that this copy matches exactly; '' for none. */
  readonly listing: string
  /**
   * Cached checksums of the paths that build steps have read, keyed by path and COPY options. Cleared when any file
   * changes.
   */
  readonly checksums: readonly (readonly [file: string, checksum: string])[]
}

export const EMPTY_COPY: CopyState = { bytes: 0, shards: [], listing: '', checksums: [] }

/** A local copy of a client's folder, and its file list. Both are on disk, not in memory. */
export class FolderCopy {
  readonly root: string
  readonly #directory: string
  readonly #parts: ContextParts
  readonly #pace: Pace
  readonly #beforeChange: () => Promise<void>

  /** @param beforeChange called before the files are modified, which makes the list temporarily wrong */
  constructor(directory: string, parts: ContextParts, pace: Pace, beforeChange: () => Promise<void>) {
    this.root = join(directory, 'files')
    this.#directory = directory
    this.#parts = parts
    this.#pace = pace
    this.#beforeChange = beforeChange
  }

  async create(): Promise<void> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 })
    await mkdir(this.root)
    await chmod(this.root, CONTEXT_MODE)
    using list = new RecordFile(this.#listPath)
    list.saveAs(this.#listPath)
  }

  openList(): FileList {
    return new FileList(RecordFile.open(this.#listPath))
  }

  /**
   * Lists the client's files, checks the limits, and only then fetches what differs.
   * @throws `context-too-large`, `build-files-failed`, `build-client-left`
   */
  async update(folder: ClientFolder, state: CopyState): Promise<CopyState> {
    const sharded = await this.#update(folder, state)
    return sharded ?? this.update(folder, { ...state, shards: [] })
  }

  /**
   * @returns undefined if the parallel listings (shards) are inconsistent or may have missed a hard link, so that the
   * folder must be listed again in one piece
   */
  async #update(folder: ClientFolder, state: CopyState): Promise<CopyState | undefined> {
    using listing = new Listing(folder, state.shards, this.#directory)
    const digest = await listing.complete()
    if (digest === state.listing) return state
    using before = this.openList()
    using changes = new ListChanges(before, this.#directory)
    const isSharded = state.shards.length > 0
    try {
      await changes.compare(listing.files(), this.#pace)
    } catch (error) {
      // One shard may have seen a directory where another saw a file.
      if (isSharded && hasCode(error, 'build-files-failed')) return undefined
      throw error
    }
    if (isSharded && (await mayHaveCrossShardHardLinks(changes, this.#pace))) return undefined
    const shards =
      isSharded && !changes.hasAddedOrRemovedPaths
        ? state.shards
        : await shardsOf(changes, folder.selection, this.#pace)
    if (changes.isEmpty) return { ...state, shards, listing: digest }
    await this.#beforeChange()
    for (const path of changes.removals()) await this.#remove(join(this.root, path))
    await unpackContext(changesAsTar(changes, listing, this.#pace), this.root, this.#parts)
    changes.after.saveAs(this.#listPath)
    return { bytes: changes.bytes, shards, listing: changes.after.hasFilesToRefetch ? '' : digest, checksums: [] }
  }

  /** Removes a file or a tree, without following symlinks. */
  async #remove(path: string): Promise<void> {
    await unlink(path).catch(async (error: NodeJS.ErrnoException) => {
      if (error.code === 'EISDIR') await this.#parts.layers.trees.remove(path)
      else if (error.code !== 'ENOENT') throw error
    })
  }

  get #listPath(): string {
    return join(this.#directory, 'entries')
  }
}
