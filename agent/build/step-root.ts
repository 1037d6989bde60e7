import { readdir } from 'node:fs/promises'
import { ConfinedRoot } from '../engine/files/confined-root.ts'
import type { MappedFolders } from '../engine/files/mapped-folders.ts'
import type { Graft } from '../engine/files/pack-arguments.ts'
import type { Layer, LayerStore } from '../engine/image/layer-store.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { SharedFiles } from './copy/shared-files.ts'
import type { BorrowedSnapshot, Snapshotter } from '../engine/snapshot/snapshotter.ts'

export interface StepRootParts {
  readonly snapshotter: Snapshotter
  readonly layers: LayerStore
}

/**
 * A writable root file system for a build step that runs no process. Dispose discards the changes unless keep() made a
 * layer of them. After a crash, the next start removes the snapshot, since no container owns it.
 */
export class StepRoot implements AsyncDisposable {
  readonly root: string
  readonly #id: string
  readonly #borrowed: BorrowedSnapshot
  readonly #parts: StepRootParts

  private constructor(id: string, borrowed: BorrowedSnapshot, parts: StepRootParts) {
    this.#id = id
    this.#borrowed = borrowed
    this.#parts = parts
    this.root = borrowed.root
  }

  /**
   * @param layers directories, bottom first
   * @param mapped view with the owners that a container sees
   */
  static async open(
    id: string,
    layers: readonly string[],
    parts: StepRootParts,
    mapped?: MappedFolders,
  ): Promise<StepRoot> {
    await parts.snapshotter.prepare(id, layers, { isVolatile: true })
    return new StepRoot(id, await parts.snapshotter.borrow(id, layers, mapped), parts)
  }

  /**
   * Makes a layer of the changes; undefined when there are none. The root must not be used afterwards.
   * @param shared files to put into the layer
   */
  async keep(shared?: SharedFiles): Promise<Layer | undefined> {
    const upper = changesOf(this.#parts.snapshotter, this.#id)
    await this.#borrowed[Symbol.asyncDispose]()
    await shared?.place(upper, this.root)
    if ((await readdir(upper)).length === 0) return undefined
    return takeLayer(upper, this.#parts.layers)
  }

  /** As keep(), with further files in a directory that the step has made or touched. */
  async keepWith(graft: Graft): Promise<Layer> {
    await this.#borrowed[Symbol.asyncDispose]()
    return this.#parts.layers.addGrafted(changesOf(this.#parts.snapshotter, this.#id), graft)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#borrowed[Symbol.asyncDispose]()
    await this.#parts.snapshotter.remove(this.#id)
  }
}

/** @throws `no-changes` (not-implemented) when the storage driver keeps no separate changes */
export function changesOf(snapshotter: Snapshotter, id: string): string {
  const upper = snapshotter.changesDirectory(id)
  if (upper === undefined)
    throw new ShoalError(
      'not-implemented',
      'no-changes',
      `the storage driver ${snapshotter.driver} does not keep what a container changes; use overlay`,
    )
  return upper
}

/**
 * Makes a layer of an overlay's upper directory by moving it, since both have the same format. It must not be mounted.
 * With `copies` the original stays.
 */
export async function takeLayer(upper: string, layers: LayerStore, { copies } = { copies: false }): Promise<Layer> {
  await using root = await ConfinedRoot.open(upper, { writable: false })
  const tar = layers.trees.pack(await root.find('/', { follow: true }), { root, name: '', selection: 'layer' })
  return copies ? await layers.add(tar) : await layers.adopt(upper, tar)
}
