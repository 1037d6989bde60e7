import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'

const PAGE = new URL('../../../../docs/guide/guarantees.md', import.meta.url)
const GUARANTEES = readFileSync(PAGE, 'utf8').replace(/\s+/g, ' ')

/**
 * Whether a case is outside a guarantee. An invariant may overlook only what the manual discloses, so the key of each
 * excuse must quote guarantees.md.
 */
export function isExcused(excuses: Readonly<Record<string, boolean | undefined>>): boolean {
  for (const words of Object.keys(excuses)) assert(GUARANTEES.includes(words), `guarantees.md lacks "${words}"`)
  return Object.values(excuses).includes(true)
}
