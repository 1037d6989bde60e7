/** Checks and applies changes to a volume. Nothing else may write to the volume meanwhile. */
import { constants, createReadStream } from 'node:fs'
import { lchown, mkdir, open, rename, rm, rmdir, symlink, unlink, writeFile } from 'node:fs/promises'
import type { ConfinedRoot } from '../../../../../agent/engine/files/confined-root.ts'
import { FOLDER, LINK, MISSING, parentOf, type FileState } from '../../../../api/engine/sent-files.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { isOpenForWriting } from '../../../../platform/files/open-for-writing.ts'
import { describeFile, openPath } from './find-files.ts'
import type { StagedChange } from './receive-changes.ts'

const { O_NOFOLLOW, O_NONBLOCK, O_TRUNC, O_WRONLY } = constants

/**
 * Applies all changes, or none if one of them would lose what a container has written or is about to write.
 * @param assertAlone throws once others may write again. The changes made until then stay, each of them complete.
 * @throws ShoalError `files-changed`
 */
export async function applyChanges(
  root: ConfinedRoot,
  changes: readonly StagedChange[],
  assertAlone: () => void,
): Promise<void> {
  const byPath = new Map(changes.map(change => [change.Path, change]))
  for (const change of changes) await check(root, change, byPath)
  const parentsFirst = changes.toSorted((a, b) => a.Path.length - b.Path.length)
  for (const { Path, Before } of parentsFirst.filter(needsRemoval).reverse()) {
    await using parent = await openParent(root, Path)
    assertAlone()
    await (Before.Content === FOLDER ? rmdir : unlink)(parent.entry)
  }
  for (const change of parentsFirst) {
    if (change.After === undefined) continue
    await using parent = await openParent(root, change.Path)
    assertAlone()
    await write(parent.entry, change, change.After)
  }
}

async function check(
  root: ConfinedRoot,
  { Path, Before, After }: StagedChange,
  all: ReadonlyMap<string, StagedChange>,
): Promise<void> {
  await using file = await openPath(root, Path)
  const { Content, Entries } = await describeFile(file)
  if (Content !== Before.Content || Entries !== Before.Entries) throw changedMeanwhile(Path)
  // Later writes through the open descriptor would go to a file that no longer has a name.
  if (file?.stat.isFile() === true && (await isOpenForWriting(file.path)))
    throw new ShoalError('conflict', 'files-changed', `a container has ${Path} open for writing: stop it first`)
  if (After === undefined || all.get(parentOf(Path))?.After?.Content === FOLDER) return
  await using _ = await openParent(root, Path)
}

/** rename(2) replaces a file or a link in one step, but not a folder, nor anything by a folder. */
function needsRemoval({ Before, After }: StagedChange): boolean {
  if (Before.Content === MISSING) return false
  return After === undefined || (Before.Content === FOLDER) !== (After.Content === FOLDER)
}

/** Holds the parent folder of a path. `entry` names the path's last part in it, through no link. */
export async function openParent(
  root: ConfinedRoot,
  path: string,
): Promise<AsyncDisposable & { readonly entry: string }> {
  const parent = await openPath(root, parentOf(path))
  const dispose = async (): Promise<void> => parent?.[Symbol.asyncDispose]()
  if (parent?.stat.isDirectory() === true)
    return { entry: `${parent.path}/${path.split('/').at(-1) || '.'}`, [Symbol.asyncDispose]: dispose }
  await dispose()
  throw changedMeanwhile(parentOf(path))
}

async function write(entry: string, { Before, IsMounted, staged }: StagedChange, after: FileState): Promise<void> {
  if (staged !== undefined) {
    const isInPlace = IsMounted === true && /^[0-9a-f]{64}$/.test(Before.Content)
    if (!isInPlace) return moveIn(staged, entry, after)
    await writeFile(entry, createReadStream(staged), { flag: O_WRONLY | O_TRUNC | O_NOFOLLOW })
  } else if (after.Content !== FOLDER) {
    await rm(entry, { force: true })
    await symlink(after.Content.slice(LINK.length), entry)
    return lchown(entry, after.Uid, after.Gid)
  } else if (Before.Content !== FOLDER) await mkdir(entry)
  await setAccess(entry, after)
}

async function moveIn(staged: string, entry: string, access: FileState): Promise<void> {
  await setAccess(staged, access)
  try {
    await rename(staged, entry)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error
    // The volume has a disk of its own.
    await rm(entry, { force: true })
    await writeFile(entry, createReadStream(staged), { flag: 'wx', mode: 0o600 })
    await setAccess(entry, access)
  }
}

export async function setAccess(path: string, { Uid, Gid, Mode }: Omit<FileState, 'Content'>): Promise<void> {
  const file = await open(path, O_NOFOLLOW | O_NONBLOCK)
  try {
    await file.chown(Uid, Gid)
    await file.chmod(Mode & 0o7777)
  } finally {
    await file.close()
  }
}

function changedMeanwhile(path: string): ShoalError {
  return new ShoalError('conflict', 'files-changed', `a container has just changed ${path || 'the folder'}; try again`)
}
