/**
 * Decides which of a folder's ignored files are sent. git ignores both build output, which has to arrive, and a
 * developer's local data, which must not. What containers have done in the volume tells them apart.
 */
import { basename, posix } from 'node:path'
import {
  FOLDER,
  MISSING,
  parentOf,
  type FoundFile,
  type ListedFile,
  type SentFile,
  type SentFiles,
} from '../../api/engine/sent-files.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import { groupBy } from '../../base/group-by.ts'
import type { DataFolder } from '../../compose/project/data-folders.ts'
import { isNamedLikeData, isPlaceholder } from '../../compose/project/written-mounts.ts'
import { NO_ORIGIN, withParents } from './compare-folder.ts'
import { hasFiles, ignoredOrigin, isIgnored, type LocalFolder } from './local-folder.ts'

/** SQLite commits to a second file, so a database that a container has written can look as it was sent. */
const SQLITE_FILE = /\.(db|sqlite3?)$|-wal$/i

export interface VolumeReader {
  readonly find: (paths: readonly string[]) => Promise<readonly FoundFile[]>
  /** All at and below the paths; undefined if the node is too old to list them. */
  readonly list: (paths: readonly string[]) => Promise<VolumeListing | undefined>
}

export interface VolumeListing {
  readonly files: readonly ListedFile[]
  readonly isComplete: boolean
  /** No container had the volume before this time. */
  readonly filledAtMs: number
}

/** A path whose changes are not sent. */
export interface HeldPath {
  readonly path: string
  readonly reason: string
  /** Whether `--send` would send it. */
  readonly mayForce: boolean
}

export interface Selection {
  /** Without the files that are held back. */
  readonly local: LocalFolder
  /** With the files that filled the volume unrecorded. */
  readonly before: SentFiles
  readonly held: readonly HeldPath[]
}

/** An ignored folder or a single ignored file, which is sent whole or not at all. */
interface Part {
  readonly top: string
  readonly mine: ReadonlyMap<string, SentFile>
  readonly sent: ReadonlyMap<string, SentFile>
}

/** What the rest of the folder says of a part. */
interface Surroundings {
  /** Whether the deployment replaces any file, such as the page that refers to a build's hashed names. */
  readonly replacesFile: boolean
  /** The folders that get a new part. */
  readonly growing: ReadonlySet<string>
}

/** Returns at least the state of these paths in the volume. */
type FindFiles = (paths: readonly string[]) => Promise<ReadonlyMap<string, FoundFile>>

/** @param isForced by `--send`: only a conflict then stops the files */
export async function selectFiles(
  folder: Pick<DataFolder, 'source'>,
  local: LocalFolder,
  before: SentFiles,
  volume: VolumeReader,
  isForced: boolean,
): Promise<Selection> {
  const find = findingOnce(volume)
  const changed = await partsThatDiffer(partsOf(local, before), find)
  const isData = ({ top }: Part): boolean => isNamedLikeData(top || basename(folder.source))
  const listings = await listParts(
    changed.filter(part => !isData(part)),
    volume,
  )
  const record = new Map(before.Files.map(file => [file.Path, file]))
  const surroundings = {
    replacesFile: [...local.files.values()].some(
      ({ Path, Content }) => (record.get(Path)?.Content ?? Content) !== Content,
    ),
    growing: new Set(
      changed.filter(({ mine, sent }) => mine.size > 0 && sent.size === 0).map(({ top }) => parentOf(top)),
    ),
  }
  const mayForce = hasFiles(local)
  const held = [...local.ignored].flatMap(([path, reason]) => (reason ? { path, reason, mayForce: false } : []))
  const rebuilt = new Set<string>()
  for (const recorded of changed) {
    const listing = listings.get(recorded.top)
    const part = listing === undefined ? recorded : await withUnrecordedFiles(recorded, local, listing, find)
    const reason =
      whyNoNewVersion(part, local, surroundings) ??
      (isData(part) ? 'git ignores it, and it is named like data' : await whyNotRebuilt(part, listing, find))
    if (reason === undefined) for (const path of part.sent.keys()) rebuilt.add(path)
    if (reason !== undefined && !(isForced && mayForce)) held.push({ path: part.top, reason, mayForce })
    else for (const file of part.sent.values()) record.set(file.Path, file)
  }
  return {
    local: { ...withoutHeld(local, held, record), rebuilt },
    before: { ...before, Files: [...record.values()] },
    held,
  }
}

function withoutHeld(
  local: LocalFolder,
  held: readonly HeldPath[],
  record: ReadonlyMap<string, SentFile>,
): LocalFolder {
  const tops = new Set(held.map(({ path }) => path))
  const isHeld = (path: string): boolean => topOf(path, tops) !== undefined
  const files = [...local.files].filter(([path, file]) => !isIgnored(file) || !isHeld(path))
  // A tracked file that was deleted is no part of the ignored files around it.
  const wasTracked = (path: string): boolean => record.get(path)?.Origin === undefined && !local.files.has(path)
  return {
    ...local,
    files: new Map(files),
    isLeftOut: path => local.isLeftOut(path) || (isHeld(path) && !wasTracked(path)),
  }
}

/** Keeps the answers, so that a thousand single files cost one request. */
function findingOnce(volume: VolumeReader): FindFiles {
  const known = new Map<string, FoundFile>()
  return async paths => {
    const unknown = [...new Set(paths)].filter(path => !known.has(path))
    const found = unknown.length === 0 ? [] : await volume.find(unknown)
    for (const [at, path] of unknown.entries()) known.set(path, found[at] as FoundFile)
    return known
  }
}

/** By top: the volume's files in a part, without placeholders. Empty if the node cannot list them. */
async function listParts(parts: readonly Part[], volume: VolumeReader): Promise<ReadonlyMap<string, VolumeListing>> {
  const tops = new Set(parts.map(({ top }) => top))
  const listing = tops.size === 0 ? undefined : await volume.list([...tops])
  if (listing === undefined) return new Map()
  const files = listing.files.filter(({ Path }) => Path !== '' && !isPlaceholder(posix.basename(Path)))
  const byTop = groupBy(files, ({ Path }) => topOf(Path, tops))
  return new Map([...tops].map(top => [top, { ...listing, files: byTop.get(top) ?? [] }]))
}

/** The parts that exist, and those that this computer has sent and no longer has. */
function partsOf(local: LocalFolder, { Files }: SentFiles): readonly Part[] {
  const tops = new Set(local.ignored.keys())
  const isEmptied = !hasFiles(local)
  const isGone = ({ Path, Origin }: SentFile): boolean =>
    (Origin === ignoredOrigin(local) || (Origin === local.origin && isEmptied)) && !local.files.has(Path)
  for (const { Path } of Files.filter(isGone).sort((a, b) => a.Path.length - b.Path.length))
    if (Path !== '' && topOf(Path, tops) === undefined) tops.add(Path)
  const readable = [...tops].filter(top => local.ignored.get(top) === undefined)
  const parts = new Map(readable.map(top => [top, { top, mine: new Map(), sent: new Map() }]))
  const partAt = (path: string): Record<'mine' | 'sent', Map<string, SentFile>> | undefined => {
    const top = path === '' ? undefined : topOf(path, tops)
    return top === undefined ? undefined : parts.get(top)
  }
  for (const file of local.files.values()) if (isIgnored(file)) partAt(file.Path)?.mine.set(file.Path, file)
  for (const file of Files) {
    const part = partAt(file.Path)
    const isOfPart = local.files.has(file.Path) ? part?.mine.has(file.Path) : isIgnored(file) || isGone(file)
    if (isOfPart === true) part?.sent.set(file.Path, file)
  }
  return [...parts.values()]
}

function topOf(path: string, tops: ReadonlySet<string>): string | undefined {
  if (tops.has(path)) return path
  return path === '' ? undefined : topOf(parentOf(path), tops)
}

function changedPaths({ mine, sent }: Part): readonly string[] {
  return [...new Set([...mine.keys(), ...sent.keys()])].filter(
    path => mine.get(path)?.Content !== sent.get(path)?.Content,
  )
}

/** The parts with a change that the volume does not have yet. */
async function partsThatDiffer(parts: readonly Part[], find: FindFiles): Promise<readonly Part[]> {
  const there = await find(parts.flatMap(changedPaths))
  return parts.filter(part =>
    changedPaths(part).some(path => there.get(path)?.Content !== (part.mine.get(path)?.Content ?? MISSING)),
  )
}

/**
 * Shoal 0.5.0 filled volumes with ignored files, but did not record them. They count as sent if all of them are older
 * than the volume's first container.
 */
async function withUnrecordedFiles(
  part: Part,
  local: LocalFolder,
  { files, isComplete, filledAtMs }: VolumeListing,
  find: FindFiles,
): Promise<Part> {
  const isOld = ({ ModifiedAtMs }: ListedFile): boolean => ModifiedAtMs < filledAtMs
  if (part.sent.size > 0 || !isComplete || !files.every(file => file.Bytes === 0 || isOld(file))) return part
  // A folder's time changes with each mount point that is made in it.
  const filled = new Set(files.filter(file => !file.IsFolder && isOld(file)).flatMap(({ Path }) => withParents(Path)))
  const paths = files
    .map(({ Path }) => Path)
    .filter(path => filled.has(path) && (part.mine.has(path) || !local.files.has(path)))
  const there = await find(paths)
  const entryAt = (Path: string): SentFile => {
    const { Entries: _, ...state } = there.get(Path) as FoundFile
    return { ...state, Path, Origin: ignoredOrigin(local) }
  }
  return { ...part, sent: new Map(paths.map(path => [path, entryAt(path)])) }
}

/** A new build has a name in common with the old one, or comes with a new page that refers to it. */
function whyNoNewVersion({ top, mine, sent }: Part, local: LocalFolder, around: Surroundings): string | undefined {
  const filesIn = (files: Part['mine']) => [...files.values()].filter(({ Content }) => Content !== FOLDER)
  if (filesIn(sent).length === 0) return top === '' ? 'git ignores it, and its volume did not begin with it' : undefined
  if (filesIn(mine).length === 0) {
    const isRenamed = !local.ignored.has(top) && around.growing.has(parentOf(top))
    return isRenamed ? undefined : 'it is missing or empty here, which deletes nothing'
  }
  const isNewVersion = around.replacesFile || filesIn(mine).some(({ Path }) => sent.has(Path))
  return isNewVersion ? undefined : 'git ignores it, and it has none of the files that were sent'
}

/** Files that containers have added do not stop a build that replaces files, since entrypoints add a `config.js`. */
async function whyNotRebuilt(
  part: Part,
  listing: VolumeListing | undefined,
  find: FindFiles,
): Promise<string | undefined> {
  if (listing === undefined) return `git ignores it, and the volume's node needs ${versionNeeded('file-listings')}`
  const [{ mine, sent }, { files, isComplete }] = [part, listing]
  if ([...mine.keys(), ...files.map(({ Path }) => Path)].some(path => SQLITE_FILE.test(path)))
    return 'git ignores it, and it has a database'
  const written = 'git ignores it, and containers write there'
  const changed = changedPaths(part)
  // Mount points are empty.
  const hasAdditions = !isComplete || files.some(({ Path, Bytes }) => Bytes > 0 && !sent.has(Path))
  if (hasAdditions && !changed.some(path => mine.has(path) && sent.has(path))) return written
  if (changed.some(path => sent.get(path)?.Origin === NO_ORIGIN)) return written
  const paths = [...changed, ...sent.keys()]
  const there = await find(paths)
  const isKnown = (path: string): boolean =>
    [sent, mine].some(each => (each.get(path)?.Content ?? MISSING) === there.get(path)?.Content)
  return paths.every(isKnown) ? undefined : written
}
