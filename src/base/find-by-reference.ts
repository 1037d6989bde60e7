import { ShoalError } from './errors.ts'

export interface Identified {
  readonly id: string
  readonly name: string
}

/** All objects that a reference matches, by id, name or id prefix. */
export function matching<T extends Identified>(ref: string, all: readonly T[]): readonly T[] {
  return ref === '' ? [] : all.filter(({ id, name }) => name === ref || id.startsWith(ref))
}

/**
 * Picks one of the objects that a reference matches: a full id wins over a name, and a name over an id prefix.
 * @throws `ambiguous-reference` (invalid-argument)
 */
export function bestMatch<T extends Identified>(what: string, ref: string, found: readonly T[]): T | undefined {
  const exact = found.find(({ id }) => id === ref) ?? found.find(({ name }) => name === ref)
  if (exact !== undefined) return exact
  const ids = new Set(found.map(({ id }) => id))
  if (ids.size > 1)
    throw new ShoalError(
      'invalid-argument',
      'ambiguous-reference',
      `${what} ${ref} is ambiguous (${ids.size} matches found on ID prefix)`,
    )
  return found[0]
}

export function isExact(ref: string, { id, name }: Identified): boolean {
  return ref === id || ref === name
}

/** The reference, with an id prefix replaced by the full id: a later object may share the prefix. */
export function stableReference(ref: string, found: Identified): string {
  return isExact(ref, found) ? ref : found.id
}
