import { posix } from 'node:path'
import { ShoalError } from '../../../base/errors.ts'

interface Pattern {
  /** The pattern starts with "!". */
  readonly isException: boolean
  readonly matches: (path: string) => boolean
  /** The literal path that every match equals or is inside; undefined if that path has wildcards. */
  readonly place: string | undefined
}

/** Whether a path is selected, and which patterns have matched it or a folder above it. */
export interface Match {
  readonly isMatched: boolean
  readonly byPattern: readonly boolean[]
}

const WILDCARD = /[*?[\]\\]/
const TOKEN = /\*\*\/?|\[\^?(?:\\.|[^\\\]])+\]|\\.|./gsu

/** Patterns as in .dockerignore: the last one that matches a path or a folder above it decides. */
export class PathPatterns {
  readonly #patterns: readonly Pattern[]

  /** @throws `bad-context` */
  constructor(texts: readonly string[]) {
    this.#patterns = texts.flatMap(text => (text.trim() === '' ? [] : [readPattern(text.trim())]))
  }

  get isEmpty(): boolean {
    return this.#patterns.length === 0
  }

  match(path: string, parentMatch: Match | undefined): Match {
    let isMatched = false
    const byPattern = this.#patterns.map(({ isException, matches }, at) => {
      // As in Docker, a pattern that cannot change the outcome is skipped, so children do not inherit its match.
      const isHit = parentMatch?.byPattern[at] === true || (isException === isMatched && matches(path))
      if (isHit) isMatched = !isException
      return isHit
    })
    return { isMatched, byPattern }
  }

  /** Whether something in a folder may have another outcome than the folder. */
  mayDifferBelow(folder: string, { isMatched }: Match): boolean {
    return this.#patterns.some(
      ({ isException, place }) =>
        isException === isMatched && (place === undefined || `${place}/`.startsWith(`${folder}/`)),
    )
  }
}

function readPattern(given: string): Pattern {
  const clean = posix.normalize(given).replace(/(?<=.)\/$/, '')
  const isException = clean.startsWith('!')
  const text = isException ? clean.slice(1) : clean
  if (text === '') throw badPattern(given)
  const place = text.replace(/\/\*\*$/, '').replace(/\/\*$/, '')
  return { isException, matches: matcherOf(text), place: WILDCARD.test(place) ? undefined : place }
}

/** @throws `bad-context` */
export function matcherOf(pattern: string): (path: string) => boolean {
  if (!WILDCARD.test(pattern)) return path => path === pattern
  // When literal text follows "**", Docker does a suffix match, which may begin in the middle of a name.
  if (/^\*\*[^/]/.test(pattern) && !WILDCARD.test(pattern.slice(2))) return path => path.endsWith(pattern.slice(2))
  const source = pattern.replace(TOKEN, (token, at: number) => {
    if (token.startsWith('**')) return at + token.length === pattern.length ? '.*' : '(?:.*/)?'
    if (token === '*') return '[^/]*'
    if (token === '?') return '[^/]'
    if (token === '[' || token === '\\') throw badPattern(pattern)
    if (!token.startsWith('[')) return literal(token.replace(/^\\/, ''))
    return token.replace(/\\(.)/gsu, (_all, character: string) => literal(character))
  })
  try {
    const expression = new RegExp(`^${source}$`, 'su')
    return path => expression.test(path)
  } catch {
    throw badPattern(pattern)
  }
}

function literal(character: string): string {
  return `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`
}

function badPattern(pattern: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-context', `syntax error in pattern ${JSON.stringify(pattern)}`)
}
