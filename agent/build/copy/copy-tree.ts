import { constants, lstatSync, type Stats } from 'node:fs'
import { chmod, copyFile, lchown, link, lutimes, mkdir, symlink, unlink, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { deviceNumbers } from '../../engine/runtime/host-devices.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { removeTree } from '../../disk/remove-tree.ts'
import { linkTextOf, namesIn, pathOf } from '../../engine/files/file-name.ts'
import { KEPT_ATTRIBUTE } from '../../engine/files/pack-tree.ts'
import { readAhead } from '../../engine/files/read-ahead.ts'
import { carriedAttributes } from './carried-attributes.ts'
import { copyFailed } from './copy-failed.ts'
import type { CopyFilter } from './copy-filter.ts'
import type { Owner } from './copy-owner.ts'
import type { FileMode } from './file-mode.ts'
import { makeDirectories } from './make-directories.ts'
import type { SharedFiles } from './shared-files.ts'
import { statOf } from './source-tree.ts'
import { TimeSlicer } from './time-slicer.ts'

export interface CopyTreeOptions {
  readonly mounts: Pick<KernelMounts, 'attributes' | 'setAttribute' | 'makeNode'>
  /** New owner for every copied file and directory; undefined keeps theirs. */
  readonly owner: Owner | undefined
  /** New permissions for every copied file and directory; undefined keeps them. */
  readonly mode: FileMode | undefined
  readonly filter: CopyFilter
  /** As `Dialect.copiesByArchive`. */
  readonly isAsArchive?: boolean
  /** Takes over large files without a copy, where it can. */
  readonly shared?: SharedFiles | undefined
  readonly signal?: AbortSignal
}

/**
 * Copies a file, or the contents of a directory, into another tree. Neither tree may change meanwhile, and links in
 * `target` must be resolved: the copy never follows one. The target directory gets only the time of its source.
 * @throws `copy-failed` where a directory would replace another kind of file, or the reverse
 */
export async function copyTree(source: string, target: string, options: CopyTreeOptions): Promise<void> {
  const stat = lstatSync(pathOf(source))
  await makeDirectories(stat.isDirectory() ? target : dirname(target), { owner: options.owner })
  const copier = new Copier(options)
  const start = { source, target, path: '', stat, above: undefined, isThere: true, isNew: false }
  if (!stat.isDirectory()) return copier.copyFile(start)
  await copier.copyEntries(start)
  await copyTimes(stat, target)
}

/** Gives a file the times of another, also with their fractions, and before 1970. */
export async function copyTimes({ atimeMs, mtimeMs }: Stats, target: string): Promise<void> {
  await lutimes(pathOf(target), String(atimeMs / 1000), String(mtimeMs / 1000))
}

interface Entry {
  readonly source: string
  readonly target: string
  /** What the filter knows it by. */
  readonly path: string
  readonly stat: Stats
  readonly above: Entry | undefined
  /** Of a directory. One that the filter does not take is made when something below it is. */
  isThere: boolean
  isNew: boolean
}

class Copier {
  readonly #options: CopyTreeOptions
  readonly #slicer: TimeSlicer
  /** Files with further names to come, by inode. */
  readonly #linked = new Map<number, { readonly target: string; left: number }>()

  constructor(options: CopyTreeOptions) {
    this.#options = options
    this.#slicer = new TimeSlicer(options.signal)
  }

  async copyEntries(above: Entry): Promise<void> {
    const begin = async (name: string): Promise<Entry | undefined> => {
      if (this.#slicer.isOver()) await this.#slicer.next()
      const path = above.path === '' ? name : `${above.path}/${name}`
      const [source, target] = [`${above.source}/${name}`, `${above.target}/${name}`]
      const stat = lstatSync(pathOf(source))
      const entry = { source, target, path, stat, above, isThere: false, isNew: false }
      if (!stat.isDirectory() && !this.#options.filter.takes(path)) return undefined
      // Only independent files are copied in parallel. Others wait for the entries before them.
      if (!stat.isFile() || stat.nlink > 1 || !above.isThere) return entry
      await this.copyFile(entry)
      return undefined
    }
    for await (const entry of readAhead(await namesIn(above.source), begin, async () => Promise.resolve()))
      if (entry !== undefined) await (entry.stat.isDirectory() ? this.#copyFolder(entry) : this.copyFile(entry))
  }

  /** Copies anything but a directory. */
  async copyFile(entry: Entry): Promise<void> {
    const { source, target, stat, above } = entry
    const { owner = stat, mode, shared, isAsArchive } = this.#options
    if (above !== undefined) await this.#makeFolder(above)
    const first = this.#firstName(entry)
    if (first !== undefined) {
      await this.#create(target, () => link(pathOf(first), pathOf(target)))
      shared?.repeat(first, target)
      return
    }
    if (stat.isSocket() && isAsArchive === true) return
    const isSame = stat.isFile() && mode === undefined && owner.uid === stat.uid && owner.gid === stat.gid
    if (isSame && (await shared?.take(source, target, stat)) === true) return
    await this.#create(target, () => this.#makeFile(entry))
    await this.#finish(entry)
  }

  async #copyFolder(folder: Entry): Promise<void> {
    const { filter } = this.#options
    const isTaken = filter.takes(folder.path)
    if (isTaken) await this.#makeFolder(folder)
    if (filter.enters(folder.path)) await this.copyEntries(folder)
    if (isTaken || folder.isNew) await this.#finish(folder)
    // A directory of the image that is only on the way gets the permissions of its source, and nothing else.
    else if (folder.isThere) await chmod(pathOf(folder.target), folder.stat.mode & 0o7777)
  }

  async #makeFolder(folder: Entry): Promise<void> {
    if (folder.isThere) return
    if (folder.above !== undefined) await this.#makeFolder(folder.above)
    const found = statOf(folder.target)
    folder.isNew = found?.isDirectory() !== true
    if (found !== undefined && folder.isNew) {
      if (this.#options.isAsArchive !== true) throw copyFailed(`cannot copy to non-directory: ${folder.target}`)
      await unlink(pathOf(folder.target))
    }
    if (folder.isNew) await mkdir(pathOf(folder.target))
    folder.isThere = true
  }

  /** The copy that this file is another name of. */
  #firstName({ stat, target }: Entry): string | undefined {
    if (!stat.isFile() || stat.nlink === 1) return undefined
    const first = this.#linked.get(stat.ino)
    if (first === undefined) this.#linked.set(stat.ino, { target, left: stat.nlink - 1 })
    else if (--first.left === 0) this.#linked.delete(stat.ino)
    return first?.target
  }

  /** Tries first, because the target rarely exists. */
  async #create(target: string, make: () => Promise<void>): Promise<void> {
    try {
      await make()
    } catch (error) {
      const found = statOf(target)
      const code = (error as NodeJS.ErrnoException).code
      if (found === undefined || (code !== 'EEXIST' && code !== 'mknod-failed')) throw error
      if (found.isDirectory() && this.#options.isAsArchive !== true)
        throw copyFailed(`cannot replace to directory ${target} with file`)
      await (found.isDirectory() ? removeTree(pathOf(target)) : unlink(pathOf(target)))
      await make()
    }
  }

  async #makeFile({ source, target, stat }: Entry): Promise<void> {
    if (stat.isFile())
      await copyFile(pathOf(source), pathOf(target), constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE)
    else if (stat.isSymbolicLink()) await symlink(pathOf(await linkTextOf(source)), pathOf(target))
    else if (stat.isSocket()) await writeFile(pathOf(target), '', { flag: 'wx' })
    else this.#options.mounts.makeNode(target, stat.mode, deviceNumbers(stat.rdev))
  }

  /** The owner comes first, since its change takes away capabilities and the set-user-id bit. */
  async #finish({ source, target, stat }: Entry): Promise<void> {
    const { mounts, owner = stat, mode, isAsArchive } = this.#options
    const now = lstatSync(pathOf(target))
    const isOwned = now.uid === owner.uid && now.gid === owner.gid
    if (!isOwned) await lchown(pathOf(target), owner.uid, owner.gid)
    if (!stat.isSymbolicLink()) {
      const wanted = mode?.apply(stat.mode & 0o7777, stat.isDirectory()) ?? stat.mode & 0o7777
      const isKept = (now.mode & 0o7777) === wanted && (isOwned || wanted <= 0o777)
      if (!isKept) await chmod(pathOf(target), wanted)
      for (const [name, value] of carriedAttributes(mounts, source))
        if (isAsArchive !== true || name === KEPT_ATTRIBUTE) mounts.setAttribute(target, name, value)
    }
    await copyTimes(stat, target)
  }
}
