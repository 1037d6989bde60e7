import type { Network } from '../../api/engine/engine-json.ts'
import type { Network as SwarmNetwork } from '../../api/generated/objects.ts'
import { ShoalError } from '../../base/errors.ts'
import { namePatterns } from '../../base/text/name-patterns.ts'
import { isPredefined } from './predefined-network.ts'
import { untilMs, type Filters } from '../../api/engine/filters.ts'

/**
 * Applies the filters of GET /networks: ANDed, with the values of one filter ORed, except labels, which are ANDed.
 * Names and ids are regular expressions (D-820).
 * @throws ShoalError `invalid-filter`
 */
export function networkFilter(filters: Filters): (network: Network) => boolean {
  const [fitsName, fitsId] = [namePatterns(filters.name), namePatterns(filters.id)]
  const types = (filters.type ?? []).map(wantsPredefined)
  const wantsDangling = danglingOf(filters.dangling ?? [])
  const isAmong = (values: readonly string[] = [], value = ''): boolean => values.length === 0 || values.includes(value)
  return network =>
    fitsName(network.Name ?? '') &&
    fitsId(network.Id ?? '') &&
    isAmong(filters.driver, network.Driver) &&
    isAmong(filters.scope, network.Scope) &&
    (filters.label ?? []).every(label => matchesLabel(network.Labels ?? {}, label)) &&
    (types.length === 0 || types.includes(isPredefined(network))) &&
    (wantsDangling === undefined || wantsDangling === isDangling(network))
}

/** Applies the filters of POST /networks/prune: required and excluded labels, and an age. */
export function matchesPrune(network: SwarmNetwork, filters: Filters, nowMs: number): boolean {
  const labels = network.spec?.annotations?.labels ?? {}
  const moments = (filters.until ?? []).map(text => untilMs(text, nowMs))
  return (
    (filters.label ?? []).every(wanted => matchesLabel(labels, wanted)) &&
    !(filters['label!'] ?? []).some(unwanted => matchesLabel(labels, unwanted)) &&
    moments.every(atMs => (network.meta?.createdAtMs ?? 0) < atMs)
  )
}

function danglingOf(values: readonly string[]): boolean | undefined {
  if (values.length === 0) return undefined
  if (values.length === 1 && ['true', '1'].includes(values[0] ?? '')) return true
  if (values.length === 1 && ['false', '0'].includes(values[0] ?? '')) return false
  throw new ShoalError(
    'invalid-argument',
    'invalid-filter',
    'invalid value for filter \'dangling\', must be "true" (or "1"), or "false" (or "0")',
  )
}

function isDangling(network: Network): boolean {
  return Object.keys(network.Containers ?? {}).length === 0 && !isPredefined(network) && network.Ingress !== true
}

function wantsPredefined(value: string): boolean {
  if (value !== 'builtin' && value !== 'custom')
    throw new ShoalError('invalid-argument', 'invalid-filter', `invalid filter: 'type'='${value.slice(0, 100)}'`)
  return value === 'builtin'
}

/** @param wanted "key" or "key=value" */
export function matchesLabel(labels: Readonly<Record<string, string>>, wanted: string): boolean {
  const at = wanted.indexOf('=')
  if (at < 0) return Object.hasOwn(labels, wanted)
  const key = wanted.slice(0, at)
  return Object.hasOwn(labels, key) && labels[key] === wanted.slice(at + 1)
}
