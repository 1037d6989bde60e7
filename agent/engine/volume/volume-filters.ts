import { ShoalError } from '../../../src/base/errors.ts'
import { namePatterns } from '../../../src/base/text/name-patterns.ts'
import { checkFilters, matchesLabels } from '../filters.ts'
import type { VolumeRecord } from './volume-records.ts'
import type { Filters } from '../../../src/api/engine/filters.ts'

const TRUE: readonly string[] = ['1', 'true']
const FALSE: readonly string[] = ['0', 'false']

/**
 * Compiles the filters of docker volume ls. Values of one filter combine with OR, labels with AND.
 * @throws `invalid-filter` (invalid-argument)
 */
export function volumeFilter(filters: Filters, isUsed: (name: string) => boolean): (record: VolumeRecord) => boolean {
  checkFilters(filters, ['dangling', 'driver', 'label', 'name'])
  const dangling = danglingFilter(filters['dangling'])
  const fitsName = namePatterns(filters['name'])
  return record =>
    (dangling === undefined || dangling !== isUsed(record.name)) &&
    matchesLabels(filters['label'], record.labels) &&
    (filters['driver'] === undefined || filters['driver'].includes(record.driver ?? 'local')) &&
    fitsName(record.name)
}

function danglingFilter(values: readonly string[] | undefined): boolean | undefined {
  const value = values?.[0]?.toLowerCase()
  if (values === undefined || value === undefined) return undefined
  if (values.length === 1 && TRUE.includes(value)) return true
  if (values.length === 1 && FALSE.includes(value)) return false
  throw new ShoalError('invalid-argument', 'invalid-filter', `invalid filter 'dangling=[${values.join(' ')}]'`)
}
