import { closest } from '../../../base/text/closest.ts'
import { foreignCharacter } from '../yaml/foreign-character.ts'

/** Shorter prefixes match too many keys. */
const PREFIX_LENGTH_MIN = 3

/** Message for an unknown key, with the closest known key or a look-alike character. */
export function unknownKey(key: string, known: readonly string[]): string {
  const cause = foreignCharacter(key)
  if (cause !== undefined) return `there is no key "${key}": ${cause}`
  const plain = key.toLowerCase().replace(/[-\s]/g, '_')
  const longer = plain.length < PREFIX_LENGTH_MIN ? undefined : known.find(name => name.startsWith(plain))
  const meant = closest(plain, known) ?? longer
  return `there is no such key${meant === undefined ? '' : `; did you mean "${meant}"?`}`
}
