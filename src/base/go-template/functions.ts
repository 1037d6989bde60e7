import { byteLength, bytesOfText, sliceBytes } from './byte-text.ts'
import { CallFailure } from './errors-and-limits.ts'
import { printValues, printWithFormat, showValue } from './print.ts'
import { isPrintable } from './quote.ts'
import { ANY, GoList, GoMap, isTrue, lengthOf, typeOf, type Value } from './value.ts'

const HTML_ESCAPES: Readonly<Record<string, string>> = {
  '\0': '\ufffd',
  '"': '&#34;',
  "'": '&#39;',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
}

export type ParameterType = 'string' | 'int' | typeof ANY

/** A function that templates may call. The types of its arguments are already checked. */
export interface TemplateFunction {
  readonly parameters: readonly ParameterType[]
  /** Type of the variadic parameter. */
  readonly rest?: ParameterType
  /** @throws CallFailure */
  readonly call: (...args: readonly Value[]) => Value
}
export type TemplateFunctions = Readonly<Record<string, TemplateFunction>>

const NO_ORDER = 'invalid type for comparison'

const variadic = (call: TemplateFunction['call']): TemplateFunction => ({ parameters: [], rest: ANY, call })
const oneOrMore = (call: TemplateFunction['call']): TemplateFunction => ({ parameters: [ANY], rest: ANY, call })
const binary = (call: TemplateFunction['call']): TemplateFunction => ({ parameters: [ANY, ANY], call })

/** The builtins of Go's text/template. The evaluator handles `and`, `or` and `call`. */
export const BUILTINS: TemplateFunctions = {
  and: oneOrMore(() => undefined),
  or: oneOrMore(() => undefined),
  call: oneOrMore(() => undefined),
  not: { parameters: [ANY], call: value => !isTrue(value) },
  len: { parameters: [ANY], call: length },
  index: oneOrMore(index),
  slice: oneOrMore(slice),
  print: variadic((...args) => printValues(args)),
  println: variadic((...args) => `${args.map(showValue).join(' ')}\n`),
  printf: {
    parameters: ['string'],
    rest: ANY,
    call: (format, ...args) => printWithFormat(format as string, args),
  },
  html: variadic((...args) => escapeHtml(joined(args))),
  js: variadic((...args) => escapeJs(joined(args))),
  urlquery: variadic((...args) => escapeQuery(joined(args))),
  eq: oneOrMore(equalsAny),
  ne: binary((a, b) => !isEqual(a, b)),
  lt: binary((a, b) => compare(a, b) < 0),
  le: binary((a, b) => compare(a, b) <= 0),
  gt: binary((a, b) => compare(a, b) > 0),
  ge: binary((a, b) => compare(a, b) >= 0),
}

function joined(args: readonly Value[]): string {
  return printValues(args.map(value => value ?? '<no value>'))
}

function length(value: Value): Value {
  if (value === null || value === undefined) throw new CallFailure('len of nil pointer')
  const found = lengthOf(value)
  if (found === undefined) throw new CallFailure(`len of type ${typeOf(value)}`)
  return BigInt(found)
}

function index(value: Value, ...keys: readonly Value[]): Value {
  let item = value
  if (item === null || item === undefined) throw new CallFailure('index of untyped nil')
  for (const key of keys) {
    if (item instanceof GoMap) item = itemOfMap(item, key)
    else if (item instanceof GoList) item = item.items[checkedIndex(key, item.items.length - 1)]
    else if (typeof item === 'string') item = byteAt(item, checkedIndex(key, byteLength(item) - 1))
    else if (item === null || item === undefined) throw new CallFailure('index of nil pointer')
    else throw new CallFailure(`can't index item of type ${typeOf(item)}`)
  }
  return item
}

function itemOfMap(map: GoMap, key: Value): Value {
  if (key === null || key === undefined) throw new CallFailure('value is nil; should be of type string')
  if (typeof key !== 'string') throw new CallFailure(`value has type ${typeOf(key)}; should be string`)
  return map.entries.has(key) ? map.entries.get(key) : map.zero
}

function byteAt(text: string, at: number): bigint {
  const byte = sliceBytes(text, at, at + 1).charCodeAt(0)
  return BigInt(byte >= 0xdc00 ? byte - 0xdc00 : byte)
}

function checkedIndex(key: Value, last: number): number {
  if (key === null || key === undefined) throw new CallFailure('cannot index slice/array with nil')
  if (typeof key !== 'bigint') throw new CallFailure(`cannot index slice/array with type ${typeOf(key)}`)
  if (key < 0n || key > BigInt(last)) throw new CallFailure(`index out of range: ${key}`)
  return Number(key)
}

function slice(value: Value, ...keys: readonly Value[]): Value {
  if (value === null || value === undefined) throw new CallFailure('slice of untyped nil')
  if (keys.length > 3) throw new CallFailure(`too many slice indexes: ${keys.length}`)
  if (typeof value !== 'string' && !(value instanceof GoList))
    throw new CallFailure(`can't slice item of type ${typeOf(value)}`)
  if (typeof value === 'string' && keys.length === 3) throw new CallFailure('cannot 3-index slice a string')
  const size = lengthOf(value) ?? 0
  const [from = 0, to = size, end = to] = keys.map(key => checkedIndex(key, size))
  if (from > to) throw new CallFailure(`invalid slice index: ${from} > ${to}`)
  if (to > end) throw new CallFailure(`invalid slice index: ${to} > ${end}`)
  return typeof value === 'string'
    ? sliceBytes(value, from, to)
    : new GoList(value.items.slice(from, to), value.elementType)
}

function equalsAny(first: Value, ...others: readonly Value[]): Value {
  if (others.length === 0) throw new CallFailure('missing argument for comparison')
  return others.some(other => isEqual(first, other))
}

function isEqual(a: Value, b: Value): boolean {
  const [left, right] = [a ?? null, b ?? null]
  if (left === null || right === null) return left === right
  if (typeof left !== typeof right) throw incompatible(left, right)
  if (typeof left === 'object') throw new CallFailure(`non-comparable type ${showValue(left)}: ${typeOf(left)}`)
  return left === right
}

function compare(a: Value, b: Value): number {
  if (typeof (a ?? {}) === 'object' || typeof (b ?? {}) === 'object') throw new CallFailure(NO_ORDER)
  if (typeof a !== typeof b) throw incompatible(a, b)
  if (typeof a === 'boolean') throw new CallFailure(NO_ORDER)
  const [left, right] = [a as string, b as string]
  return left < right ? -1 : left > right ? 1 : 0
}

function incompatible(a: Value, b: Value): CallFailure {
  return new CallFailure(`incompatible types for comparison: ${typeOf(a)} and ${typeOf(b)}`)
}

function escapeHtml(text: string): string {
  return text.replace(/[\0"'&<>]/g, character => HTML_ESCAPES[character] ?? character)
}

function escapeJs(text: string): string {
  return text.replace(/[\0-\x1f\\'"<>&=]|[^\0-\x7f]/gu, character => {
    if (/[\\'"]/.test(character)) return `\\${character}`
    if (character > '\x7f' && isPrintable(character)) return character
    return `\\u${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`
  })
}

function escapeQuery(text: string): string {
  const bytes = Array.from(bytesOfText(text), byte => {
    const character = String.fromCharCode(byte)
    if (/[\w.~-]/.test(character)) return character
    return character === ' ' ? '+' : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
  })
  return bytes.join('')
}
