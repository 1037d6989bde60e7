import { checkUntil, type Filters } from '../../api/engine/filters.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { parseJson } from '../json/parse-json.ts'

/**
 * Parses a `filters` parameter: {"label":["x"]} or, from old clients, {"label":{"x":true}}.
 * @param accepted filters of the endpoint; absent: any
 * @throws ShoalError `invalid-filter` (invalid-argument)
 */
export function parseFilters(text: string, accepted?: readonly string[]): Filters {
  if (text.trim() === '') return {}
  const filters = Object.fromEntries(
    Object.entries(parseObject(text)).map(([name, values]) => [name, valuesOf(name, values)]),
  )
  for (const name of Object.keys(filters)) {
    if (accepted?.includes(name) === false)
      throw new ShoalError('invalid-argument', 'invalid-filter', `invalid filter '${name}'`)
  }
  return filters
}

/** The filters of a prune: labels, `until`, and `more`. @throws ShoalError `invalid-filter` */
export function parsePruneFilters(text: string, ...more: readonly string[]): Filters {
  const filters = parseFilters(text, ['label', 'label!', 'until', ...more])
  checkUntil(filters)
  return filters
}

/** The value of a boolean filter such as dangling. @throws ShoalError `invalid-filter` */
export function filterFlag(filters: Filters, name: string): boolean | undefined {
  const values = filters[name] ?? []
  if (values.length === 0) return undefined
  if (values.every(value => ['1', 'true', 't'].includes(value.toLowerCase()))) return true
  if (values.every(value => ['0', 'false', 'f'].includes(value.toLowerCase()))) return false
  throw new ShoalError('invalid-argument', 'invalid-filter', `invalid filter '${name}=[${values.join(' ')}]'`)
}

/**
 * Normalizes an enumerated filter to lower case, and drops empty values, as Docker does.
 * @throws ShoalError `invalid-filter` for an unknown value
 */
export function withWords(filters: Filters, name: string, words: readonly string[]): Filters {
  const values = filters[name]?.filter(value => value !== '').map(value => value.toLowerCase())
  if (values === undefined) return filters
  const bad = values.find(value => !words.includes(value))
  if (bad !== undefined)
    throw new ShoalError('invalid-argument', 'invalid-filter', `Invalid ${name} filter: '${bad.slice(0, 100)}'`)
  return { ...filters, [name]: values }
}

function parseObject(text: string): object {
  let value: unknown
  try {
    value = parseJson(text)
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'invalid-filter', `invalid filter: ${messageOf(cause)}`, { cause })
  }
  if (value === null) return {}
  if (typeof value !== 'object' || Array.isArray(value))
    throw new ShoalError('invalid-argument', 'invalid-filter', 'invalid filter: must be a JSON object of lists')
  return value
}

function valuesOf(name: string, values: unknown): readonly string[] {
  if (Array.isArray(values) && values.every(value => typeof value === 'string')) return values
  if (typeof values === 'object' && values !== null && !Array.isArray(values))
    return Object.entries(values)
      .filter(([, on]) => on === true)
      .map(([value]) => value)
  throw new ShoalError(
    'invalid-argument',
    'invalid-filter',
    `invalid filter '${name}': its values must be a list of strings`,
  )
}
