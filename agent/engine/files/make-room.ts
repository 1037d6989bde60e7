import { ShoalError } from '../../../src/base/errors.ts'
import type { TarHeader } from '../../../src/system/tar.ts'
import { removeTree } from '../../disk/remove-tree.ts'
import type { ConfinedRoot, PinnedFile } from './confined-root.ts'
import { pathOf } from './file-name.ts'

/**
 * Removes an existing file at the path of a tar entry. Never follows a link, and refuses if something is mounted at or
 * below the path.
 * @param keepsKind refuses to replace a directory by another kind of file, and vice versa
 * @returns 'directory' if the entry is a directory that exists already; 'changed' if a directory or symlink was
 * removed, so cached paths may be stale
 * @throws `file-in-the-way`
 */
export async function makeRoom(
  root: ConfinedRoot,
  parent: PinnedFile,
  name: string,
  header: ReadHeader,
  keepsKind: boolean,
): Promise<'directory' | 'changed' | 'free'> {
  let existing: PinnedFile
  try {
    existing = await root.child(parent, name)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 'free'
    throw error
  }
  try {
    const isDirectory = existing.stat.isDirectory()
    if (isDirectory && header.type === 'directory') return 'directory'
    if (keepsKind && isDirectory)
      throw inTheWay(`cannot overwrite directory "${existing.name}" with non-directory "${header.name}"`)
    if (keepsKind && header.type === 'directory')
      throw inTheWay(`cannot overwrite non-directory "${existing.name}" with directory "${header.name}"`)
    const mounted = root.place.mounts
      .map(([path]) => `/${path}`)
      .find(path => `${path}/`.startsWith(`${existing.name}/`))
    if (mounted !== undefined)
      throw inTheWay(`unlinkat ${mounted}: device or resource busy: something is mounted there`)
    await removeTree(pathOf(`${parent.path}/${name}`))
    return isDirectory || existing.stat.isSymbolicLink() ? 'changed' : 'free'
  } finally {
    await existing[Symbol.asyncDispose]()
  }
}

function inTheWay(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'file-in-the-way', message)
}

/** A header as tar-stream returns it. Its types omit that `linkname` is null for a link with an empty target. */
export type ReadHeader = Omit<TarHeader, 'linkname'> & { readonly linkname: string | null }
