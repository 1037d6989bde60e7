import { readdirSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'

/**
 * Size of a log file with its rotated ones. Files that a rotation or a removal takes meanwhile count as empty.
 * Synchronous, because a container's folder is small and each call on the thread pool costs more than the work.
 */
export function logBytes(path: string): number {
  const folder = dirname(path)
  try {
    return readdirSync(folder)
      .filter(name => name.startsWith(basename(path)))
      .reduce((sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0), 0)
  } catch {
    return 0 // The folder is gone or unreadable.
  }
}
