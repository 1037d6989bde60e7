import { lchownSync, mkdirSync, symlinkSync, writeFileSync, lstatSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import type { Owner } from '../../../kernel/id-mapping.ts'
import { resolveInOwnRoot } from '../../runtime/path-in-root.ts'

const MOUNTS = '/proc/mounts'
/** Errors when the path is taken: existing files stay. */
const TOLERATED = ['EEXIST', 'ENOTDIR', 'EISDIR', 'ELOOP']

/**
 * Creates the files that every Docker container has: `/.dockerenv`, by which programs detect a container, and
 * `/etc/mtab` for df and mount. Existing files of the image stay. `docker diff` omits these files (MOUNT_POINTS). No
 * process may run in the root.
 */
export function makeStandardFiles(root: string, owner?: Owner): void {
  const make = (path: string, work: () => void): void => {
    if (isDone(work) && owner !== undefined) lchownSync(path, owner.uid, owner.gid)
  }
  make(join(root, '.dockerenv'), () => writeFileSync(join(root, '.dockerenv'), '', { flag: 'wx', mode: 0o755 }))
  const etc = resolveInOwnRoot(root, '/etc')
  make(etc, () => mkdirSync(etc, { mode: 0o755 }))
  make(join(etc, 'mtab'), () => symlinkSync(MOUNTS, join(etc, 'mtab')))
}

/** Size of the standard files in a container's changes, which reported sizes leave out. */
export function standardFilesBytes(written: string): number {
  const etc = join(written, 'etc')
  try {
    // A link here could lead to the host's files.
    return lstatSync(etc).isDirectory() && readlinkSync(join(etc, 'mtab')) === MOUNTS ? MOUNTS.length : 0
  } catch {
    return 0 // Missing, or not a link.
  }
}

function isDone(work: () => void): boolean {
  try {
    work()
    return true
  } catch (error) {
    if (!TOLERATED.includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    return false
  }
}
