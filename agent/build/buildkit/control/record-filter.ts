import { parseGoRegexp } from '../../../../src/base/go-regexp/go-regexp.ts'
import { badOption, notSupported } from './option-table.ts'

/** Getters of a record's fields, by filter name. A getter returns undefined if the record lacks the field. */
export type FilterFields<T> = Readonly<Record<string, (record: T) => string | undefined>>
type Predicate<T> = (record: T) => boolean

/**
 * Parses filters such as "id~=4f2,type==exec.cachemount,inuse". A record must match all terms of at least one filter.
 * Unknown terms are refused, because ignoring one would make a prune delete too much.
 * @param readOther parses terms of another form
 * @throws `not-supported` (not-implemented), `bad-parameter`
 */
export function readFilter<T>(
  texts: readonly string[],
  fields: FilterFields<T>,
  readOther: (term: string) => Predicate<T> | undefined = () => undefined,
): Predicate<T> {
  const all = texts.map(text => termsOf(text).map(term => readOther(term) ?? readTerm(term, fields)))
  return record => all.length === 0 || all.some(terms => terms.every(test => test(record)))
}

/** Splits a filter at the commas outside quotes. */
function termsOf(text: string): readonly string[] {
  return text.match(/(?:"(?:\\.|[^"\\])*"|[^,])+/g) ?? []
}

function readTerm<T>(term: string, fields: FilterFields<T>): Predicate<T> {
  const [, name = '', sign, given = ''] = /^(\w+)(?:([=!~])=(.*))?$/s.exec(term) ?? []
  const field = Object.hasOwn(fields, name) ? fields[name] : undefined
  if (field === undefined) throw notSupported(`filter ${term}`)
  const value = /^"(.*)"$/s.exec(given)?.[1]?.replace(/\\(["\\])/g, '$1') ?? given
  if (sign === undefined) return record => field(record) !== undefined
  if (sign === '!') return record => field(record) !== value
  if (sign === '=') return record => field(record) === value
  const pattern = parseGoRegexp(value)
  if (pattern === undefined) throw badOption(name, value, 'a regular expression')
  return record => pattern.test(field(record) ?? '')
}
