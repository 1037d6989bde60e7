import { chmod, copyFile, lchown, link, lstat, lutimes, rm, writeFile } from 'node:fs/promises'
import type { Stats } from 'node:fs'
import { dirname, join } from 'node:path'
import type { KernelMounts, KernelProcesses } from '../../kernel/kernel.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import { carriedAttributes } from './carried-attributes.ts'
import { topmostWith } from './layer-checksums.ts'

/** Smaller files are copied: that is as fast, and leaves them without a second link. */
const SHARED_BYTES_MIN = 32 * 1024 * 1024

interface SharedFile {
  /** The file's path in its source layer. */
  readonly source: string
  /** The destination path, under the step's mounted root. */
  readonly target: string
}

export interface SharedFilesDeps {
  /** Mounted layers that a COPY --from reads, and their directories, bottom first. */
  readonly root: string
  readonly directories: readonly string[]
  /** Layers below the new one. */
  readonly below: readonly { readonly directory: string; readonly layer: Layer }[]
  readonly processes: Pick<KernelProcesses, 'run'>
  readonly mounts: Pick<KernelMounts, 'attributes' | 'setAttribute'>
}

/**
 * Hard-links large files from another layer instead of copying them, which is safe because layers never change. Empty
 * placeholders stand in until the step's root is unmounted, since a link cannot cross an overlay mount.
 */
export class SharedFiles {
  readonly #deps: SharedFilesDeps
  readonly #files: SharedFile[] = []

  constructor(deps: SharedFilesDeps) {
    this.#deps = deps
  }

  /** Writes a placeholder if the file can be shared. @returns true if so; otherwise the caller must copy the file */
  async take(source: string, target: string, stat: Stats): Promise<boolean> {
    const { root } = this.#deps
    if (stat.size < SHARED_BYTES_MIN || !source.startsWith(`${root}/`)) return false
    const found = await this.#findInLayers(source.slice(root.length), stat)
    if (found === undefined || (await this.#isInLowerLayer(stat))) return false
    try {
      await writeFile(pathOf(target), '', { flag: 'wx' })
    } catch {
      return false
    }
    this.#files.push({ source: found, target })
    return true
  }

  /** Records that `target` is a hard link to `first`, if `first` is a shared file. */
  repeat(first: string, target: string): void {
    const file = this.#files.find(each => each.target === first)
    if (file !== undefined) this.#files.push({ ...file, target })
  }

  /** Replaces the placeholders in the new layer. @param stepRoot where the layer was mounted during the copy */
  async place(upper: string, stepRoot: string): Promise<void> {
    for (const { source, target } of this.#files) {
      const path = join(upper, target.slice(stepRoot.length))
      const folder = pathOf(dirname(path))
      const { atime, mtime } = await lstat(folder)
      await rm(pathOf(path))
      await link(pathOf(source), pathOf(path)).catch(() => copyWhole(source, path, this.#deps.mounts))
      await lutimes(folder, atime, mtime)
    }
  }

  async #findInLayers(path: string, stat: Stats): Promise<string | undefined> {
    const directory = await topmostWith(path, this.#deps.directories)
    if (directory === undefined) return undefined
    const { ino, size } = await lstat(pathOf(join(directory, path)))
    return ino === stat.ino && size === stat.size ? join(directory, path) : undefined
  }

  /** Whether a lower layer already has this inode. Sharing it again would look like a hard link in containers. */
  async #isInLowerLayer({ ino, size }: Stats): Promise<boolean> {
    for (const { directory, layer } of this.#deps.below) {
      if (layer.sizeBytes < size) continue
      const found = await this.#deps.processes.run(['find', directory, '-xdev', '-inum', String(ino)])
      if (found.code !== 0 || found.stdout.length > 0) return true
    }
    return false
  }
}

/** The fallback for when the file system refuses a hard link. */
async function copyWhole(source: string, target: string, mounts: SharedFilesDeps['mounts']): Promise<void> {
  const stat = await lstat(pathOf(source))
  await copyFile(pathOf(source), pathOf(target))
  await lchown(pathOf(target), stat.uid, stat.gid)
  await chmod(pathOf(target), stat.mode & 0o7777)
  for (const [name, value] of carriedAttributes(mounts, source)) mounts.setAttribute(target, name, value)
  await lutimes(pathOf(target), stat.atime, stat.mtime)
}
