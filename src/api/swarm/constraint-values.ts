/** Comparisons of constraint values other than equality: patterns, numbers, sizes, versions. */

import { parseBinaryQuantity } from '../../base/human-size.ts'

const VERSION = /^v?(\d+(?:\.\d+)*)/i

/** Returns a matcher for glob patterns, ignoring case: `*` matches any text, `?` any character. */
export function patternMatcher(patterns: readonly string[]): (text: string) => boolean {
  const matchers = patterns.map(pattern => {
    const wanted = pattern.toLowerCase()
    return /[*?]/.test(wanted) ? (text: string) => matchesGlob(text, wanted) : (text: string) => text === wanted
  })
  return text => {
    const lower = text.toLowerCase()
    return matchers.some(isMatch => isMatch(lower))
  }
}

/** Runs in at most O(text × pattern), for any pattern. */
function matchesGlob(text: string, pattern: string): boolean {
  let at = 0
  let star = -1
  let resumeAt = 0
  for (let i = 0; i < text.length;) {
    if (pattern[at] === '*') {
      star = at++
      resumeAt = i
    } else if (at < pattern.length && (pattern[at] === '?' || pattern[at] === text[i])) {
      at++
      i++
    } else if (star >= 0) {
      at = star + 1
      i = ++resumeAt
    } else return false
  }
  while (pattern[at] === '*') at++
  return at === pattern.length
}

/**
 * Returns a function that compares a text with `wanted`: as versions if `wanted` has two dots or a leading v, else as
 * numbers or sizes (1k is 1024, as in Docker's flags). The function returns undefined for a text it cannot parse.
 * @returns undefined if `wanted` cannot be parsed
 */
export function comparerWith(
  wanted: string,
  options: { readonly isVersion: boolean },
): ((text: string) => number | undefined) | undefined {
  const isVersion = options.isVersion || /^v\d|^\d+\.\d+\.\d/i.test(wanted)
  const right = isVersion ? versionOf(wanted) : sizeOf(wanted)
  if (right === undefined) return undefined
  return text => {
    const left = isVersion ? versionOf(text) : sizeOf(text)
    return left === undefined ? undefined : compareParts(left, right)
  }
}

function sizeOf(text: string): readonly number[] | undefined {
  const size = parseBinaryQuantity(text)
  return size === undefined ? undefined : [size]
}

/** Ignores suffixes such as -rc1 or +dfsg1. */
function versionOf(text: string): readonly number[] | undefined {
  return VERSION.exec(text.trim())?.[1]?.split('.').map(Number)
}

function compareParts(left: readonly number[], right: readonly number[]): number {
  for (let i = 0; i < Math.max(left.length, right.length); i++) {
    const difference = (left[i] ?? 0) - (right[i] ?? 0)
    if (difference !== 0) return difference
  }
  return 0
}
