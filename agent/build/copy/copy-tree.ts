import { constants } from 'node:fs'
import { chmod, copyFile, lchown, link, lstat, lutimes, mkdir, rm, symlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ShoalError } from '../../../src/base/errors.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { removeTree } from '../../disk/remove-tree.ts'
import { linkTextOf, namesIn, pathOf } from '../../engine/files/file-name.ts'
import { KEPT_ATTRIBUTE } from '../../engine/files/pack-tree.ts'
import { readAhead } from '../../engine/files/read-ahead.ts'
import type { CopyFilter } from './copy-filter.ts'
import type { FileMode } from './file-mode.ts'
import type { SharedFiles } from './shared-files.ts'

export interface Owner {
  readonly uid: number
  readonly gid: number
}

export interface CopyTreeOptions {
  readonly mounts: Pick<KernelMounts, 'attribute' | 'setAttribute' | 'makeNode'>
  /** New owner for every copied file and directory; undefined keeps theirs. */
  readonly owner: Owner | undefined
  /** New permissions for every copied file and directory; undefined keeps them. */
  readonly mode: FileMode | undefined
  readonly filter: CopyFilter
  /** Takes over large files without a copy, where it can. */
  readonly shared?: SharedFiles | undefined
}

/** Owner of directories that a copy needs and the source does not have. */
export const ROOT: Owner = { uid: 0, gid: 0 }

/**
 * Copies a file, or the contents of a directory, into another tree. Neither tree may change meanwhile, and links in
 * `target` must be resolved: the copy replaces links and never follows them.
 */
export async function copyTree(source: string, target: string, options: CopyTreeOptions): Promise<void> {
  const stat = await lstat(pathOf(source))
  const isDirectory = stat.isDirectory()
  await makeDirectories(isDirectory ? target : dirname(target), options.owner ?? ROOT)
  const copying = { ...options, linked: new Map<string, string>() }
  const folder: Folder = { source, target, isMade: true, above: undefined }
  if (!isDirectory) return copyOne(source, target, '', folder, copying)
  await copyEntries(folder, '', copying)
  await lutimes(pathOf(target), stat.atime, stat.mtime)
}

interface Copying extends CopyTreeOptions {
  /** Hard links: device and inode of the source -> path of its first copy. */
  readonly linked: Map<string, string>
}

/** A directory of the source. One that the filter does not take is made when something below it is. */
interface Folder {
  readonly source: string
  readonly target: string
  readonly above: Folder | undefined
  isMade: boolean
}

/** Creates a directory and its parents; existing ones stay unchanged. @throws `not-a-directory` */
export async function makeDirectories(path: string, owner: Owner): Promise<void> {
  const found = await lstat(pathOf(path)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined
    throw error
  })
  if (found?.isDirectory() === true) return
  if (found !== undefined) throw new ShoalError('invalid-argument', 'not-a-directory', `mkdir ${path}: not a directory`)
  await makeDirectories(dirname(path), owner)
  await mkdir(pathOf(path), { mode: 0o755 })
  await lchown(pathOf(path), owner.uid, owner.gid)
}

async function copyEntries(folder: Folder, prefix: string, copying: Copying): Promise<void> {
  const names = await namesIn(folder.source)
  const copy = async (name: string): Promise<(() => Promise<void>) | undefined> => {
    const path = prefix === '' ? name : `${prefix}/${name}`
    const one = [join(folder.source, name), join(folder.target, name), path, folder, copying] as const
    const stat = await lstat(pathOf(one[0]))
    // Only independent files are copied in parallel. Others wait for the entries before them.
    if (!stat.isFile() || stat.nlink > 1 || !folder.isMade) return () => copyOne(...one)
    await copyOne(...one)
    return undefined
  }
  for await (const later of readAhead(names, copy, async () => Promise.resolve())) await later?.()
}

async function copyOne(source: string, target: string, path: string, above: Folder, copying: Copying): Promise<void> {
  const { mounts, linked, filter } = copying
  const stat = await lstat(pathOf(source))
  const isTaken = path === '' || filter.takes(path)
  if (stat.isDirectory()) {
    const folder: Folder = { source, target, above, isMade: false }
    if (isTaken) await makeFolder(folder, copying)
    if (filter.enters(path)) await copyEntries(folder, path, copying)
    if (folder.isMade) await lutimes(pathOf(target), stat.atime, stat.mtime)
    return
  }
  if (!isTaken || stat.isSocket()) return
  await makeFolder(above, copying)
  const owner = copying.owner ?? stat
  const mode = copying.mode?.(stat.mode & 0o7777, false) ?? stat.mode & 0o7777
  const clear = async (): Promise<void> => {
    await removeTree(pathOf(target))
  }
  // Tries the copy first, because the target rarely exists and its directory usually does.
  if (!stat.isFile() || stat.nlink > 1) await clear()
  const key = `${stat.dev}:${stat.ino}`
  const first = stat.nlink > 1 ? linked.get(key) : undefined
  if (first !== undefined) {
    await link(pathOf(first), pathOf(target))
    copying.shared?.repeat(first, target)
    return
  }
  if (stat.nlink > 1) linked.set(key, target)
  if (stat.isSymbolicLink()) {
    await symlink(pathOf(await linkTextOf(source)), pathOf(target))
    await lchown(pathOf(target), owner.uid, owner.gid)
  } else if (stat.isFile()) {
    const isSame = copying.mode === undefined && owner.uid === stat.uid && owner.gid === stat.gid
    if (isSame && (await copying.shared?.take(source, target, stat)) === true) return
    const copy = async (): Promise<void> =>
      copyFile(pathOf(source), pathOf(target), constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE)
    await copy().catch(async (error: NodeJS.ErrnoException) => {
      if (!['EEXIST', 'ENOENT', 'ENOTDIR'].includes(error.code ?? '')) throw error
      await clear()
      await copy()
    })
    await lchown(pathOf(target), owner.uid, owner.gid)
    await chmod(pathOf(target), mode)
    const capability = mounts.attribute(source, KEPT_ATTRIBUTE)
    if (capability !== undefined) mounts.setAttribute(target, KEPT_ATTRIBUTE, capability)
  } else {
    mounts.makeNode(target, (stat.mode & ~0o7777) | mode, deviceOf(stat.rdev))
    await lchown(pathOf(target), owner.uid, owner.gid)
    // mknod(2) applies the umask.
    await chmod(pathOf(target), mode)
  }
  await lutimes(pathOf(target), stat.atime, stat.mtime)
}

/** Makes a directory with the owner and permissions of its source, and those above it. */
async function makeFolder(folder: Folder, copying: Copying): Promise<void> {
  if (folder.isMade) return
  if (folder.above !== undefined) await makeFolder(folder.above, copying)
  const { source, target } = folder
  const stat = await lstat(pathOf(source))
  const found = await lstat(pathOf(target)).catch(() => undefined)
  if (found !== undefined && !found.isDirectory()) await rm(pathOf(target))
  if (found?.isDirectory() !== true) await mkdir(pathOf(target))
  const owner = copying.owner ?? stat
  await lchown(pathOf(target), owner.uid, owner.gid)
  await chmod(pathOf(target), copying.mode?.(stat.mode & 0o7777, true) ?? stat.mode & 0o7777)
  folder.isMade = true
}

/** dev_t of Linux: 12 bits of the minor number are split around the major. */
function deviceOf(rdev: number): { readonly major: number; readonly minor: number } {
  return { major: (rdev >> 8) & 0xfff, minor: (rdev & 0xff) | ((rdev >> 12) & 0xfff00) }
}
