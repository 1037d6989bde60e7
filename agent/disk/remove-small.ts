import { lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs'

const SLASH = Buffer.from('/')
const ENTRIES_MAX = 50
/** Releasing the space of larger files takes the file system a while. */
const BYTES_MAX = 1 << 20

/**
 * Removes a small tree synchronously, which is many times faster than calls through the thread pool. Does not follow
 * symlinks.
 * @returns false if the tree is not small, or something could not be removed; the caller must then remove the rest
 */
export function removeSmall(path: string): boolean {
  const folders = [Buffer.from(path)]
  const files: Buffer[] = []
  let bytes = 0
  try {
    for (const folder of folders)
      for (const name of readdirSync(folder, 'buffer')) {
        const entry = Buffer.concat([folder, SLASH, name])
        const stat = lstatSync(entry)
        bytes += stat.isDirectory() ? 0 : stat.size
        ;(stat.isDirectory() ? folders : files).push(entry)
        if (folders.length + files.length > ENTRIES_MAX || bytes > BYTES_MAX) return false
      }
    for (const file of files) unlinkSync(file)
    for (const folder of folders.reverse()) rmdirSync(folder)
    return true
  } catch {
    return false
  }
}
