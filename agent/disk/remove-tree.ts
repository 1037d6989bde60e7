import { constants, fstatSync, lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs'
import { open, readdir, rmdir, unlink, type FileHandle } from 'node:fs/promises'

const OPEN_FOLDER_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW
/** Files that are deleted at the same time. */
const BATCH = 16

const SLASH = Buffer.from('/')
const SMALL_TREE_ENTRIES_MAX = 50
/** Size limit of a tree for removeSmall(): freeing more space would block the event loop noticeably. */
const SMALL_TREE_BYTES_MAX = 1 << 20

interface Level {
  readonly identity: string
  /** Subfolders that remain to be removed. The walk is currently inside the last one. */
  readonly folders: Buffer[]
}

/**
 * Removes a file or a tree of any depth. `fs.rm` cannot: it uses full paths, which a container can make longer than
 * Linux allows. Follows no symlinks, holds one folder open, and needs no free disk space. A missing path is not an
 * error.
 */
export async function removeTree(path: string | Buffer): Promise<void> {
  if (await removeFile(path)) return
  let here = await open(path, OPEN_FOLDER_FLAGS)
  const goTo = async (name: Buffer | string): Promise<void> => {
    const before = here
    here = await open(pathInFolder(here, name), OPEN_FOLDER_FLAGS)
    await before.close()
  }
  try {
    const levels = [await removeFiles(here)]
    for (;;) {
      const next = levels.at(-1)?.folders.at(-1)
      if (next !== undefined) {
        await goTo(next)
        levels.push(await removeFiles(here))
        continue
      }
      levels.pop()
      const parent = levels.at(-1)
      if (parent === undefined) break
      await goTo('..')
      if (identityOf(here) !== parent.identity) throw new Error(`a folder in ${String(path)} was moved meanwhile`)
      await rmdir(pathInFolder(here, parent.folders.pop() ?? ''))
    }
  } finally {
    await here.close()
  }
  await rmdir(path)
}

async function removeFiles(folder: FileHandle): Promise<Level> {
  const names = await readdir(pathInFolder(folder, ''), 'buffer')
  const folders: Buffer[] = []
  for (let at = 0; at < names.length; at += BATCH) {
    // Wait for all deletions before the folder is closed, because its descriptor number may then be reused.
    const results = await Promise.allSettled(
      names
        .slice(at, at + BATCH)
        .map(async name => (await removeFile(pathInFolder(folder, name))) || folders.push(name)),
    )
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }
  return { identity: identityOf(folder), folders }
}

/** @returns false for a folder */
async function removeFile(path: string | Buffer): Promise<boolean> {
  try {
    await unlink(path)
    return true
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code !== 'EISDIR' && code !== 'ENOENT') throw error
    return code === 'ENOENT'
  }
}

function pathInFolder({ fd }: FileHandle, name: Buffer | string): Buffer {
  return Buffer.concat([Buffer.from(`/proc/self/fd/${fd}/`), Buffer.from(name)])
}

function identityOf({ fd }: FileHandle): string {
  const { dev, ino } = fstatSync(fd, { bigint: true })
  return `${dev}:${ino}`
}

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
        if (folders.length + files.length > SMALL_TREE_ENTRIES_MAX || bytes > SMALL_TREE_BYTES_MAX) return false
      }
    for (const file of files) unlinkSync(file)
    for (const folder of folders.reverse()) rmdirSync(folder)
    return true
  } catch {
    return false
  }
}
