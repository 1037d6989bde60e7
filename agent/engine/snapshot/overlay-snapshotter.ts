import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { makeDirectory } from '../../disk/durable-file.ts'
import { FileTrees } from '../files/file-trees.ts'
import type { MappedFolders } from '../files/mapped-folders.ts'
import type { BorrowedSnapshot, Snapshotter } from './snapshotter.ts'

/** Snapshots as overlay mounts: `<root>/<id>/{upper,work,merged}`. */
export class OverlaySnapshotter implements Snapshotter {
  readonly driver = 'overlay2'
  readonly #root: string
  readonly #mounts: KernelMounts
  readonly #trees: FileTrees
  readonly #mounted = new Set<string>()
  /** Snapshots mounted for a run, not only borrowed. */
  readonly #running = new Set<string>()
  readonly #volatile = new Set<string>()
  readonly #borrowers = new Map<string, number>()
  /** Starts that need a mount of their own, until the last borrower has left. */
  readonly #waiting = new Map<string, readonly (() => void)[]>()
  /** Unmounts in progress. A new mount waits for them, or it would be unmounted too. */
  readonly #unmounting = new Map<string, Promise<void>>()

  constructor(root: string, mounts: KernelMounts, trees = new FileTrees(mounts)) {
    this.#trees = trees
    this.#root = root
    this.#mounts = mounts
  }

  async prepare(id: string, _layers?: readonly string[], options?: { readonly isVolatile: boolean }): Promise<void> {
    if (options?.isVolatile === true) this.#volatile.add(id)
    const base = join(this.#root, id)
    await makeDirectory(join(base, 'upper'), 0o755)
    await Promise.all([makeDirectory(join(base, 'work')), makeDirectory(join(base, 'merged'))])
  }

  async mount(
    id: string,
    layers: readonly string[],
    mapped?: MappedFolders,
    options: { readonly isMappedAnew?: boolean } = {},
  ): Promise<string> {
    // A borrowed mount still has the owners of the last run.
    while (options.isMappedAnew === true && this.#borrowers.has(id))
      await new Promise<void>(resolve => this.#waiting.set(id, [...(this.#waiting.get(id) ?? []), resolve]))
    this.#running.add(id)
    return this.#mount(id, layers, mapped)
  }

  async borrow(id: string, layers: readonly string[], mapped?: MappedFolders): Promise<BorrowedSnapshot> {
    this.#borrowers.set(id, (this.#borrowers.get(id) ?? 0) + 1)
    let isReturned = false
    const giveBack = async (): Promise<void> => {
      if (isReturned) return
      isReturned = true
      const left = (this.#borrowers.get(id) ?? 1) - 1
      if (left > 0) {
        this.#borrowers.set(id, left)
        return
      }
      this.#borrowers.delete(id)
      if (!this.#running.has(id)) await this.#unmount(id)
      for (const resolve of this.#waiting.get(id) ?? []) resolve()
      this.#waiting.delete(id)
    }
    try {
      return { root: await this.#mount(id, layers, mapped), [Symbol.asyncDispose]: giveBack }
    } catch (error) {
      await giveBack()
      throw error
    }
  }

  async #mount(id: string, layers: readonly string[], mapped: MappedFolders | undefined): Promise<string> {
    await this.#unmounting.get(id)
    const base = join(this.#root, id)
    const target = join(base, 'merged')
    if (this.#mounted.has(id)) return target
    // overlay needs a lower directory, also for an image without layers.
    // A layer that an image has twice is mounted once, at its upper place: the lower one is not visible.
    const lower = layers.length === 0 ? [join(base, 'empty')] : [...new Set([...layers].reverse())]
    if (layers.length === 0) await makeDirectory(join(base, 'empty'))
    const view = (path: string): string => mapped?.view(path) ?? path
    this.#mounts.overlay({
      lower: lower.map(view),
      upper: view(join(base, 'upper')),
      work: view(join(base, 'work')),
      target,
      isVolatile: this.#volatile.has(id),
    })
    this.#mounted.add(id)
    return target
  }

  async unmount(id: string): Promise<void> {
    this.#running.delete(id)
    // A borrowed mount stays: a lazy unmount would only hide it, and a second overlay mount with the same upper
    // directory is unsafe.
    if (!this.#borrowers.has(id)) await this.#unmount(id)
  }

  async #unmount(id: string): Promise<void> {
    if (!this.#mounted.has(id)) return
    this.#mounted.delete(id)
    const unmounting = this.#mounts.unmount(join(this.#root, id, 'merged')).finally(() => this.#unmounting.delete(id))
    this.#unmounting.set(id, unmounting)
    await unmounting
  }

  async remove(id: string): Promise<void> {
    this.#volatile.delete(id)
    this.#running.delete(id)
    await this.#unmount(id)
    await this.#unmounting.get(id)
    await this.#trees.remove(join(this.#root, id))
  }

  async retain(ids: ReadonlySet<string>, running: ReadonlySet<string>): Promise<void> {
    for (const target of this.#mounts.under(this.#root)) {
      // An operator's disk for all writable layers.
      if (target === this.#root) continue
      const id = target.slice(this.#root.length + 1).split('/')[0] ?? ''
      if (running.has(id)) {
        this.#mounted.add(id)
        this.#running.add(id)
      } else await this.#mounts.unmount(target)
    }
    if (!existsSync(this.#root)) return
    for (const id of await readdir(this.#root)) if (!ids.has(id)) await this.remove(id)
  }

  directories(id: string, layers: readonly string[]): Readonly<Record<string, string>> {
    const base = join(this.#root, id)
    return {
      LowerDir: [...layers].reverse().join(':'),
      MergedDir: join(base, 'merged'),
      UpperDir: join(base, 'upper'),
      WorkDir: join(base, 'work'),
    }
  }

  sizeBytes(id: string): Promise<number> {
    return this.#trees.usage(join(this.#root, id, 'upper'))
  }
  changesDirectory(id: string): string {
    return join(this.#root, id, 'upper')
  }
}
