import { accessSync, constants, lstatSync, readdirSync, readlinkSync, type Stats } from 'node:fs'
import path, { type PlatformPath } from 'node:path'

/** Limits of one mounted folder or file. Each change sends all of it again, to each node that runs the service. */
export const TREE_BYTES_MAX = 256 * 2 ** 20
export const TREE_ENTRIES_MAX = 20_000

/** Permissions and owner that a file has in containers. */
export interface Access {
  readonly mode: number
  readonly uid: number
  readonly gid: number
}
export interface TreeEntry extends Access {
  /** The path relative to the source, with slashes; empty for the source itself. */
  readonly name: string
  readonly type: 'file' | 'directory' | 'symlink'
  readonly size: number
  readonly mtimeMs: number
  /** The target of a symbolic link. */
  readonly target?: string
  /** The file's path on this computer. Absent for an empty mount point. */
  readonly path?: string
}
export interface LocalTree {
  /** Parents first, in an order that is the same on all computers. */
  readonly entries: readonly TreeEntry[]
  /** Sockets, pipes and devices. */
  readonly skipped: readonly string[]
}

/**
 * Lists a file or folder without `.git`, which changes with each commit. Symbolic links in it are not followed.
 * @param leftOut the names of entries to leave out too, such as `storage/uploads`
 * @returns the tree, or an error message if it cannot be sent
 * @throws the errors of the file system
 */
export function listTree(source: string, leftOut: readonly string[] = []): LocalTree | string {
  const entries: TreeEntry[] = []
  const skipped: string[] = []
  let bytes = 0
  const waiting = ['']
  for (let name = waiting.pop(); name !== undefined; name = waiting.pop()) {
    if (path.posix.basename(name).startsWith('.wh.')) return `${name} has a name that marks deleted files in images`
    const entry = entryOf(path.join(source, name), name)
    if (entry === undefined) skipped.push(name)
    else entries.push(entry)
    if ((bytes += entry?.size ?? 0) > TREE_BYTES_MAX) return `it is larger than ${TREE_BYTES_MAX / 2 ** 20} MiB`
    if (entry?.type !== 'directory') continue
    const names = readdirSync(path.join(source, name)).filter(
      each => each !== '.git' && !leftOut.includes(path.posix.join(name, each)),
    )
    if (entries.length + skipped.length + waiting.length + names.length > TREE_ENTRIES_MAX)
      return `it has more than ${TREE_ENTRIES_MAX} files and folders`
    for (const each of names.sort().reverse()) waiting.push(path.posix.join(name, each))
  }
  return { entries, skipped }
}

function entryOf(localPath: string, name: string): TreeEntry | undefined {
  const stats = lstatSync(localPath)
  const common = { name, size: 0, mtimeMs: Math.max(0, stats.mtimeMs), ...accessOf(stats) }
  if (stats.isDirectory()) return { ...common, type: 'directory' }
  if (stats.isSymbolicLink())
    return { ...common, mode: 0o777, type: 'symlink', target: readlinkSync(localPath).replaceAll(path.sep, '/') }
  if (!stats.isFile()) return undefined
  accessSync(localPath, constants.R_OK)
  return { ...common, type: 'file', size: stats.size, path: localPath }
}

/**
 * The mode and owner of a file in containers. World-readable files get root and 0644 or 0755, as in git, so that a
 * checkout by another user or with another umask replaces no task. Private files keep their mode and owner, as in a
 * bind mount. Files from Windows get root and 0755, as in builds.
 */
export function accessOf(
  { mode, uid, gid }: Pick<Stats, 'mode' | 'uid' | 'gid'>,
  { sep }: Pick<PlatformPath, 'sep'> = path,
): Access {
  if (sep !== '/') return { mode: 0o755, uid: 0, gid: 0 }
  if (isPrivate(mode)) return { mode: mode & 0o777, uid, gid }
  return { mode: (mode & 0o100) === 0 ? 0o644 : 0o755, uid: 0, gid: 0 }
}

export function isPrivate(mode: number): boolean {
  return (mode & 0o004) === 0
}

/** Whether the local path `inner` is `folder` itself or is inside it. */
export function isWithin(folder: string, inner: string): boolean {
  const relativePath = path.relative(folder, inner)
  return !path.isAbsolute(relativePath) && relativePath.split(path.sep)[0] !== '..'
}
