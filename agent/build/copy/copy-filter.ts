import ignore from '@balena/dockerignore'
import { isPattern, pathPattern } from './path-pattern.ts'

/** Chooses files and directories below the source of a COPY, by their paths relative to it. */
export interface CopyFilter {
  readonly takes: (path: string) => boolean
  /** Whether something below this directory may be taken. */
  readonly enters: (path: string) => boolean
}

export const TAKES_ALL: CopyFilter = { takes: () => true, enters: () => true }

/**
 * @param exclude patterns of --exclude; a directory that matches is left out whole, except for what a later "!" takes
 * @param include pattern of --parents, where "**" stands for any directories; undefined for everything
 */
export function copyFilter(exclude: readonly string[], include?: string): CopyFilter {
  if (exclude.length === 0 && include === undefined) return TAKES_ALL
  const excluded = ignore.default({ ignorecase: false }).add([...exclude])
  const included = include === undefined ? undefined : ignore.default({ ignorecase: false }).add([include])
  const hasExceptions = exclude.some(pattern => pattern.startsWith('!'))
  const leadsThere = include === undefined ? () => true : prefixMatcher(include.split('/'))
  const isIncluded = (path: string): boolean => included?.ignores(path) ?? true
  const isExcluded = (path: string): boolean => exclude.length > 0 && excluded.ignores(path)
  return {
    takes: path => isIncluded(path) && !isExcluded(path),
    enters: path => (hasExceptions || !isExcluded(path)) && (isIncluded(path) || leadsThere(path)),
  }
}

/** Whether a directory may be above what the pattern matches. */
function prefixMatcher(parts: readonly string[]): (path: string) => boolean {
  const depth = parts.indexOf('**')
  const patterns = (depth < 0 ? parts.slice(0, -1) : parts.slice(0, depth)).map(part =>
    isPattern(part) ? pathPattern(part) : part,
  )
  return path => {
    const names = path.split('/')
    if (depth < 0 && names.length > patterns.length) return false
    return names.every((name, at) => {
      const pattern = patterns[at]
      return pattern === undefined || (typeof pattern === 'string' ? pattern === name : pattern.test(name))
    })
  }
}
