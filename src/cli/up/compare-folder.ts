/**
 * Decides what to send to a folder's volume, from three states of each path: on this computer, as last sent, and in the
 * volume. What differs between the last two is a container's.
 */
import {
  FOLDER,
  LINK,
  MISSING,
  parentOf,
  type FileChange,
  type FileState,
  type FolderChanges,
  type FoundFile,
  type SentFile,
  type SentFiles,
} from '../../api/engine/sent-files.ts'
import { sha256Hex } from '../../system/sha256.ts'
import { hasFiles, ignoredOrigin, type LocalFolder } from './local-folder.ts'

const VERSION_LENGTH = 12
const EXECUTABLE = 0o100
/** The origin of a file whose original is the volume's. */
export const NO_ORIGIN = ''

export interface Comparison extends FolderChanges {
  /** The paths at which a change would replace or delete what a container wrote. If there are any, nothing is sent. */
  readonly conflicts: readonly string[]
  /** The files to be replaced or deleted of which neither git nor this folder had the original. */
  readonly foreign: readonly string[]
}

/**
 * @param mounted the subpaths of the volume that have mounts of their own
 * @param find reads the state of paths in the volume
 */
export async function compareFolder(
  local: LocalFolder,
  before: SentFiles,
  mounted: readonly string[],
  find: (paths: readonly string[]) => Promise<readonly FoundFile[]>,
): Promise<Comparison> {
  const sent = new Map(before.Files.map(file => [file.Path, file]))
  const paths = changedPaths(local, sent, mounted)
  const found = paths.length === 0 ? [] : await find(paths)
  // A file that has been committed since it was sent becomes everybody's.
  const isCommitted = ({ Path, Origin }: SentFile): boolean => Origin !== NO_ORIGIN && isTracked(local.files.get(Path))
  const record = new Map(before.Files.map(file => [file.Path, isCommitted(file) ? withOrigin(file, undefined) : file]))
  const [changes, conflicts, foreign, renewed] = [[] as FileChange[], [] as string[], [] as string[], [] as string[]]
  const deleted = new Map<string, number>()
  // Children come first, because a folder can be deleted only after all its entries.
  for (const [at, path] of [...paths.entries()].reverse()) {
    const [mine, old, there] = [local.files.get(path), sent.get(path), found[at] as FoundFile]
    const step = decide(mine, old, there, there.Entries - (deleted.get(path) ?? 0))
    if (step === 'conflict') conflicts.unshift(path)
    else if (step === 'change') {
      const After = mine && stateAfter(mine, old, there)
      const Before = { Content: there.Content, Entries: there.Entries }
      changes.unshift({ Path: path, Before, After, IsMounted: mounted.includes(path) })
      if (mine === undefined) deleted.set(parentOf(path), (deleted.get(parentOf(path)) ?? 0) + 1)
      if (isFile(there) && isForeign(record.get(path), local)) foreign.unshift(path)
    }
    if (step === 'change' || (mine && old && mine.Content !== old.Content)) renewed.push(path)
    if (mine === undefined) record.delete(path)
    else if (step === 'change' || path === '') record.set(path, mine)
    else if (mine.Content !== old?.Content) record.set(path, isTracked(mine) ? mine : withOrigin(mine, NO_ORIGIN))
    else record.set(path, { ...(record.get(path) as SentFile), Mode: mine.Mode })
  }
  const Versions = { ...before.Versions }
  for (const subpath of ['', ...mounted]) {
    const contents = renewed.filter(path => isAtOrBelow(subpath, path)).map(path => [path, record.get(path)?.Content])
    const version = sha256Hex(JSON.stringify([before.Serial, contents])).slice(0, VERSION_LENGTH)
    if (contents.length > 0) Versions[subpath] = version
  }
  const Sent = { Serial: before.Serial + 1, Files: [...record.values()], Versions }
  return { Changes: changes, Sent, conflicts, foreign }
}

/** The paths that have changed on this computer since they were sent, and the folders that they need. Parents first. */
function changedPaths(
  local: LocalFolder,
  sent: ReadonlyMap<string, SentFile>,
  mounted: readonly string[],
): readonly string[] {
  const { files, isLeftOut } = local
  const paths = new Set<string>()
  for (const file of files.values())
    if (hasChanged(file, sent.get(file.Path))) for (const path of withParents(file.Path)) paths.add(path)
  // Other computers never had an untracked file. A folder without any files has been cleared away, not edited.
  const isCleared = !hasFiles(local)
  for (const file of sent.values()) {
    const { Path: path } = file
    const isGone = path !== '' && !files.has(path) && !isLeftOut(path) && !mounted.includes(path)
    const isOwn = !isForeign(file, local) || local.forced?.has(path) === true
    if (isGone && (isTracked(file) || (isOwn && !isCleared))) paths.add(path)
  }
  return [...paths].sort()
}

/** Whether neither git nor this folder has the original of a file. Any computer can make build output again. */
function isForeign(file: SentFile | undefined, local: LocalFolder): boolean {
  if (file?.Origin === undefined || local.rebuilt?.has(file.Path) === true) return false
  return file.Origin !== local.origin && file.Origin !== ignoredOrigin(local)
}

/** A path and the folders above it, except the root. */
export function withParents(path: string): readonly string[] {
  return parentOf(path) === '' ? [path] : [path, ...withParents(parentOf(path))]
}

function hasChanged(mine: SentFile, old: SentFile | undefined): boolean {
  // Docker creates a missing bind source for root, so that owner is nobody's choice.
  if (old === undefined && mine.Path === '') return mine.Uid !== 0 || mine.Mode !== 0o755
  if (old === undefined || mine.Content !== old.Content) return true
  // Owners and umasks differ between computers, so only the root's own computer can change them.
  if (mine.Path === '') return mine.Origin === old.Origin && !hasSameAccess(mine, old)
  return hasNewExecutableBit(mine, old)
}

/** @param entriesLeft in a folder of the volume, after the deletions */
function decide(
  mine: SentFile | undefined,
  old: SentFile | undefined,
  there: FoundFile,
  entriesLeft: number,
): 'change' | 'conflict' | 'none' {
  // Once the volume has files, its owner and mode are the containers' concern.
  if (mine?.Path === '') return there.Entries === 0 && !hasSameAccess(mine, there) ? 'change' : 'none'
  if (there.Content === (mine?.Content ?? MISSING))
    return mine && old && hasNewExecutableBit(mine, old) && hasNewExecutableBit(mine, there) ? 'change' : 'none'
  if (there.Content === MISSING) return 'change'
  if (there.Content !== old?.Content) return 'conflict'
  if (entriesLeft === 0) return 'change'
  return mine === undefined ? 'none' : 'conflict'
}

/** A replaced file keeps the owner and mode that it has in the volume, since entrypoints often set them. */
function stateAfter(mine: SentFile, old: SentFile | undefined, there: FoundFile): FileState {
  const { Uid, Gid, Mode } = isFile(mine) && isFile(there) ? there : mine
  return { Content: mine.Content, Uid, Gid, Mode: old && hasNewExecutableBit(mine, old) ? mine.Mode : Mode }
}

/** Windows has no such bit. */
function hasNewExecutableBit(mine: FileState, old: FileState): boolean {
  return process.platform !== 'win32' && isFile(mine) && ((mine.Mode ^ old.Mode) & EXECUTABLE) !== 0
}

function hasSameAccess(one: FileState, other: FileState): boolean {
  return one.Uid === other.Uid && one.Gid === other.Gid && one.Mode === other.Mode
}

export function isFile({ Content }: Pick<FileState, 'Content'>): boolean {
  return Content !== MISSING && Content !== FOLDER && !Content.startsWith(LINK)
}

function isTracked(file: SentFile | undefined): boolean {
  return file !== undefined && file.Origin === undefined
}

export function withOrigin({ Origin: _, ...file }: SentFile, origin: string | undefined): SentFile {
  return origin === undefined ? file : { ...file, Origin: origin }
}

function isAtOrBelow(folder: string, path: string): boolean {
  return folder === '' || path === folder || path.startsWith(`${folder}/`)
}
