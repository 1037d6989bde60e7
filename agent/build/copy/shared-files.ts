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
  /** In its layer. */
  readonly source: string
  /** Below the root of the step. */
  readonly target: string
}

export interface SharedFilesParts {
  /** Mounted layers that a COPY --from reads, and their directories, bottom first. */
  readonly root: string
  readonly directories: readonly string[]
  /** Layers below the new one. */
  readonly below: readonly { readonly directory: string; readonly layer: Layer }[]
  readonly processes: Pick<KernelProcesses, 'run'>
  readonly mounts: Pick<KernelMounts, 'attributes' | 'setAttribute'>
}

/**
 * Large files that a COPY takes over from another layer by a hard link, since layers never change. The step has empty
 * files in their places until its root is unmounted, because an overlay links only what is in it.
 */
export class SharedFiles {
  readonly #parts: SharedFilesParts
  readonly #files: SharedFile[] = []

  constructor(parts: SharedFilesParts) {
    this.#parts = parts
  }

  /** @returns whether the file need not be copied */
  async take(source: string, target: string, stat: Stats): Promise<boolean> {
    const { root } = this.#parts
    if (stat.size < SHARED_BYTES_MIN || !source.startsWith(`${root}/`)) return false
    const found = await this.#findInLayers(source.slice(root.length), stat)
    if (found === undefined || (await this.#isBelow(stat))) return false
    try {
      await writeFile(pathOf(target), '', { flag: 'wx' })
    } catch {
      return false
    }
    this.#files.push({ source: found, target })
    return true
  }

  /** Notes a hard link to a file that may have been taken. */
  repeat(first: string, target: string): void {
    const file = this.#files.find(each => each.target === first)
    if (file !== undefined) this.#files.push({ ...file, target })
  }

  /** Puts the files into the new layer. @param stepRoot where it was mounted while they were taken */
  async place(upper: string, stepRoot: string): Promise<void> {
    for (const { source, target } of this.#files) {
      const path = join(upper, target.slice(stepRoot.length))
      const folder = pathOf(dirname(path))
      const { atime, mtime } = await lstat(folder)
      await rm(pathOf(path))
      await link(pathOf(source), pathOf(path)).catch(() => copyWhole(source, path, this.#parts.mounts))
      await lutimes(folder, atime, mtime)
    }
  }

  async #findInLayers(path: string, stat: Stats): Promise<string | undefined> {
    const directory = await topmostWith(path, this.#parts.directories)
    if (directory === undefined) return undefined
    const { ino, size } = await lstat(pathOf(join(directory, path)))
    return ino === stat.ino && size === stat.size ? join(directory, path) : undefined
  }

  /** Whether the image has the same file already. Two names of it would look like hard links to programs. */
  async #isBelow({ ino, size }: Stats): Promise<boolean> {
    for (const { directory, layer } of this.#parts.below) {
      if (layer.sizeBytes < size) continue
      const found = await this.#parts.processes.run(['find', directory, '-xdev', '-inum', String(ino)])
      if (found.code !== 0 || found.stdout.length > 0) return true
    }
    return false
  }
}

/** Where the file system allows no link, or no further one. */
async function copyWhole(source: string, target: string, mounts: SharedFilesParts['mounts']): Promise<void> {
  const stat = await lstat(pathOf(source))
  await copyFile(pathOf(source), pathOf(target))
  await lchown(pathOf(target), stat.uid, stat.gid)
  await chmod(pathOf(target), stat.mode & 0o7777)
  for (const [name, value] of carriedAttributes(mounts, source)) mounts.setAttribute(target, name, value)
  await lutimes(pathOf(target), stat.atime, stat.mtime)
}
