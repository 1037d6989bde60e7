import { lstatSync, readdirSync, readlinkSync } from 'node:fs'
import { posix } from 'node:path'
import { errnoOf } from '../../file-error.ts'
import { withSlashes } from '../../local-files.ts'
import { bytePathOf, fsPathOf, textOfPath, type BytePath } from './file-packets.ts'
import { matcherOf } from './path-patterns.ts'

/** The kernel's limit on symlinks in one path. Without it, a recursive link would produce ever longer paths. */
const LINKS_MAX = 40

/**
 * Computes include patterns for `paths`, the symlinks along them, and the links' targets. Links resolve as if the
 * folder were the file system's root, so none escapes it.
 * @param paths may have wildcards
 * @returns undefined when the whole folder is needed
 */
export function followPaths(root: BytePath, paths: readonly string[]): readonly string[] | undefined {
  const patterns = new Set<string>()
  const followed = new Set<string>()
  const follow = (given: string, links: number): void => {
    const path = posix.join('/', given).replace(/^\/|\/$/g, '')
    if (followed.has(path) || links > LINKS_MAX) return
    followed.add(path)
    const parts = path === '' ? [] : path.split('/')
    let folders = ['']
    for (const [at, part] of parts.entries()) {
      const entryPaths = folders.flatMap(folder => entriesMatching(root, folder, part))
      const targets = entryPaths.map(entryPath => targetOf(root, entryPath))
      for (const [index, entryPath] of entryPaths.entries()) {
        const target = targets[index]
        if (target === undefined) continue
        patterns.add(escaped(entryPath))
        follow(posix.join(escaped(target), ...parts.slice(at + 1)), links + 1)
      }
      folders = entryPaths.filter((_place, index) => targets[index] === undefined)
    }
    patterns.add(path)
  }
  for (const path of paths) follow(path, 0)
  return patterns.has('') ? undefined : [...patterns].sort()
}

function entriesMatching(root: BytePath, folder: string, part: string): readonly string[] {
  if (!/[*?[]/.test(part.replace(/\\./gs, ''))) return [posix.join(folder, part.replace(/\\(.)/gs, '$1'))]
  const names = unlessMissing(() => readdirSync(fsPathOf(root, bytePathOf(folder)), 'latin1')) ?? []
  return names
    .map(textOfPath)
    .filter(matcherOf(part))
    .map(name => posix.join(folder, name))
}

/** The target of a symlink, resolved within the root; undefined if the path is not a symlink. */
function targetOf(root: BytePath, entryPath: string): string | undefined {
  const path = fsPathOf(root, bytePathOf(entryPath))
  const text = unlessMissing(() => (lstatSync(path).isSymbolicLink() ? withSlashes(readlinkSync(path)) : undefined))
  return text === undefined ? undefined : posix.resolve('/', posix.dirname(entryPath), text)
}

/** Escapes a path for use as a literal pattern, including a leading "!" and surrounding whitespace. */
function escaped(path: string): string {
  return path.replace(/[*?[\]\\]|^!/g, '\\$&').replace(/^\s|\s$/g, '[$&]')
}

/** Ignores missing and unreadable paths. If the build needs one, the folder listing reports the error later. */
function unlessMissing<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EINVAL', 'EACCES', 'EPERM', 'ENAMETOOLONG'].includes(errnoOf(error))) return undefined
    throw error
  }
}
