/**
 * A client lists a folder on one thread, at about 25 µs a file, which dominates a cached build. So a large folder is
 * listed by parallel requests: one for each shard (a group of directories chosen from the previous build's file list),
 * and one for all other files.
 */
import type { FileSelection, Shards } from '../../../src/api/engine/client-folders.ts'
import type { FileList } from './file-list.ts'
import type { ListChanges } from './list-changes.ts'
import { hasContents, isBelow, isDirectory, isHardLink, type ListedFile } from './listed-file.ts'
import type { Pace } from './pace.ts'

const SHARDS = 8
const ENTRIES_MIN = 4_000
/** Limit of directories in all shards. Each is a pattern that is sent in a header and matched against each file. */
const DIRECTORIES_MAX = 400
/** Paths that every client version matches literally when they are used as patterns. */
const LITERAL = /^[\w@./-]{1,80}$/
/**
 * With more changed files than this, the search for hard links across shards is skipped, and the folder is listed again
 * without shards. That costs little next to the files' transfer.
 */
const CHANGED_MAX = 10_000

interface Directory {
  readonly path: string
  /** The number of entries below the directory, at any depth. */
  size: number
  /** The largest directories in it that could go into a shard. */
  inside: Directory[]
}

/** Divides a list into shards of about equal length. None for a short list, or one with hard links. */
export async function shardsOf(
  { after, entries, hasHardLinks }: Pick<ListChanges, 'after' | 'entries' | 'hasHardLinks'>,
  selection: FileSelection,
  pace: Pace,
): Promise<Shards> {
  if (entries < ENTRIES_MIN || hasHardLinks || !canShard(selection)) return []
  const isFullySelected = (path: string): boolean =>
    selection.paths.length === 0 || selection.paths.some(asked => path === asked || isBelow(path, asked))
  const directories = await largestDirectories(
    after,
    pace,
    ({ path, size }) => size <= entries / SHARDS && isFullySelected(path),
  )
  if (directories.reduce((sum, { size }) => sum + size, 0) < entries / 2) return []
  const shards = Array.from({ length: SHARDS }, () => ({ paths: [] as string[], size: 0 }))
  for (const { path, size } of directories) {
    const shortest = shards.reduce((least, shard) => (shard.size < least.size ? shard : least))
    shortest.paths.push(path)
    shortest.size += size
  }
  return shards.map(({ paths }) => paths).filter(paths => paths.length > 0)
}

/**
 * Whether the requested files can be listed in shards. Shards are expressed as include patterns, so other includes
 * would add files to each shard, and a path that begins with "!" would exclude files from the other paths. A negated
 * exclude with a wildcard makes the client walk excluded directories, including the shards.
 */
function canShard({ includes, excludes, paths }: FileSelection): boolean {
  const isWildcardNegation = (pattern: string): boolean => /^\s*!.*[*?[\]^\\]/s.test(pattern.replace(/\/\*{1,2}$/, ''))
  return includes.length === 0 && !paths.some(path => /^\s*!/.test(path)) && !excludes.some(isWildcardNegation)
}

/** The largest directories that satisfy `fits` and are not inside another one that does. */
async function largestDirectories(
  list: FileList,
  pace: Pace,
  fits: (directory: Directory) => boolean,
): Promise<readonly Directory[]> {
  const largest = (candidates: Directory[]): Directory[] =>
    candidates.sort((a, b) => b.size - a.size).slice(0, DIRECTORIES_MAX)
  const ancestors: Directory[] = []
  let here: Directory = { path: '', size: 0, inside: [] }
  const leave = (): void => {
    const left = here
    here = ancestors.pop() ?? here
    here.size += left.size
    if (left.size > 0 && LITERAL.test(left.path) && fits(left)) here.inside.push({ ...left, inside: [] })
    else here.inside.push(...left.inside)
    if (here.inside.length > 2 * DIRECTORIES_MAX) here.inside = largest(here.inside)
  }
  for (const { stat } of list.files()) {
    while (!isBelow(stat.path, here.path)) leave()
    here.size++
    if (isDirectory(stat)) {
      ancestors.push(here)
      here = { path: stat.path, size: 0, inside: [] }
    }
    if (pace.isTurnOver()) await pace.nextTurn()
  }
  while (ancestors.length > 0) leave()
  return largest(here.inside)
}

/** Whether a changed file may be a hard link of one in another shard. The client reports links only within each. */
export async function mayHaveCrossShardHardLinks(
  changes: Pick<ListChanges, 'after' | 'writes'>,
  pace: Pace,
): Promise<boolean> {
  const changed = new Map<number, string>()
  // Hard links have the same mtime and size. A false match only costs a second listing.
  const keyOf = ({ stat }: ListedFile): number => (stat.modifiedNanos % 2 ** 52) + stat.size
  for (const file of changes.writes()) {
    if (isHardLink(file.stat) || changed.size === CHANGED_MAX) return true
    if (hasContents(file.stat)) changed.set(keyOf(file), file.stat.path)
  }
  if (changed.size === 0) return false
  for (const file of changes.after.files()) {
    const { path } = file.stat
    if (hasContents(file.stat) && (changed.get(keyOf(file)) ?? path) !== path) return true
    if (pace.isTurnOver()) await pace.nextTurn()
  }
  return false
}
