import { chown, mkdir } from 'node:fs/promises'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { rootOf, type IdMapping } from '../../kernel/id-mapping.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'

export interface MappedFoldersOptions {
  /** Mount point of the views, each in a folder of the same name. */
  readonly root: string
  /** Parent of the original folders. */
  readonly dataRoot: string
  readonly folders: readonly string[]
  readonly mounts: KernelMounts
}

/**
 * ID-mapped mounts of the engine's folders. Files on disk keep the owners of images and containers, with or without
 * userns-remap; the mounts show the mapped ones (D-490).
 */
export class MappedFolders implements AsyncDisposable {
  readonly ids: IdMapping
  readonly #options: MappedFoldersOptions

  private constructor(ids: IdMapping, options: MappedFoldersOptions) {
    this.ids = ids
    this.#options = options
  }

  /**
   * Mounts the views of existing folders.
   * @throws `mount-failed` (failed-precondition) where the kernel or the file system does not support ID-mapped mounts
   */
  static async open(ids: IdMapping, options: MappedFoldersOptions): Promise<MappedFolders> {
    const { root, dataRoot, folders, mounts } = options
    await closeMappedFolders(root, mounts)
    // Files that a container's root creates belong to the host's root on disk, set-user-id programs included. Only the
    // mapped users may reach them.
    await mkdir(root, { recursive: true, mode: 0o710 })
    await chown(root, 0, rootOf(ids).gid)
    const opened = new MappedFolders(ids, options)
    try {
      for (const folder of folders) {
        const target = join(root, folder)
        await mkdir(target, { recursive: true })
        await mounts.bindMapped(join(dataRoot, folder), target, ids)
      }
      return opened
    } catch (error) {
      await opened[Symbol.asyncDispose]()
      throw error
    }
  }

  /**
   * Translates a path of the engine's folders to its view. Other paths, and mounts on one of the folders, stay
   * unchanged.
   */
  view(path: string): string {
    const { root, dataRoot, folders } = this.#options
    const folder = folders.find(name => path.startsWith(`${join(dataRoot, name)}/`))
    if (folder === undefined) return path
    const viewed = join(root, path.slice(dataRoot.length))
    return isSame(path, viewed) ? viewed : path
  }

  /** Mounts the view of a folder again, after a disk was mounted there. */
  async remount(folder: string): Promise<void> {
    const { root, dataRoot, mounts } = this.#options
    await mounts.unmount(join(root, folder))
    await mounts.bindMapped(join(dataRoot, folder), join(root, folder), this.ids)
  }

  /** Detaches the mounts; running containers keep theirs. */
  async [Symbol.asyncDispose](): Promise<void> {
    await closeMappedFolders(this.#options.root, this.#options.mounts)
  }
}

/** Unmounts the views that a killed daemon left. */
export async function closeMappedFolders(root: string, mounts: Pick<KernelMounts, 'under' | 'unmount'>): Promise<void> {
  for (const target of mounts.under(root)) await mounts.unmount(target)
}

function isSame(path: string, viewed: string): boolean {
  const [there, here] = [statSync(path, { throwIfNoEntry: false }), statSync(viewed, { throwIfNoEntry: false })]
  return there !== undefined && here !== undefined && there.dev === here.dev && there.ino === here.ino
}
