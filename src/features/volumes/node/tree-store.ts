import { join } from 'node:path'
import type { VolumeFiles } from '../../../../agent/engine/volume/volume-files.ts'
import { TREES_FOLDER } from '../../../../agent/engine/volume/volume-records.ts'
import type { SentFiles } from '../../../api/engine/sent-files.ts'
import type { Labels } from '../../../api/swarm/labels/label-values.ts'
import { Mutex } from '../../../base/async/mutex.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { StagingFolders } from './job-runner.ts'
import type { VolumeHost } from './volume-host.ts'

const ID_PATTERN = /^[\w-]+$/
/**
 * Tree id of the spare: the second-newest copy, which the next copy updates instead of relinking and rewriting files.
 */
const SPARE_TREE_ID = 'spare'

/** The contents of `tree.json`, which is written once a copy of a volume is complete. */
export interface TreeMetadata {
  /** The volume's name, and the node id that this host had when the copy was made. */
  readonly copyOf?: { readonly name: string; readonly nodeId: string }
  /** Labels of the source volume. */
  readonly labels?: Labels
  /** What `shoal up` had sent to the source volume. */
  readonly sent?: SentFiles | undefined
  /** The copy includes every change before `sinceMs`, by the clock of the node that owned the volume in `epoch`. */
  readonly source?: { readonly epoch: number; readonly sinceMs: number }
}

export interface TreeRetention {
  /** Whether a copy is still needed. Called right before each deletion. */
  readonly isWanted: (treeId: string) => boolean
  /** Whether this node will make further copies of the volume in that epoch. */
  readonly wantsSpare: (volumeId: string, epoch: number) => boolean
  /** Whether the volume's current data derives from that epoch, so that newer copies supersede that epoch's copies. */
  readonly descendsFrom: (volumeId: string, epoch: number) => boolean
  /**
   * Called before a volume's last complete copy is deleted; may move the data elsewhere.
   * @returns whether to delete it
   */
  readonly release: (tree: Readonly<{ volumeId: string; metadata: TreeMetadata; data: string }>) => Promise<boolean>
}

/**
 * Stores trees: unmounted copies of volumes, in `.trees/VOLUME/TREE/data`. A tree is complete once it has `tree.json`.
 */
export class TreeStore implements StagingFolders {
  readonly #host: Pick<VolumeHost, 'kernel' | 'engine'>
  readonly #files: VolumeFiles
  readonly #root: string
  readonly #held = new Set<string>()
  readonly #spareLock = new Mutex()

  constructor(host: Pick<VolumeHost, 'kernel' | 'engine' | 'files' | 'volumesFolder'>) {
    this.#host = host
    this.#files = host.files
    this.#root = join(host.volumesFolder, TREES_FOLDER)
  }

  /** The folder that holds all trees of a volume. */
  folderOfTrees(volumeId: string): string {
    return join(this.#root, volumeId)
  }

  dataOf(volumeId: string, treeId: string): string {
    return join(this.#folderOf(volumeId, treeId), 'data')
  }

  async open(volumeId: string, treeId: string): Promise<string> {
    await this.#host.engine.disks.require(this.#root)
    // Mode 0700 keeps other users out: the copied files have the owners and setuid bits that containers gave them.
    await this.#files.makeFolder(this.#folderOf(volumeId, treeId), 0o700)
    await this.#files.makeFolder(this.dataOf(volumeId, treeId), 0o755)
    return this.dataOf(volumeId, treeId)
  }

  async complete(volumeId: string, treeId: string, metadata: TreeMetadata = {}): Promise<void> {
    await this.#host.kernel.mounts.sync(this.dataOf(volumeId, treeId))
    await this.#files.writeJson(join(this.#folderOf(volumeId, treeId), 'tree.json'), metadata)
  }

  /** Reads a tree's metadata; undefined unless the tree is complete. */
  async metadataOf(volumeId: string, treeId: string): Promise<TreeMetadata | undefined> {
    if (treeId === '' || !this.#files.exists(this.dataOf(volumeId, treeId))) return undefined
    return this.#files.readJson<TreeMetadata>(join(this.#folderOf(volumeId, treeId), 'tree.json'))
  }

  /** Protects temporary trees, which no record refers to, from cleanup. Disposing the result deletes them. */
  hold(treeId: string, volumeIds: readonly string[]): AsyncDisposable {
    this.#held.add(treeId)
    return {
      [Symbol.asyncDispose]: async () => {
        for (const volumeId of volumeIds) await this.remove(volumeId, treeId)
        this.#held.delete(treeId)
      },
    }
  }

  /**
   * Reuses the volume's spare (its second-newest copy) as the starting point of a new copy.
   * @returns its `sinceMs`; undefined if there is none of this epoch
   */
  async takeSpare(id: string, epoch: number, treeId: string): Promise<number | undefined> {
    return this.#spareLock.run(async () => {
      const source = (await this.#spareMetadata(id))?.source
      if (source?.epoch !== epoch) return undefined
      this.#files.rename(this.#folderOf(id, SPARE_TREE_ID), this.#folderOf(id, treeId))
      // Sync the rename, or a power failure could leave a half-updated copy under the spare's name.
      await this.#files.syncFolder(join(this.#root, id))
      return source.sinceMs
    })
  }

  /** Deletes all unneeded copies, except for one spare per volume. @returns false if a deletion had to be postponed */
  async retain({ isWanted, wantsSpare, descendsFrom, release }: TreeRetention): Promise<boolean> {
    let isDone = true
    for (const volumeId of await this.#idsIn(this.#root)) {
      const isSpare = (metadata: TreeMetadata | undefined): boolean =>
        metadata?.source !== undefined && wantsSpare(volumeId, metadata.source.epoch)
      const spare = this.#folderOf(volumeId, SPARE_TREE_ID)
      await this.#spareLock.run(async () => {
        if (this.#files.exists(spare) && !isSpare(await this.#spareMetadata(volumeId)))
          await this.remove(volumeId, SPARE_TREE_ID)
      })
      const trees = await this.#treesOf(volumeId)
      for (const [at, { treeId, metadata }] of trees.entries()) {
        if (isWanted(treeId) || this.#held.has(treeId)) continue
        const isReplaced =
          trees.slice(at + 1).some(later => later.metadata?.copyOf !== undefined) &&
          descendsFrom(volumeId, metadata?.source?.epoch ?? 0)
        if (isReplaced && isSpare(metadata) && !this.#files.exists(spare)) {
          const folder = this.#folderOf(volumeId, treeId)
          this.#files.rename(join(folder, 'tree.json'), join(folder, 'spare.json'))
          this.#files.rename(folder, spare)
          continue
        }
        if (
          metadata === undefined ||
          isReplaced ||
          (await release({ volumeId, metadata, data: this.dataOf(volumeId, treeId) }))
        )
          await this.remove(volumeId, treeId)
        else isDone = false
      }
    }
    return isDone
  }

  /** Lists the volume's copies, oldest first, excluding the spare. */
  async #treesOf(volumeId: string): Promise<readonly { readonly treeId: string; readonly metadata?: TreeMetadata }[]> {
    const trees: { treeId: string; metadata?: TreeMetadata }[] = []
    for (const treeId of await this.#idsIn(join(this.#root, volumeId))) {
      const metadata = await this.metadataOf(volumeId, treeId)
      if (treeId !== SPARE_TREE_ID) trees.push({ treeId, ...(metadata && { metadata }) })
    }
    const none = { epoch: 0, sinceMs: 0 }
    return trees.sort((...pair) => {
      const [a = none, b = none] = pair.map(({ metadata }) => metadata?.source)
      return a.epoch - b.epoch || a.sinceMs - b.sinceMs
    })
  }

  async remove(volumeId: string, treeId: string): Promise<void> {
    // Delete the metadata first, so that a half-deleted tree does not count as complete. `rm` is several times faster
    // than Node's fs.rm().
    const folder = this.#folderOf(volumeId, treeId)
    const metadataFiles = ['tree.json', 'spare.json'].map(name => join(folder, name))
    await this.#host.kernel.processes.run(['rm', '-rf', '--one-file-system', '--', ...metadataFiles, folder])
    await this.#files.removeIfEmpty(join(this.#root, volumeId))
  }

  async #idsIn(folder: string): Promise<readonly string[]> {
    return (await this.#files.foldersIn(folder)).filter(name => ID_PATTERN.test(name))
  }

  #spareMetadata(volumeId: string): Promise<TreeMetadata | undefined> {
    return this.#files.readJson<TreeMetadata>(join(this.#folderOf(volumeId, SPARE_TREE_ID), 'spare.json'))
  }

  #folderOf(volumeId: string, treeId: string): string {
    if (!ID_PATTERN.test(volumeId) || !ID_PATTERN.test(treeId))
      throw new ShoalError('invalid-argument', 'malformed-message', `${volumeId}/${treeId} is no id of a volume's copy`)
    return join(this.#root, volumeId, treeId)
  }
}
