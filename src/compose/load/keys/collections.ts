import { closest } from '../../../base/text/closest.ts'
import type { Named, Texts } from '../../model-parts.ts'
import type { KeyPath } from '../../model.ts'
import { foreignCharacter } from '../yaml/foreign-character.ts'
import { scalarText } from '../yaml/plain-scalar.ts'
import type { Tree } from '../yaml/tree.ts'
import type { SourceInfo, Places } from './places.ts'
import { isText, text } from './scalars.ts'
import { refuse, type Reader, type Shape } from './shape.ts'

/** The shortest unknown key that "did you mean" matches as a prefix of a known key. Shorter ones match too many. */
const PREFIX_LENGTH_MIN = 3

/** A shape for each key of a type. The compiler checks that the table is complete. */
export type Keys<T> = { readonly [K in keyof T]-?: Shape<NonNullable<T[K]>> }
type AnyObject = Readonly<Record<string, unknown>>

/**
 * An object with fixed keys. Unknown keys are errors, except `x-` ones, which are dropped. Where `docker stack deploy`
 * accepts any key (`isLenient`), they are only warnings in version 3 files.
 */
export function object<T extends object>(keys: Keys<T>, { isLenient = false } = {}): Shape<T> {
  const shapes = new Map(Object.entries<Shape<unknown>>(keys))
  return {
    read(tree, path, reader) {
      if (tree.kind !== 'map') return refuse(tree, path, reader, 'a mapping')
      const value: Record<string, unknown> = {}
      const notes = new Map<string, SourceInfo>()
      for (const { key, place, value: member } of tree.entries) {
        const shape = shapes.get(key)
        if (shape === undefined) {
          if (key.startsWith('x-')) continue
          const message = unknownKey(key, [...shapes.keys()])
          if (isLenient) reader.warnOrFault(place, [...path, key], message)
          else reader.fault(place, [...path, key], message)
          continue
        }
        if (shape.isComposeOnly === true) reader.markComposeOnly()
        const read = readMember(shape, member, [...path, key], reader, notes)
        if (read !== undefined) value[key] = read
        notes.set(key, { ...notes.get(key), place })
      }
      return reader.places.withPositions(value, notes) as T
    },
    merge: (earlier, later, places) =>
      mergeObjects(earlier as AnyObject, later as AnyObject, places, key => shapes.get(key)) as T,
    write: value =>
      Object.fromEntries(
        [...shapes].flatMap(([key, shape]) => {
          const member = (value as AnyObject)[key]
          return member === undefined ? [] : [[key, shape.write?.(member) ?? member]]
        }),
      ),
  }
}

/** Reads a member, or records a `!reset` of earlier files' values. */
function readMember(
  shape: Shape<unknown>,
  tree: Tree,
  path: KeyPath,
  reader: Reader,
  notes: Map<string, SourceInfo>,
): unknown {
  if (tree.tag !== undefined && reader.honorsMergeTags) {
    reader.markComposeOnly()
    notes.set(String(path.at(-1)), { place: tree.place, tag: tree.tag })
    if (tree.tag === 'reset') return undefined
  }
  const isNull = tree.kind === 'scalar' && tree.value === null
  return isNull && shape.isNullable === true ? undefined : shape.read(tree, path, reader)
}

export function mergeObjects(
  earlier: AnyObject,
  later: AnyObject,
  places: Places,
  shapeOf: (key: string) => Shape<unknown> | undefined,
): AnyObject {
  const laterNotes = places.of(later)
  const keys = new Set([...Object.keys(earlier), ...Object.keys(later)])
  const members = [...keys].flatMap((key): [string, unknown][] => {
    const tag = laterNotes.get(key)?.tag
    if (tag === 'reset') return []
    const before = earlier[key]
    const after = later[key]
    // Test for undefined only: null is meaningful, and marks a variable without a value.
    if (after === undefined) return [[key, before]]
    if (before === undefined || tag === 'override') return [[key, after]]
    return [[key, shapeOf(key)?.merge?.(before, after, places) ?? after]]
  })
  return places.withPositions(Object.fromEntries(members), new Map([...places.of(earlier), ...laterNotes]))
}

/**
 * An object with user-defined names. Where `docker stack deploy` accepts any name (`isLenient`), an invalid one is only
 * a warning in version 3 files.
 */
export function named<T>(
  shape: Shape<T>,
  { names = /^[\w.-]+$/, what = 'name', isLenient = false } = {},
): Shape<Named<T>> {
  return {
    read(tree, path, reader) {
      if (tree.kind !== 'map') return refuse(tree, path, reader, 'a mapping')
      const members: [string, T][] = []
      const notes = new Map<string, SourceInfo>()
      for (const { key, place, value: member } of tree.entries) {
        const isBad = !names.test(key)
        if (isBad && key.startsWith('x-')) continue
        const message = `this ${what} has other characters than letters, digits, ".-_"`
        if (isBad && isLenient) reader.warnOrFault(place, [...path, key], message)
        else if (isBad) reader.fault(place, [...path, key], message)
        const isNull = member.kind === 'scalar' && member.value === null && member.tag === undefined
        const read =
          isNull && shape.isNullable === true
            ? reader.places.withPositions({} as T & object, new Map())
            : (readMember(shape, member, [...path, key], reader, notes) as T | undefined)
        if (read !== undefined) members.push([key, read])
        notes.set(key, { ...notes.get(key), place })
      }
      return reader.places.withPositions(Object.fromEntries(members), notes)
    },
    merge: (earlier, later, places) => mergeObjects(earlier, later, places, () => shape) as Named<T>,
    write: value =>
      Object.fromEntries(Object.entries(value).map(([key, member]) => [key, shape.write?.(member) ?? member])),
  }
}

/**
 * A list. Items of later files are appended, and replace those with the same `key`. With `isSet`, duplicates are
 * removed in the Compose dialect, and are errors in the stack dialect.
 */
export function list<T>(
  shape: Shape<T>,
  options: { key?: (member: T) => string; isSet?: boolean } = {},
): Shape<readonly T[]> {
  const { isSet = false, key = isSet ? String : undefined } = options
  return {
    read(tree, path, reader) {
      if (tree.kind !== 'list') return refuse(tree, path, reader, 'a list')
      if (isSet) reportRepeated(tree.items, path, reader)
      const members = tree.items.map((item, index) => ({
        value: shape.read(item, [...path, index], reader),
        place: item.place,
      }))
      return deduplicate(listWithPositions(members, reader.places), reader, key)
    },
    merge: (earlier, later, places) => joinLists(earlier, later, places, key),
    write: value => value.map(member => shape.write?.(member) ?? member),
  }
}

/** Builds a list of valid items with their positions. */
export function listWithPositions<T>(
  members: readonly ({ readonly value: T | undefined } & SourceInfo)[],
  places: Places,
): readonly T[] {
  const read = members.filter((member): member is { readonly value: T } & SourceInfo => member.value !== undefined)
  return places.withPositions(
    read.map(member => member.value),
    new Map(read.map(({ place }, index) => [index, { place }])),
  )
}

export function joinLists<T>(
  earlier: readonly T[],
  later: readonly T[],
  places: Places,
  key: ((member: T) => string) | undefined,
): readonly T[] {
  const members = [earlier, later].flatMap(values =>
    values.map((value, index) => ({ value, note: places.of(values).get(index) })),
  )
  const byKey = new Map(members.map((member, index) => [key === undefined ? index : key(member.value), member]))
  const joined = [...byKey.values()]
  const notes = joined.flatMap(({ note }, index) => (note === undefined ? [] : [[index, note] as const]))
  return places.withPositions(
    joined.map(member => member.value),
    new Map(notes),
  )
}

/** By the Compose specification, the last of several items with the same key wins. */
export function deduplicate<T>(
  members: readonly T[],
  { dialect, places }: Reader,
  key: ((member: T) => string) | undefined,
): readonly T[] {
  return dialect === 'stack' || key === undefined ? members : joinLists(members, [], places, key)
}

/** Reports duplicates as errors in the stack dialect, because `docker stack deploy` refuses them. */
export function reportRepeated(items: readonly Tree[], path: KeyPath, reader: Reader): void {
  if (reader.dialect === 'compose') return
  const seen = new Map<string, Tree>()
  for (const [index, item] of items.entries()) {
    if (item.kind !== 'scalar') continue
    const identity = `${typeof item.value} ${scalarText(item.value)}`
    const before = seen.get(identity)
    if (before !== undefined)
      reader.fault(item.place, [...path, index], `${item.source} stands in line ${before.place.line} already`)
    seen.set(identity, item)
  }
}

export const texts: Shape<Texts> = list(text, { isSet: true })
/** A text or a list of texts. */
export const textOrTexts: Shape<Texts> = {
  ...texts,
  read: (tree, path, reader) =>
    isText(tree)
      ? listWithPositions([{ value: text.read(tree, path, reader), place: tree.place }], reader.places)
      : texts.read(tree, path, reader),
}
/** A list that later files replace instead of extending. */
export function replacedOnMerge<T>(shape: Shape<T>): Shape<T> {
  return { ...shape, merge: undefined }
}

/** Message for an unknown key, with the closest known key or a look-alike character. */
function unknownKey(key: string, known: readonly string[]): string {
  const cause = foreignCharacter(key)
  if (cause !== undefined) return `there is no key "${key}": ${cause}`
  const plain = key.toLowerCase().replace(/[-\s]/g, '_')
  const longer = plain.length < PREFIX_LENGTH_MIN ? undefined : known.find(name => name.startsWith(plain))
  const meant = closest(plain, known) ?? longer
  return `there is no such key${meant === undefined ? '' : `; did you mean "${meant}"?`}`
}
