import type { Filters } from '../../api/engine/filters.ts'
import { splitPair } from '../../base/text/parse-values.ts'
import type { Flag } from './flag.ts'

export type Pairs = Readonly<Record<string, string>>

interface FlagOptions {
  readonly short?: string
  readonly value?: string
}

/** `--filter label=a --filter label=b` */
export function filters(help: string, options: FlagOptions = {}): Flag<Filters> {
  const read = (given: string, before: Filters): Filters | undefined => {
    if (given === '') return before
    const at = given.indexOf('=')
    if (at < 0) return undefined
    const name = given.slice(0, at).trim().toLowerCase()
    return { ...before, [name]: [...(before[name] ?? []), given.slice(at + 1).trim()] }
  }
  return { value: 'filter', help, initial: {}, read, rule: 'NAME=VALUE', ...options }
}

/** The `filters` parameter of a request. */
export function filterQuery(given: Filters): string | undefined {
  return Object.keys(given).length === 0 ? undefined : JSON.stringify(given)
}

/** `--label tier=front --label debug`: the second has an empty value. */
export function pairs(help: string, options: FlagOptions = {}): Flag<Pairs> {
  const read = (given: string, before: Pairs): Pairs | undefined => {
    const at = given.indexOf('=')
    const name = (at < 0 ? given : given.slice(0, at)).trim()
    return name === '' ? undefined : { ...before, [name]: at < 0 ? '' : given.slice(at + 1) }
  }
  return { value: 'map', help, initial: {}, read, rule: 'NAME=VALUE', ...options }
}

/** `--subnet A,B --subnet C`; a value with a comma in it stands in double quotes. */
export function commaTexts(help: string, options: FlagOptions = {}): Flag<readonly string[]> {
  const read = (given: string, before: readonly string[]): readonly string[] => [...before, ...splitCommas(given)]
  return { value: 'strings', help, initial: [], read, rule: 'a list', ...options }
}

function splitCommas(text: string): readonly string[] {
  const parts = text.match(/"(?:[^"]|"")*"(?=,|$)|[^,]+|(?<=,|^)(?=,|$)/g) ?? []
  return parts.map(part => (/^".*"$/.test(part) ? part.slice(1, -1).replaceAll('""', '"') : part))
}

/** Builds the API's `filters` parameter from `name=value` strings and fixed filters. */
export function filtersOf(
  texts: readonly string[] = [],
  fixed: Readonly<Record<string, readonly string[]>> = {},
): string {
  const filters: Record<string, string[]> = Object.fromEntries(
    Object.entries(fixed).map(([key, values]) => [key, [...values]]),
  )
  for (const text of texts) {
    const [key, value = ''] = splitPair(text)
    ;(filters[key] ??= []).push(value)
  }
  return JSON.stringify(filters)
}
