import { lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs'

const SLASH = Buffer.from('/')
const ENTRIES_MAX = 50
/** Releasing the space of larger files takes the file system a while. */
const BYTES_MAX = 1 << 20

/**
 * Removes a small tree in one go: each call on another thread takes many times as long. Follows no link.
 * @returns false if it is not small, or something could not be removed; the rest is then left to the caller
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
