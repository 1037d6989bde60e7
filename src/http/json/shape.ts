import { ShoalError } from '../../base/errors.ts'

/**
 * The shape of JSON input, with the tolerance of Go's decoder that Docker's clients rely on: all fields are optional,
 * null counts as absent, unknown fields are dropped, and field names ignore case.
 */
export type Shape =
  | 'string'
  | 'integer'
  | 'number'
  | 'boolean'
  | 'any'
  /** A list of strings; one string counts as a list of one (Cmd, Entrypoint). */
  | 'words'
  | ListShape<Shape>
  | MapShape<Shape>
  | ObjectShape<{ readonly [name: string]: Shape }>

export interface ListShape<Item> {
  readonly kind: 'list'
  readonly of: Item
}
export interface MapShape<Item> {
  readonly kind: 'map'
  readonly of: Item
}
export interface ObjectShape<Fields> {
  readonly kind: 'object'
  readonly fields: Fields
  readonly byLowerCase: ReadonlyMap<string, string>
}

/** A shape that parses a `T`. It must name every field at every depth, because the parser drops the others. */
export type ShapeOf<T> = Shape & NoInfer<Covering<T>>
type Covering<T> = unknown extends T ? unknown : CoveringValue<NonNullable<T>>
type CoveringValue<T> = T extends string
  ? 'string'
  : T extends number
    ? 'integer' | 'number'
    : T extends boolean
      ? 'boolean'
      : T extends readonly (infer Item)[]
        ? ListShape<Covering<Item>> | (Item extends string ? 'words' : never)
        : string extends keyof T
          ? CoveringMap<T[keyof T]>
          : ObjectShape<{ readonly [Name in keyof T]-?: Covering<T[Name]> }>
/** Docker's types write Go's `struct{}` as a record of `never` or `unknown`, and a set as a map of those. */
type CoveringMap<Item> = [Item] extends [never]
  ? ObjectShape<unknown>
  : MapShape<Record<string, unknown> extends Required<Item> ? unknown : Covering<Item>>

/**
 * Range of signed and unsigned 64-bit integers. JSON allows larger numbers, but the kernel and other clients do not.
 */
const INTEGER_MIN = -(2 ** 63)
const INTEGER_MAX = 2 ** 64

export function list<Item extends Shape>(of: Item): ListShape<Item> {
  return { kind: 'list', of }
}
export function map<Item extends Shape>(of: Item): MapShape<Item> {
  return { kind: 'map', of }
}
export function object<Fields extends Readonly<Record<string, Shape>>>(fields: Fields): ObjectShape<Fields> {
  return { kind: 'object', fields, byLowerCase: new Map(Object.keys(fields).map(name => [name.toLowerCase(), name])) }
}
export const STRINGS = list('string')
export const STRING_MAP = map('string')

/**
 * Converts `value` to the shape; undefined for null. @throws ShoalError `invalid-json` (invalid-argument) naming the
 * field
 */
export function shaped(shape: Shape, value: unknown, path = ''): unknown {
  if (value === null || value === undefined) return undefined
  if (typeof shape === 'string') return shapedScalar(shape, value, path)
  if (shape.kind === 'list') {
    if (!Array.isArray(value)) throw mismatch(path, 'a list', value)
    return value.map((item, index) => shaped(shape.of, item, `${path}[${index}]`) ?? zeroOf(shape.of))
  }
  if (typeof value !== 'object' || Array.isArray(value)) throw mismatch(path, 'an object', value)
  const entries: [string, unknown][] = []
  for (const [key, item] of Object.entries(value)) {
    const name =
      shape.kind === 'map' ? key : Object.hasOwn(shape.fields, key) ? key : shape.byLowerCase.get(key.toLowerCase())
    if (name === undefined) continue
    const inner = shaped(
      shape.kind === 'map' ? shape.of : (shape.fields[name] ?? 'any'),
      item,
      path === '' ? name : `${path}.${name}`,
    )
    if (inner !== undefined || shape.kind === 'map')
      entries.push([name, inner ?? (shape.kind === 'map' ? zeroOf(shape.of) : undefined)])
  }
  return Object.fromEntries(entries)
}

/** Go's zero value, which its decoder stores for null in a list or map. */
function zeroOf(shape: Shape): unknown {
  switch (shape) {
    case 'string':
      return ''
    case 'integer':
    case 'number':
      return 0
    case 'boolean':
      return false
    case 'any':
      return undefined
    case 'words':
      return []
    default:
      return shape.kind === 'list' ? [] : {}
  }
}

function shapedScalar(shape: Shape & string, value: unknown, path: string): unknown {
  switch (shape) {
    case 'any':
      return value
    case 'words':
      if (typeof value === 'string') return [value]
      return shaped(STRINGS, value, path)
    case 'integer':
      if (typeof value === 'number' && Number.isInteger(value) && value >= INTEGER_MIN && value <= INTEGER_MAX)
        return value
      throw mismatch(path, 'an integer', value)
    default:
      if (typeof value === shape) return value
      throw mismatch(path, `a ${shape}`, value)
  }
}

function mismatch(path: string, wanted: string, value: unknown): ShoalError {
  const got = Array.isArray(value)
    ? 'a list'
    : typeof value === 'object'
      ? 'an object'
      : `the ${typeof value} ${JSON.stringify(value)}`
  return new ShoalError(
    'invalid-argument',
    'invalid-json',
    `invalid JSON: ${path === '' ? 'the body' : path} must be ${wanted}, got ${got}`.slice(0, 500),
  )
}
