import { join, posix } from 'node:path'
import type { ShoalError } from '../../../src/base/errors.ts'
import { namesIn } from '../../engine/files/file-name.ts'
import { resolveInOwnRoot } from '../../engine/runtime/path-in-root.ts'
import { sourceFailed, type Copy } from './copy-failed.ts'
import { copyFilter } from './copy-filter.ts'
import type { CopyItem } from './copy-source.ts'
import { isPattern, pathPattern } from './path-pattern.ts'
import { statOf } from './source-tree.ts'
import { TimeSlicer } from './time-slicer.ts'

/**
 * Finds the files and directories that a source of COPY or ADD names. Symlinks are resolved within `root`. `--exclude`
 * applies to a directory's contents, never to the named path itself.
 * @throws `copy-failed`
 */
export async function* findItems(source: string, root: string, copy: Copy): AsyncIterable<CopyItem> {
  const { path, include } = splitSource(source, copy)
  const filter = copyFilter(copy.exclude, include)
  if (include !== undefined && !isPattern(path) && !isPattern(include)) {
    const isThere = filter.takes(include) && existsWithoutSymlinks(root, path, include)
    if (!isThere) throw notFound(posix.join(path, include), source, copy)
  }
  const unpacks = copy.unpack ?? copy.kind === 'add'
  for await (const match of isPattern(path) ? matchesOf(path, root, copy) : [path]) {
    const resolved = resolveInOwnRoot(root, match)
    const stat = statOf(resolved)
    if (stat === undefined) throw notFound(match, isPattern(path) ? match.slice(1) : source, copy)
    const name = posix.basename(match)
    yield { path: resolved, name, isDirectory: stat.isDirectory(), unpacks: unpacks && stat.isFile(), filter }
  }
}

/**
 * Splits a source into the path to copy and an include pattern. Only --parents has a pattern: the path is then the
 * directory before "/./", or else the root, and the rest of the source is the pattern.
 */
function splitSource(source: string, copy: Copy): { readonly path: string; readonly include: string | undefined } {
  const escapesContext = /^\.\.(\/|$)/.test(posix.normalize(source.replace(/^\/+/, '')))
  if (escapesContext && copy.from === undefined && copy.dialect.checksCopySources)
    throw sourceFailed(copy, `forbidden path outside the build context: ${source} ()`)
  if (!copy.parents) return { path: posix.resolve('/', source), include: undefined }
  const [, baseDirectory = '', rest = source] = /^(.*?)\/\.\/(.*)$/s.exec(source) ?? []
  return { path: posix.resolve('/', baseDirectory), include: posix.resolve('/', rest).slice(1) || undefined }
}

/** Whether the path exists without crossing a symlink: --parents copies symlinks instead of following them. */
function existsWithoutSymlinks(root: string, folder: string, path: string): boolean {
  let at = resolveInOwnRoot(root, folder)
  for (const name of path.split('/')) {
    if (statOf(at)?.isDirectory() !== true) return false
    at = join(at, name)
  }
  return statOf(at) !== undefined
}

/** Expands wildcards. Symlinks are followed only before the first wildcard, and that directory must exist. */
async function* matchesOf(path: string, root: string, copy: Copy): AsyncIterable<string> {
  const parts = path.split('/')
  const first = parts.findIndex(isPattern)
  const prefix = parts.slice(0, first).join('/')
  const patterns = parts.slice(first).map(part => {
    const pattern = pathPattern(part)
    if (pattern === undefined) throw sourceFailed(copy, 'syntax error in pattern')
    return pattern
  })
  const folder = resolveInOwnRoot(root, prefix)
  if (copy.dialect.checksCopySources) {
    if (folder !== join(root, prefix)) return
  } else if (statOf(folder) === undefined)
    throw sourceFailed(copy, `lstat ${folder.slice(root.length)}: no such file or directory`)
  const slicer = new TimeSlicer(undefined)
  async function* matchesBelow(directory: string, written: string, depth: number): AsyncIterable<string> {
    if (statOf(directory)?.isDirectory() !== true) return
    for (const name of await namesIn(directory)) {
      if (patterns[depth]?.test(name) !== true) continue
      if (slicer.isOver()) await slicer.next()
      if (depth === patterns.length - 1) yield `${written}/${name}`
      else yield* matchesBelow(join(directory, name), `${written}/${name}`, depth + 1)
    }
  }
  yield* matchesBelow(folder, prefix, 0)
}

function notFound(path: string, written: string, copy: Copy): ShoalError {
  const where = copy.from === undefined ? 'file not found in build context or excluded by .dockerignore: ' : ''
  return sourceFailed(
    copy,
    `failed to compute cache key: failed to calculate checksum of ${copy.from ?? 'the build context'}: ` +
      `${JSON.stringify(path)}: not found`,
    `${where}stat ${written}: file does not exist`,
  )
}
