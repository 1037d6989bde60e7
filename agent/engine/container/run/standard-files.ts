import { lchownSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { lstat, readlink } from 'node:fs/promises'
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
export async function standardFilesBytes(written: string): Promise<number> {
  const etc = join(written, 'etc')
  // A link here could lead to the host's files.
  if ((await lstat(etc).catch(() => undefined))?.isDirectory() !== true) return 0
  return (await readlink(join(etc, 'mtab')).catch(() => '')) === MOUNTS ? MOUNTS.length : 0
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
