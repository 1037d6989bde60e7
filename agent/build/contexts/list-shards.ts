/**
 * A client lists a folder on one thread, at some 25 µs for each file, which is most of a cached build. So a large
 * folder is asked for in shards at once: groups of directories from the last list, and the rest.
 */
import { dirname } from 'node:path'
import type { Shards } from '../../../src/api/engine/client-folders.ts'
import { typeOfMode } from '../buildkit/session/go-file-mode.ts'
import { FileList, isHardLink, type ListedFile } from './file-list.ts'

const SHARDS = 8
const ENTRIES_MIN = 4_000
/** The client compares each file with these patterns, which travel as headers. */
const DIRECTORIES_MAX = 400
/** Paths that mean themselves as patterns, in all versions of the clients. */
const LITERAL = /^[\w@./-]{1,80}$/

/** Divides a list into shards of about equal length. None for a short list, or one with hard links. */
export function shardsOf(list: FileList): Shards {
  const sizes = new Map<string, number>()
  let entries = 0
  for (const { stat } of list) {
    if (isHardLink(stat)) return []
    entries++
    for (let above = dirname(stat.path); above !== '.'; above = dirname(above))
      sizes.set(above, (sizes.get(above) ?? 0) + 1)
  }
  if (entries < ENTRIES_MIN) return []
  const isDivided = (path: string): boolean => path === '.' || (sizes.get(path) ?? 0) > entries / SHARDS
  const directories = [...sizes]
    .filter(([path]) => LITERAL.test(path) && !isDivided(path) && isDivided(dirname(path)))
    .sort(([a, ofA], [b, ofB]) => ofB - ofA || (a < b ? -1 : 1))
    .slice(0, DIRECTORIES_MAX)
  if (directories.reduce((sum, [, size]) => sum + size, 0) < entries / 2) return []
  const shards = Array.from({ length: SHARDS }, () => ({ paths: [] as string[], size: 0 }))
  for (const [path, size] of directories) {
    const shortest = shards.reduce((least, shard) => (shard.size < least.size ? shard : least))
    shortest.paths.push(path)
    shortest.size += size
  }
  return shards.map(({ paths }) => paths).filter(paths => paths.length > 0)
}

/** The list in the order in which these shards will arrive, so that the next one is compared byte by byte. */
export function inShardOrder(list: FileList, shards: Shards): FileList {
  if (shards.length === 0) return list
  const ranks = new Map(shards.flatMap((paths, index) => paths.map(path => [path, index + 1] as const)))
  const rankOf = (path: string): number => (path === '.' ? 0 : (ranks.get(path) ?? rankOf(dirname(path))))
  const files = [...list].map(file => ({
    file,
    rank: rankOf(file.stat.path),
    key: file.stat.path.replaceAll('/', '\0'),
  }))
  const sorted = files.toSorted((a, b) => a.rank - b.rank || inClientOrder(a.key, b.key))
  if (sorted.every((each, index) => each === files[index])) return list
  return new FileList(Buffer.concat(sorted.map(({ file }) => list.bytes.subarray(file.at, file.end))))
}

/** By the bytes of each part of a path. UTF-16 differs only beyond U+FFFF, which costs a slower comparison. */
function inClientOrder(a: string, b: string): number {
  return a < b ? -1 : 1
}

/** Whether the directories that hold the files are listed. A shard may have seen one that the rest did not. */
export function hasAllDirectories(list: FileList): boolean {
  const directories = new Set(['.'])
  for (const { stat } of list) {
    if (!directories.has(dirname(stat.path))) return false
    if (typeOfMode(stat.mode) === 'directory') directories.add(stat.path)
  }
  return true
}

/** Whether a changed file may be a hard link of one in another shard. The client reports links only within each. */
export function mayHideLinks(list: FileList, changed: ReadonlyMap<string, Pick<ListedFile, 'stat'>>): boolean {
  const keyOf = ({ stat }: Pick<ListedFile, 'stat'>): string => `${stat.modifiedNanos} ${stat.mode} ${stat.size}`
  const files = [...changed.values()].filter(({ stat }) => typeOfMode(stat.mode) !== 'directory')
  if (files.some(({ stat }) => isHardLink(stat))) return true
  const paths = new Map(files.map(file => [keyOf(file), file.stat.path]))
  for (const file of list) if ((paths.get(keyOf(file)) ?? file.stat.path) !== file.stat.path) return true
  return false
}
