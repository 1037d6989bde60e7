import { posix } from 'node:path'
import { copyFailed } from './copy-failed.ts'
import { pathPattern } from './path-pattern.ts'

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
 * @throws `copy-failed` for a malformed pattern
 */
export function copyFilter(exclude: readonly string[], include?: string): CopyFilter {
  if (exclude.length === 0 && include === undefined) return TAKES_ALL
  const excluded = new Patterns(exclude, 'exclude')
  const included = include === undefined ? undefined : new Patterns([include], 'include')
  const mayContainMatch = include === undefined ? () => true : prefixMatcher(include.split('/'))
  const isIncluded = (path: string): boolean => included?.matches(path) ?? true
  return {
    takes: path => isIncluded(path) && !excluded.matches(path),
    enters: path => (excluded.hasExceptions || !excluded.matches(path)) && (isIncluded(path) || mayContainMatch(path)),
  }
}

/** Patterns as in .dockerignore, but a leading slash matches nothing. The last one that matches decides. */
class Patterns {
  readonly hasExceptions: boolean
  readonly #patterns: readonly { readonly regexp: RegExp; readonly isException: boolean }[]
  /** Cached matches of the latest parent directory, since a walk visits a directory's entries consecutively. */
  #last: { readonly path: string; readonly hits: readonly boolean[] } = { path: '', hits: [] }

  constructor(texts: readonly string[], kind: 'include' | 'exclude') {
    this.#patterns = texts
      .map(text => text.trim())
      .filter(text => text !== '')
      .map(text => {
        const clean = posix.normalize(text).replace(/(?<=.)\/$/, '')
        const isException = clean.startsWith('!')
        const regexp = pathPattern(clean.slice(isException ? 1 : 0), { hasGlobstar: true })
        if (regexp !== undefined && clean !== '!') return { regexp, isException }
        const problem = regexp === undefined ? 'syntax error in pattern' : 'illegal exclusion pattern: "!"'
        throw copyFailed(`invalid ${kind}patterns: [${texts.join(' ')}]: ${problem}`)
      })
    this.hasExceptions = this.#patterns.some(({ isException }) => isException)
  }

  matches(path: string): boolean {
    return this.#patterns[this.#hitsOf(path).lastIndexOf(true)]?.isException === false
  }

  /** Which patterns match a path or its parents. Patterns that cannot change the outcome are not tested. */
  #hitsOf(path: string): readonly boolean[] {
    if (path === '' || this.#patterns.length === 0) return []
    const parent = path.slice(0, Math.max(0, path.lastIndexOf('/')))
    if (this.#last.path !== parent) this.#last = { path: parent, hits: this.#hitsOf(parent) }
    const inherited = this.#last.hits
    let isMatched = false
    return this.#patterns.map(({ regexp, isException }, at) => {
      const isHit = inherited[at] === true || (isException === isMatched && regexp.test(path))
      if (isHit) isMatched = !isException
      return isHit
    })
  }
}

/** Returns a test for whether a directory may contain a match of the pattern. */
function prefixMatcher(parts: readonly string[]): (path: string) => boolean {
  const depth = parts.findIndex(part => part.includes('**'))
  const patterns = parts.slice(0, depth).map(part => pathPattern(part))
  return path => {
    const names = path.split('/')
    if (depth < 0 && names.length > patterns.length) return false
    return names.every((name, at) => patterns[at]?.test(name) ?? true)
  }
}
