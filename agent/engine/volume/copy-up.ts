import { chmod, chown, constants, lstat, mkdir, open, readdir, rename, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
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

/** In a volume that others may write: the prefix of folders with an unfinished copy, and the folder of a whole one. */
const STAGING = '.shoal-filling-'
const STAGED = '.shoal-filled'

/** Whether a copy is needed: the source is a directory, and the target is empty or has an interrupted copy. */
export async function wantsCopyUp(source: string, target: string): Promise<boolean> {
  const from = await stat(source).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined
    throw error
  })
  if (from?.isDirectory() !== true) return false
  const names = await readdir(target)
  return names.length === 0 || names.some(name => name === STAGED || isStaging(name))
}

/**
 * Fills a volume that other containers or nodes may be filling or writing too. The copy is made in a hidden folder, and
 * the first to be complete is moved into place. So a failure deletes nobody's files, and any node can finish
 * after a crash.
 * @param id unique among all nodes
 */
export async function copyUp(source: string, target: string, id: string, parts: CopyUpParts): Promise<void> {
  const isEmpty = async (): Promise<boolean> => (await readdir(target)).every(isStaging)
  try {
    if (await isEmpty())
      await stageCopy(source, target, id, parts).catch(async (error: unknown) => {
        // A node that finishes first removes the copies of the others.
        if (await isEmpty()) throw error
      })
    await moveStagedIn(target)
    for (const name of (await readdir(target)).filter(isStaging)) await discard(join(target, name))
    await parts.mounts.sync(target)
  } catch (error) {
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

async function stageCopy(source: string, target: string, id: string, parts: CopyUpParts): Promise<void> {
  // Only the owner and mode are needed. A database that starts elsewhere would refuse a folder with a stray entry.
  if ((await readdir(source)).length === 0) return copyTree(source, target, parts)
  const staging = join(target, `${STAGING}${id}`)
  await mkdir(staging, 0o700)
  try {
    await using held = await openSubpath(target, basename(staging))
    await copyTree(source, held.path, parts)
    if (!(await readdir(target)).every(isStaging)) return
    const { uid, gid, mode } = await stat(held.path)
    await chown(target, uid, gid)
    await chmod(target, mode & 0o7777)
    await rename(staging, join(target, STAGED))
  } finally {
    await discard(staging)
  }
}

/** Moves the entries of a complete copy up, except over files that exist. Other nodes may be doing the same. */
async function moveStagedIn(target: string): Promise<void> {
  const staged = join(target, STAGED)
  // A container can put a link there, which must not lead to the host's files.
  const folder = await open(staged, constants.O_DIRECTORY | constants.O_NOFOLLOW).catch(ignoreRace)
  if (folder === undefined) return
  try {
    const held = `/proc/self/fd/${folder.fd}`
    for (const name of (await readdir(held, 'buffer').catch(ignoreRace)) ?? []) {
      const inFolder = (path: string): Buffer => Buffer.concat([Buffer.from(`${path}/`), name])
      if ((await lstat(inFolder(target)).catch(ignoreRace)) === undefined)
        await rename(inFolder(held), inFolder(target)).catch(ignoreRace)
    }
  } finally {
    await folder.close()
  }
  await discard(staged)
}

function ignoreRace(error: NodeJS.ErrnoException): undefined {
  if (!['ENOENT', 'ESTALE', 'ENOTEMPTY', 'ENOTDIR'].includes(error.code ?? '')) throw error
}

/** A folder that its node is still writing may resist removal. That node then removes it. */
async function discard(path: string): Promise<void> {
  await removeTree(path).catch(() => undefined)
}

function isStaging(name: string): boolean {
  return name.startsWith(STAGING)
}

/** Copies with owners, modes, times, links, devices and capabilities. Links lead out of neither directory. */
async function copyTree(source: string, target: string, { mounts, trees }: CopyUpParts): Promise<void> {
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
}

/** As copyUp, for an empty and unused volume: the copy appears atomically. */
export async function fillAtOnce(source: string, target: string, parts: CopyUpParts): Promise<void> {
  const filling = join(dirname(target), FILLING)
  await removeTree(filling)
  await makeDirectory(filling, 0o755)
  await copyTree(source, filling, parts).catch(async (error: unknown) => {
    await removeTree(filling)
    throw error
  })
  // rename(2) can replace an empty directory.
  await rename(filling, target)
}

/** As copyUp, for a subpath. A missing one is left to the start, which reports it. */
export async function fillSubpath(
  source: string,
  { data, subpath }: { readonly data: string; readonly subpath: string },
  id: string,
  parts: CopyUpParts,
): Promise<void> {
  const part = await openSubpath(data, subpath).catch((error: unknown) => {
    if (hasCode(error, 'bad-subpath') || hasCode(error, 'too-many-symlinks')) return undefined
    throw error
  })
  if (part === undefined) return
  await using _ = part
  const isFolder = (await stat(part.path)).isDirectory()
  if (isFolder && (await wantsCopyUp(source, part.path))) await copyUp(source, part.path, id, parts)
}
