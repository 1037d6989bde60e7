import { readdir, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'

/** The size of a log file and its rotated files. Files that disappear meanwhile count as empty. */
export async function logBytes(path: string): Promise<number> {
  const names = await readdir(dirname(path)).catch(() => [])
  const files = await Promise.allSettled(
    names.filter(name => name.startsWith(basename(path))).map(async name => stat(join(dirname(path), name))),
  )
  return files.reduce((sum, file) => sum + (file.status === 'fulfilled' ? file.value.size : 0), 0)
}
