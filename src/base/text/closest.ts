import { closest as nearest, distance } from 'fastest-levenshtein'

/** Largest part of a word that may differ and still count as a typo. */
const MOST_DIFFERENT = 0.4

/** The name closest to `text`, for "did you mean" hints; undefined when none is near. */
export function closest(text: string, names: readonly string[]): string | undefined {
  if (names.length === 0) return undefined
  const near = nearest(text, names)
  return distance(text, near) <= Math.ceil(text.length * MOST_DIFFERENT) ? near : undefined
}

/**
 * The name with the smallest edit distance to `text`, up to `distanceMax`. Undefined if `text` itself is in `names`.
 */
export function similar(text: string, names: readonly string[], distanceMax: number): string | undefined {
  if (names.length === 0 || names.includes(text)) return undefined
  const near = nearest(text, names)
  return distance(text, near) <= distanceMax ? near : undefined
}
