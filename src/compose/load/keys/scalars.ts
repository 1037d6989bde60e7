import { goDuration, parseDurationNs } from '../../../base/duration.ts'
import { parseBinarySize } from '../../../base/human-size.ts'
import type { Duration, Size } from '../../model-parts.ts'
import { foreignCharacter } from '../yaml/foreign-character.ts'
import { scalarText } from '../yaml/plain-scalar.ts'
import { isDate, isFloat, type ScalarTree, type Tree } from '../yaml/tree.ts'
import { refuse, type Reader, type Shape } from './shape.ts'

export const TRUE = /^(y|yes|true|on)$/i
export const FALSE = /^(n|no|false|off)$/i

/** Explains an invalid number if a look-alike character caused it. */
function withCause(tree: Tree, wanted: string): string {
  const cause = tree.kind === 'scalar' ? foreignCharacter(tree.source) : undefined
  return cause === undefined ? wanted : `${wanted} (${cause})`
}

/** A string. Here and below, `isBroken` marks a scalar whose error has been reported already. */
export const text: Shape<string> = {
  read(tree, path, reader) {
    if (tree.kind === 'scalar' && typeof tree.value === 'string') return tree.isBroken === true ? undefined : tree.value
    if (tree.kind === 'scalar' && tree.value !== null && isDate(tree.value)) return tree.value.date
    if (tree.kind === 'scalar' && tree.value !== null) {
      reader.fault(tree.place, path, `${tree.source} is no text; put it in quotes: "${tree.source}"`)
      return undefined
    }
    return refuse(tree, path, reader, 'a text')
  },
}

export const textOrNumber: Shape<string> = {
  read(tree, path, reader) {
    if (tree.kind !== 'scalar' || tree.value === null || typeof tree.value === 'boolean')
      return refuse(tree, path, reader, 'a text or number')
    return tree.isBroken === true ? undefined : scalarText(tree.value)
  },
}

/**
 * An enumerated value. With `isLenient`, an unknown value is only a warning in version 3 files; the managers validate
 * it.
 */
export function choice<T extends string>(words: readonly T[], isLenient = false): Shape<T> {
  return {
    read(tree, path, reader) {
      const value = text.read(tree, path, reader)
      if (value === undefined || words.includes(value as T)) return value as T | undefined
      const message = `"${value}" is not known here; there are ${words.join(', ')}`
      if (!isLenient) reader.fault(tree.place, path, message)
      else reader.warnOrFault(tree.place, path, message)
      return isLenient ? (value as T) : undefined
    },
  }
}

export interface Limits {
  readonly from?: number
  readonly to?: number
}

export function integer({ from = 0, to = Number.MAX_SAFE_INTEGER }: Limits = {}): Shape<number> {
  const wanted = 'a whole number'
  return {
    read(tree, path, reader) {
      const value = numberOf(tree, reader, path, wanted)
      if (value === undefined) return undefined
      if (!Number.isInteger(value)) return refuse(tree, path, reader, wanted)
      if (value >= from && value <= to) return value
      reader.fault(tree.place, path, `${value} is out of range: it goes from ${from} to ${to}`)
      return undefined
    },
  }
}

export const ratio: Shape<number> = {
  read: (tree, path, reader) => numberOf(tree, reader, path, 'a number'),
}

/** Reads a number or a numeric string: variables expand to strings, and the Compose specification allows them. */
function numberOf(
  tree: Tree,
  reader: Reader,
  path: Parameters<Reader['fault']>[1],
  wanted: string,
): number | undefined {
  if (tree.kind !== 'scalar') return refuse(tree, path, reader, wanted)
  const { value } = tree
  if (typeof value === 'number' || typeof value === 'bigint') return Number(value)
  if (value !== null && isFloat(value)) return value.float
  if (typeof value === 'string' && /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(value)) return Number(value)
  return refuse(tree, path, reader, withCause(tree, wanted))
}

/** A boolean. "yes" and "on" are accepted too, but by `docker stack deploy` only from a variable. */
export const yesNo: Shape<boolean> = {
  read(tree, path, reader) {
    if (tree.kind !== 'scalar') return refuse(tree, path, reader, 'true or false')
    if (typeof tree.value === 'boolean') return tree.value
    if (typeof tree.value === 'string') {
      if (tree.value === 'true' || tree.value === 'false') return tree.value === 'true'
      const acceptsSynonyms = tree.isInterpolated === true || reader.dialect === 'compose'
      if (acceptsSynonyms && TRUE.test(tree.value)) return true
      if (acceptsSynonyms && FALSE.test(tree.value)) return false
    }
    return refuse(tree, path, reader, withCause(tree, 'true or false'))
  },
}

export const duration: Shape<Duration> = {
  read(tree, path, reader) {
    const value = tree.kind === 'scalar' ? tree.value : undefined
    const parsed = typeof value === 'string' ? parseDurationNs(value) : undefined
    if (parsed !== undefined) return parsed
    const hint = tree.kind === 'scalar' && /^\d+$/.test(tree.source) ? `; for seconds write ${tree.source}s` : ''
    return refuse(tree, path, reader, withCause(tree, `a duration such as 30s or 1m30s${hint}`))
  },
  write: goDuration,
}

/** A size in bytes, written as text. With `allowsUnlimited`, -1 means no limit. */
export function size({ acceptsNumber = false, allowsUnlimited = false } = {}): Shape<Size> {
  const wanted = 'a size such as 64M or 1.5g'
  return {
    read(tree, path, reader) {
      const value = tree.kind === 'scalar' ? tree.value : undefined
      if (typeof value === 'number' && acceptsNumber && (value >= 0 || (allowsUnlimited && value === -1))) return value
      if (typeof value === 'string' && allowsUnlimited && value === '-1') return -1
      const parsed = typeof value === 'string' ? parseBinarySize(value) : undefined
      if (parsed !== undefined) return parsed
      const hint = typeof value === 'number' ? `; put it in quotes: "${value}"` : ''
      return refuse(tree, path, reader, withCause(tree, wanted + hint))
    },
    write: bytes => (acceptsNumber && bytes === -1 ? bytes : String(bytes)),
  }
}

/** A number of CPUs. Empty text, as from an unset variable, means no limit. */
export const processors: Shape<number> = {
  read(tree, path, reader) {
    if (tree.kind === 'scalar' && tree.value === '') return undefined
    const value = numberOf(tree, reader, path, 'a number of processors such as "0.5"')
    if (value === undefined || value >= 0) return value
    reader.fault(tree.place, path, `${value} processors cannot be`)
    return undefined
  },
  write: value => String(value),
}

/** A file mode. 0440 is octal, with or without quotes; from a variable, Docker reads it as a decimal number. */
export const fileMode: Shape<number> = {
  read(tree, path, reader) {
    if (tree.kind !== 'scalar') return refuse(tree, path, reader, 'a mode such as 0440')
    const value = typeof tree.value === 'string' ? modeOf(tree, reader) : tree.value
    if (typeof value === 'number' && value >= 0 && value <= 0xffff_ffff) return value
    return refuse(tree, path, reader, 'a mode such as 0440')
  },
}
function modeOf(tree: ScalarTree, reader: Reader): number | undefined {
  const digits = scalarText(tree.value)
  if (tree.isInterpolated === true && reader.dialect === 'stack' && /^\d+$/.test(digits)) return Number(digits)
  return /^(0o?)?[0-7]+$/.test(digits) ? parseInt(digits.replace('o', ''), 8) : undefined
}

export function isText(tree: Tree): tree is ScalarTree & { readonly value: string } {
  return tree.kind === 'scalar' && typeof tree.value === 'string'
}
