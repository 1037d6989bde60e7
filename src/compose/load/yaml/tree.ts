import type { KeyPath, Place } from '../../model.ts'

/** A YAML tree with positions, whose scalars have both value and source text. */
export type Tree = MapTree | ListTree | ScalarTree

interface Located {
  readonly place: Place
  /** `!reset` and `!override` apply to the values of earlier files. */
  readonly tag?: 'reset' | 'override'
}
export interface MapTree extends Located {
  readonly kind: 'map'
  readonly entries: readonly MapEntry[]
}
export interface MapEntry {
  readonly key: string
  readonly place: Place
  readonly value: Tree
}
export interface ListTree extends Located {
  readonly kind: 'list'
  readonly items: readonly Tree[]
}
export interface ScalarTree extends Located {
  readonly kind: 'scalar'
  readonly value: Scalar
  /** The text in the file, without quotes. */
  readonly source: string
  /** The text had a variable, so its type depends on the key. */
  readonly isInterpolated?: boolean
  /** An error was reported already, so readers must not report another. */
  readonly isBroken?: boolean
}
/** Whole numbers beyond 2^53 are bigints, which keep their digits. Floats have a type of their own. */
export type Scalar = string | number | bigint | boolean | null | Float | PlainDate
export interface Float {
  readonly float: number
}
/** An unquoted date: `date` is its text in the file, and `printed` is Go's format of it, which Docker uses. */
export interface PlainDate {
  readonly date: string
  readonly printed: string
}

export function isFloat(value: Scalar): value is Float {
  return typeof value === 'object' && value !== null && 'float' in value
}
export function isDate(value: Scalar): value is PlainDate {
  return typeof value === 'object' && value !== null && 'date' in value
}

/** Formats `services.web.ports[0].target`, or `services["my.web"]` for a key with a dot. */
export function pathText(path: KeyPath): string {
  let text = ''
  for (const part of path) {
    if (typeof part === 'number') text += `[${part}]`
    else if (/^[^.[\]"\s]+$/.test(part)) text += text === '' ? part : `.${part}`
    else text += `[${JSON.stringify(part)}]`
  }
  return text
}
