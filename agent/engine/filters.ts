import { ShoalError } from '../../src/base/errors.ts'
import type { Filters } from '../../src/api/engine/filters.ts'

/** @throws `invalid-filter` (invalid-argument) for a key that this list does not know */
export function checkFilters(filters: Filters, known: readonly string[]): void {
  for (const key of Object.keys(filters)) {
    if (!known.includes(key)) throw new ShoalError('invalid-argument', 'invalid-filter', `invalid filter '${key}'`)
  }
}

/** Whether all filters "key" or "key=value" match the labels. Keys ending in "!" are prune's `label!`. */
export function matchesLabels(
  wanted: readonly string[] | undefined,
  labels: Readonly<Record<string, string>> | null | undefined,
): boolean {
  return (wanted ?? []).every(text => {
    const [key = '', ...rest] = text.split('=')
    const value = labels?.[key]
    return value !== undefined && (rest.length === 0 || value === rest.join('='))
  })
}

/** Applies prune's `label` and `label!`. */
export function matchesPruneLabels(
  filters: Filters,
  labels: Readonly<Record<string, string>> | null | undefined,
): boolean {
  return (
    matchesLabels(filters['label'], labels) && !(filters['label!'] ?? []).some(text => matchesLabels([text], labels))
  )
}

/** Parses a boolean filter: "true", "1", "t" and their opposites. @throws `invalid-filter` */
export function booleanFilter(filters: Filters, key: string): boolean | undefined {
  const value = filters[key]?.[0]
  if (value === undefined) return undefined
  if (['1', 't', 'true', 'True', 'TRUE'].includes(value)) return true
  if (['0', 'f', 'false', 'False', 'FALSE'].includes(value)) return false
  throw new ShoalError(
    'invalid-argument',
    'invalid-filter',
    `invalid filter '${key}=[${(filters[key] ?? []).join(' ')}]'`,
  )
}
