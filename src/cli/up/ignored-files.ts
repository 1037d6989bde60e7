/**
 * Decides which of a folder's ignored files are sent. git ignores both build output, which has to arrive from any
 * computer, and local data, which must never take the place of production's. What is not clearly a build stays here.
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
import { hasFiles, ignoredOrigin, isBuild, isIgnored, type LocalFolder } from './local-folder.ts'

/** SQLite commits to this file, so a database that a container has written can look as it was sent. */
const WRITE_AHEAD_LOG = /-wal$/

const REASONS = {
  missing: 'it is missing or empty here, which deletes nothing',
  data: 'git ignores it, and it looks like data',
  outdated: `git ignores it, and the volume's node needs ${versionNeeded('file-listings')}`,
  foreign: "git ignores it, and the volume's files did not come from this folder",
  written: 'git ignores it, and containers write there',
}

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

/** Returns at least the state of these paths in the volume. */
type FindFiles = (paths: readonly string[]) => Promise<ReadonlyMap<string, FoundFile>>

/** @param isForced whether `--send` names a path, which only a conflict then stops */
export async function selectFiles(
  folder: Pick<DataFolder, 'source'>,
  local: LocalFolder,
  before: SentFiles,
  volume: VolumeReader,
  isForced: (path: string) => boolean,
): Promise<Selection> {
  const find = findingOnce(volume)
  const parts = partsOf(local, before)
  const changed = await partsThatDiffer(parts, find)
  // Files that the volume has without a record stay unrecorded, since it is open who wrote them.
  const unrecorded = parts.filter(part => part.sent.size === 0 && !changed.has(part)).map(({ top }) => top)
  const nameOf = ({ top }: Part): string => top || basename(folder.source)
  const listings = await listParts(
    [...changed].filter(part => !isNamedLikeData(nameOf(part))),
    volume,
  )
  const growing = new Set([...changed].filter(({ sent }) => sent.size === 0).map(({ top }) => parentOf(top)))
  const record = new Map(before.Files.map(file => [file.Path, file]))
  const mayForce = hasFiles(local)
  const held = [...local.ignored].flatMap(([path, reason]) => (reason ? { path, reason, mayForce: false } : []))
  const [rebuilt, forced] = [new Set<string>(), new Set<string>()]
  const judge = async (part: Part): Promise<string | undefined> => {
    const listing = listings.get(part.top)
    const isRenamed =
      !local.ignored.has(part.top) && growing.has(parentOf(part.top)) && isBuild(nameOf(part), filesIn(part.sent))
    if (filesIn(part.mine).length === 0 && filesIn(part.sent).length > 0 && !isRenamed) return REASONS.missing
    if (isNamedLikeData(nameOf(part))) return REASONS.data
    if (listing === undefined) return REASONS.outdated
    if (!isRenamed && !isBuild(nameOf(part), filesIn(part.mine))) return whyNotOwnEdit(part, local, listing, find)
    const sent = part.sent.size > 0 ? part.sent : await unrecordedFiles(part, local, listing, find)
    if (sent.size > 0 && !isRenamed && !isBuild(nameOf(part), filesIn(sent))) return REASONS.foreign
    if (await hasConflict({ ...part, sent }, changedPaths({ ...part, sent }), listing, find)) return REASONS.written
    for (const [path, file] of sent) record.set(path, file)
    for (const [path, { Origin }] of sent) if (Origin !== NO_ORIGIN) rebuilt.add(path)
    return undefined
  }
  for (const part of changed) {
    const reason = await judge(part)
    if (reason === undefined) continue
    if (mayForce && isForced(part.top)) for (const path of part.sent.keys()) forced.add(path)
    else held.push({ path: part.top, reason, mayForce })
  }
  return {
    local: { ...without(local, new Set([...unrecorded, ...held.map(({ path }) => path)]), record), rebuilt, forced },
    before: { ...before, Files: [...record.values()] },
    held,
  }
}

function without(local: LocalFolder, tops: ReadonlySet<string>, record: ReadonlyMap<string, SentFile>): LocalFolder {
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
async function partsThatDiffer(parts: readonly Part[], find: FindFiles): Promise<ReadonlySet<Part>> {
  const there = await find(parts.flatMap(changedPaths))
  const differs = (part: Part): boolean =>
    changedPaths(part).some(path => there.get(path)?.Content !== (part.mine.get(path)?.Content ?? MISSING))
  return new Set(parts.filter(differs))
}

function filesIn(files: Part['mine']): readonly string[] {
  return [...files.values()].flatMap(({ Path, Content }) => (Content === FOLDER ? [] : Path))
}

/** Any other file, such as a program or a `.env`, is sent if this folder sent it before, and nothing is deleted. */
async function whyNotOwnEdit(
  part: Part,
  local: LocalFolder,
  listing: VolumeListing,
  find: FindFiles,
): Promise<string | undefined> {
  const { mine, sent } = part
  const changed = changedPaths(part)
  const isEdit = changed.every(path => mine.has(path)) && changed.some(path => sent.has(path))
  if (!isEdit || filesIn(mine).some(isNamedLikeData)) return REASONS.data
  if (![...sent.values()].every(({ Origin }) => Origin === ignoredOrigin(local) || Origin === local.origin))
    return REASONS.foreign
  // Mount points are empty.
  const hasAdditions = !listing.isComplete || listing.files.some(({ Path, Bytes }) => Bytes > 0 && !sent.has(Path))
  return hasAdditions || (await hasConflict(part, [...changed, ...sent.keys()], listing, find))
    ? REASONS.written
    : undefined
}

/** Whether a container has written one of the paths. */
async function hasConflict(
  { mine, sent }: Part,
  paths: readonly string[],
  { files }: VolumeListing,
  find: FindFiles,
): Promise<boolean> {
  const there = await find(paths)
  const logs = new Set(
    files.flatMap(({ Path }) => (WRITE_AHEAD_LOG.test(Path) ? Path.replace(WRITE_AHEAD_LOG, '') : [])),
  )
  const isKnown = (path: string): boolean =>
    [sent, mine].some(each => (each.get(path)?.Content ?? MISSING) === there.get(path)?.Content)
  return paths.some(path => !isKnown(path) || logs.has(path) || sent.get(path)?.Origin === NO_ORIGIN)
}

/**
 * Shoal 0.5.0 filled volumes with ignored files, but did not record them. Those of a build count as sent if they are
 * older than the volume's first container.
 */
async function unrecordedFiles(
  { mine }: Part,
  local: LocalFolder,
  { files, isComplete, filledAtMs }: VolumeListing,
  find: FindFiles,
): Promise<Part['sent']> {
  const old = files.filter(({ IsFolder, ModifiedAtMs }) => !IsFolder && ModifiedAtMs < filledAtMs)
  // A folder's time changes with each mount point that is made in it.
  const filled = new Set(old.flatMap(({ Path }) => withParents(Path)))
  const isOfPart = (path: string): boolean => filled.has(path) && (mine.has(path) || !local.files.has(path))
  const paths = isComplete ? files.map(({ Path }) => Path).filter(isOfPart) : []
  const there = await find(paths)
  const entryAt = (Path: string): SentFile => {
    const { Entries: _, ...state } = there.get(Path) as FoundFile
    return { ...state, Path, Origin: ignoredOrigin(local) }
  }
  return new Map(paths.map(path => [path, entryAt(path)]))
}
