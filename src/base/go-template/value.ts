import { byteLength } from './byte-text.ts'

/**
 * A template value. `undefined` is no value, such as a missing map key, and `null` is Go's nil. Whole numbers are
 * `bigint`, which keeps Go's int and float64 apart.
 */
export type Value = undefined | null | boolean | string | bigint | number | GoList | GoMap | GoStruct

export const ANY = 'interface {}'

/** Methods that take one string: `.Label "tier"`. */
export type Methods = Readonly<Record<string, (text: string) => string>>

export class GoList {
  readonly items: readonly Value[]
  readonly elementType: string
  #weight: number | undefined
  constructor(items: readonly Value[], elementType: string) {
    this.items = items
    this.elementType = elementType
  }
  get weight(): number {
    return (this.#weight ??= weightOfAll(this.items))
  }
}

/** A map with string keys. `range` visits them in sorted order, as in Go. */
export class GoMap {
  readonly entries: ReadonlyMap<string, Value>
  readonly elementType: string
  readonly methods: Methods
  #weight: number | undefined
  constructor(entries: Iterable<readonly [string, Value]>, elementType: string, methods: Methods = {}) {
    this.entries = new Map([...entries].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)))
    this.elementType = elementType
    this.methods = methods
  }
  /** Result of `index` for a missing key. */
  get zero(): Value {
    return this.elementType === 'string' ? '' : null
  }
  /**
   * Looks up a key. Maps of `interface {}` fall back to a case-insensitive match, because Go's fields ID and APIVersion
   * are Id and ApiVersion in JSON.
   */
  field(name: string): Value {
    if (this.entries.has(name) || this.elementType !== ANY) return this.entries.get(name)
    const lower = name.toLowerCase()
    return [...this.entries].find(([key]) => key.toLowerCase() === lower)?.[1]
  }
  get weight(): number {
    return (this.#weight ??= weightOfAll([...this.entries.keys(), ...this.entries.values()]))
  }
}

export class GoStruct {
  /** Type name for messages. */
  readonly type: string
  readonly fields: ReadonlyMap<string, Value>
  readonly methods: Methods
  #weight: number | undefined
  constructor(type: string, fields: Readonly<Record<string, Value>>, methods: Methods = {}) {
    this.type = type
    this.fields = new Map(Object.entries(fields))
    this.methods = methods
  }
  get weight(): number {
    return (this.#weight ??= weightOfAll([...this.fields.values()]))
  }
}

/** Approximate length of the printed value, for the budget. */
export function weightOf(value: Value): number {
  if (typeof value === 'string') return value.length
  return typeof value === 'object' && value !== null ? value.weight : 1
}

function weightOfAll(values: readonly Value[]): number {
  return values.reduce<number>((sum, value) => sum + 1 + weightOf(value), 0)
}

export function textMap(texts: Readonly<Record<string, string>>): GoMap {
  return new GoMap(Object.entries(texts), 'string')
}

export function textList(texts: readonly string[]): GoList {
  return new GoList(texts, 'string')
}

export function valueOfJson(data: unknown): Value {
  if (data === undefined || data === null) return null
  if (typeof data === 'number') return printsAsInteger(data) ? BigInt(String(data)) : data
  if (typeof data === 'string' || typeof data === 'boolean' || typeof data === 'bigint') return data
  if (Array.isArray(data)) return new GoList(data.map(valueOfJson), typeOfAll(data))
  const entries = Object.entries(data).filter(([, value]) => value !== undefined)
  return new GoMap(
    entries.map(([key, value]) => [key, valueOfJson(value)]),
    typeOfAll(entries.map(([, value]) => value as unknown)),
  )
}

/**
 * Whether the number is whole and prints without an exponent. It need not be a safe integer, because timestamps in
 * nanoseconds exceed 2^53.
 */
function printsAsInteger(number: number): boolean {
  return Number.isInteger(number) && Math.abs(number) < 1e21
}

function typeOfAll(data: readonly unknown[]): string {
  return data.length > 0 && data.every(item => typeof item === 'string') ? 'string' : ANY
}

/** Encodes as Go's encoding/json does. */
export function jsonOf(value: Value): string {
  if (value === undefined || value === null) return 'null'
  if (typeof value === 'bigint') return String(value)
  if (value instanceof GoList) return `[${value.items.map(jsonOf).join(',')}]`
  if (value instanceof GoMap || value instanceof GoStruct) {
    const entries = value instanceof GoMap ? value.entries : value.fields
    return `{${[...entries].map(([key, item]) => `${JSON.stringify(key)}:${jsonOf(item)}`).join(',')}}`
  }
  return JSON.stringify(value).replace(/[\u2028\u2029]/g, unit => `\\u${unit.charCodeAt(0).toString(16)}`)
}

export function typeOf(value: Value): string {
  if (value === undefined || value === null) return ANY
  if (value instanceof GoList) return `[]${value.elementType}`
  if (value instanceof GoMap) return `map[string]${value.elementType}`
  if (value instanceof GoStruct) return value.type
  switch (typeof value) {
    case 'boolean':
      return 'bool'
    case 'bigint':
      return 'int'
    case 'number':
      return 'float64'
    default:
      return 'string'
  }
}

/** Go's truth for `if`: zero and empty values are false. */
export function isTrue(value: Value): boolean {
  if (value instanceof GoList) return value.items.length > 0
  if (value instanceof GoMap) return value.entries.size > 0
  return Boolean(value)
}

/** Go's len(): bytes of a string; undefined for values without a length. */
export function lengthOf(value: Value): number | undefined {
  if (typeof value === 'string') return byteLength(value)
  if (value instanceof GoList) return value.items.length
  return value instanceof GoMap ? value.entries.size : undefined
}
