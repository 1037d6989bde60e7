import { lstatSync, readdirSync, type Stats } from 'node:fs'
import { lstat } from 'node:fs/promises'
import { join } from 'node:path'
import { bytesOfName, entriesIn, pathOf } from '../files/file-name.ts'
import { readAhead } from '../files/read-ahead.ts'

const SLASH = Buffer.from('/')
/** A folder has at most some 200 entries then, on each file system. */
const SMALL_FOLDER_BYTES = 4096

/** Size of the files below a directory; hard links count once. 0 when it does not exist. */
export async function diskUsage(
  directory: string,
  onEntry: () => void = () => undefined,
  seen = new Set<number>(),
): Promise<number> {
  // Files may disappear meanwhile; unreadable directories are skipped.
  const entries = await entriesIn(directory).catch(() => [])
  entries.forEach(onEntry)
  let bytes = 0
  const files = entries.filter(entry => !entry.isDirectory())
  const look = async ({ name }: { readonly name: string }): Promise<Stats | undefined> =>
    lstat(pathOf(join(directory, name))).catch(() => undefined)
  for await (const stat of readAhead(files, look, async () => Promise.resolve())) {
    if (stat === undefined || (stat.nlink > 1 && seen.has(stat.ino))) continue
    if (stat.nlink > 1) seen.add(stat.ino)
    bytes += stat.size
  }
  for (const { name } of entries.filter(entry => entry.isDirectory()))
    bytes += await diskUsage(join(directory, name), onEntry, seen)
  return bytes
}

/**
 * The same of at most so many entries, in one go: each call on another thread takes many times as long. Undefined when
 * there are more.
 */
export function smallUsage(directory: string, entriesMax: number): number | undefined {
  const folders = [bytesOfName(directory)]
  const seen = new Set<number>()
  let left = entriesMax
  let bytes = 0
  for (const folder of folders) {
    try {
      if (lstatSync(folder).size > SMALL_FOLDER_BYTES) return undefined
      for (const name of readdirSync(folder, 'buffer')) {
        if (left-- === 0) return undefined
        const path = Buffer.concat([folder, SLASH, name])
        const stat = lstatSync(path, { throwIfNoEntry: false })
        if (stat?.isDirectory() === true) folders.push(path)
        else if (stat !== undefined && !(stat.nlink > 1 && seen.has(stat.ino))) {
          seen.add(stat.ino)
          bytes += stat.size
        }
      }
    } catch {
      continue // Gone meanwhile, or not readable.
    }
  }
  return bytes
}
