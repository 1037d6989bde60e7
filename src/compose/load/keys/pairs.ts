import type { Named, TextMap } from '../../model-parts.ts'
import type { KeyPath } from '../../model.ts'
import { scalarText } from '../yaml/plain-scalar.ts'
import type { MapTree, Tree } from '../yaml/tree.ts'
import { mergeObjects, reportRepeated } from './collections.ts'
import type { SourceInfo } from './places.ts'
import { text } from './scalars.ts'
import { refuse, type Reader, type Shape } from './shape.ts'

/** A mapping from names to texts, numbers or booleans, or a list of "name=value". Null marks a name without a value. */
export const pairs: Shape<Named<string | null>> = {
  read(tree, path, reader) {
    if (tree.kind === 'list') return pairsOfList(tree.items, path, reader)
    if (tree.kind !== 'map') return refuse(tree, path, reader, 'a mapping or a list of "name=value"')
    return pairsOfMap(tree, path, reader)
  },
  merge: (earlier, later, places) => mergeObjects(earlier, later, places, () => undefined) as Named<string | null>,
}

function pairsOfMap(tree: MapTree, path: KeyPath, reader: Reader): Named<string | null> {
  const notes = new Map<string, SourceInfo>()
  const members = tree.entries.flatMap(({ key, place, value }): [string, string | null][] => {
    notes.set(key, value.tag === undefined ? { place } : { place, tag: value.tag })
    if (value.kind !== 'scalar') {
      refuse(value, [...path, key], reader, 'a text, number or switch')
      return []
    }
    return [[key, value.value === null ? null : scalarText(value.value, reader.dialect)]]
  })
  return reader.places.withPositions(Object.fromEntries(members), notes)
}

function pairsOfList(items: readonly Tree[], path: KeyPath, reader: Reader): Named<string | null> {
  reportRepeated(items, path, reader)
  const values = new Map<string, { readonly value: string | null; readonly line: number }>()
  const notes = new Map<string, SourceInfo>()
  const members = items.flatMap((item, index): [string, string | null][] => {
    const pair = text.read(item, [...path, index], reader)
    if (pair === undefined) return []
    const [, name = '', value = null] = /^([^=]*)(?:=([^]*))?$/.exec(pair) ?? []
    const before = values.get(name)
    if (before !== undefined && before.value !== value)
      reader.warn(item.place, [...path, index], `${name} stands in line ${before.line} already; this value counts`)
    values.set(name, { value, line: item.place.line })
    notes.set(name, { place: item.place })
    return [[name, value]]
  })
  return reader.places.withPositions(Object.fromEntries(members), notes)
}

/** Like pairs, but a name without a value has an empty one. */
export const textMap: Shape<TextMap> = {
  ...(pairs as Shape<TextMap>),
  read(tree, path, reader) {
    const read = pairs.read(tree, path, reader)
    if (read === undefined) return undefined
    const members = Object.entries(read).map(([name, value]) => [name, value ?? ''])
    return reader.places.withPositions(Object.fromEntries(members) as TextMap, reader.places.of(read))
  },
}

/** Driver options: a mapping to texts or numbers. */
export const options: Shape<TextMap> = {
  ...textMap,
  read(tree, path, reader) {
    if (tree.kind !== 'map') return refuse(tree, path, reader, 'a mapping')
    for (const { key, value } of tree.entries)
      if (value.kind === 'scalar' && typeof value.value === 'boolean')
        refuse(value, [...path, key], reader, `a text such as "${value.source}"`)
    return textMap.read(tree, path, reader)
  },
}
