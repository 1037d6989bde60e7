import { chmod, chown, readdir, rename, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { hasCode, messageOf, ShoalError } from '../../../src/base/errors.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { makeDirectory } from '../../disk/durable-file.ts'
import { removeTree } from '../../disk/remove-tree.ts'
import { ConfinedRoot } from '../files/confined-root.ts'
import type { FileTrees } from '../files/file-trees.ts'
import { openSubpath } from './volume-subpath.ts'
import { FILLING } from './volume-records.ts'

export interface CopyUpParts {
  readonly mounts: Pick<KernelMounts, 'sync'>
  readonly trees: FileTrees
}

/** The unpacking program reports errors as text. */
const REFUSED = /permission denied|not permitted|read-only/i

/** Whether a copy is needed: the source is a directory and the target an empty one. */
export async function wantsCopyUp(source: string, target: string): Promise<boolean> {
  const from = await stat(source).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined
    throw error
  })
  return from?.isDirectory() === true && (await readdir(target)).length === 0
}

/**
 * Copies the contents of an image's directory into a volume, with owners, modes, times, links, devices and
 * capabilities. Links lead out of neither directory. A failure leaves the volume empty.
 */
export async function copyUp(source: string, target: string, { mounts, trees }: CopyUpParts): Promise<void> {
  try {
    await using from = await ConfinedRoot.open(source, { writable: false })
    await using to = await ConfinedRoot.open(target, { writable: true })
    const first = await from.find('/', { follow: true })
    const { uid, gid, mode } = first.stat
    await using directory = await to.find('/', { follow: true })
    await trees.unpack(trees.pack(first, { root: from, name: '' }), directory, {
      root: to,
      noOverwriteDirNonDir: false,
      owner: undefined,
    })
    await chown(target, uid, gid)
    await chmod(target, mode & 0o7777)
    // Synced, because a volume with any contents is never filled again. A power failure must not leave truncated files.
    await mounts.sync(target)
  } catch (error) {
    await emptyDirectory(target)
    if (!REFUSED.test(messageOf(error))) throw error
    throw new ShoalError(
      'permission-denied',
      'volume-copy-refused',
      `failed to populate volume: ${messageOf(error)} (the volume is empty, and its file system does not let root ` +
        "copy the image's files into it, as with root_squash of NFS; mount it with nocopy, or export it with " +
        'no_root_squash)',
      { cause: error },
    )
  }
}

/** As copyUp, for an unused volume: the copy appears atomically. */
export async function fillAtOnce(source: string, target: string, parts: CopyUpParts): Promise<void> {
  const filling = join(dirname(target), FILLING)
  await removeTree(filling)
  await makeDirectory(filling, 0o755)
  await copyUp(source, filling, parts)
  // rename(2) can replace an empty directory.
  await rename(filling, target)
}

/** As copyUp, for a subpath. A missing one is left to the start, which reports it. */
export async function fillSubpath(
  source: string,
  { data, subpath }: { readonly data: string; readonly subpath: string },
  parts: CopyUpParts,
): Promise<void> {
  const part = await openSubpath(data, subpath).catch((error: unknown) => {
    if (hasCode(error, 'bad-subpath') || hasCode(error, 'too-many-symlinks')) return undefined
    throw error
  })
  if (part === undefined) return
  await using _ = part
  const isFolder = (await stat(part.path)).isDirectory()
  if (isFolder && (await wantsCopyUp(source, part.path))) await copyUp(source, part.path, parts)
}

async function emptyDirectory(path: string): Promise<void> {
  for (const name of await readdir(path)) await removeTree(join(path, name))
}
