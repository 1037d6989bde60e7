import type { Network } from '../../src/api/engine/engine-json.ts'
import { untilMs, type Filters } from '../../src/api/engine/filters.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { namePatterns } from '../../src/base/text/name-patterns.ts'
import { isPredefined } from './network-request.ts'

const LIST_FILTERS = ['dangling', 'driver', 'id', 'label', 'name', 'scope', 'type']
const PRUNE_FILTERS = ['label', 'label!', 'until']

/**
 * Filters of GET /networks. Values of one key are alternatives, except for label; different keys must all match.
 * @throws `invalid-filter`
 */
export function matchesList(network: Network, filters: Filters): boolean {
  checkKeys(filters, LIST_FILTERS)
  const some = (key: string, test: (value: string) => boolean): boolean =>
    (filters[key]?.length ?? 0) === 0 || (filters[key] ?? []).some(test)
  return (
    namePatterns(filters['name'])(network.Name ?? '') &&
    namePatterns(filters['id'])(network.Id ?? '') &&
    some('driver', value => network.Driver === value) &&
    some('scope', value => network.Scope === value) &&
    some('type', value => (isPredefined(network.Name ?? '') ? 'builtin' : 'custom') === value) &&
    some(
      'dangling',
      value =>
        isTrue(value) === (Object.keys(network.Containers ?? {}).length === 0 && !isPredefined(network.Name ?? '')),
    ) &&
    (filters['label'] ?? []).every(value => hasLabel(network, value))
  )
}

/**
 * Filters of POST /networks/prune. `until` is a duration (10m), seconds since the epoch, or a date.
 * @throws `invalid-filter`
 */
export function matchesPrune(network: Network, filters: Filters, nowMs: number): boolean {
  checkKeys(filters, PRUNE_FILTERS)
  return (
    (filters['label'] ?? []).every(value => hasLabel(network, value)) &&
    !(filters['label!'] ?? []).some(value => hasLabel(network, value)) &&
    (filters['until'] ?? []).every(value => Date.parse(network.Created ?? '') < untilMs(value, nowMs))
  )
}

function hasLabel(network: Network, wanted: string): boolean {
  const at = wanted.indexOf('=')
  const actual = network.Labels?.[at < 0 ? wanted : wanted.slice(0, at)]
  return actual !== undefined && (at < 0 || actual === wanted.slice(at + 1))
}

function isTrue(text: string): boolean {
  return text === 'true' || text === '1'
}

function checkKeys(filters: Filters, known: readonly string[]): void {
  for (const key of Object.keys(filters))
    if (!known.includes(key)) throw new ShoalError('invalid-argument', 'invalid-filter', `invalid filter '${key}'`)
}
