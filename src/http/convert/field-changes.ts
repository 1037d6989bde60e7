import type { StackFieldChange } from '../../api/engine/stack-json.ts'

type Entries = Readonly<Record<string, unknown>>

/**
 * Compares two JSON values field by field. Empty values count as absent. Lists of "NAME=value" are compared by name,
 * other lists item by item if their lengths are equal.
 */
export function fieldChanges(before: unknown, after: unknown, path = ''): readonly StackFieldChange[] {
  if (isEmpty(before) && isEmpty(after)) return []
  if (isEntries(before) || isEntries(after)) {
    if (isLeaf(before) || isLeaf(after)) return [change(path, before, after)]
    return entriesChanges(isEntries(before) ? before : {}, isEntries(after) ? after : {}, path)
  }
  if (Array.isArray(before) || Array.isArray(after)) return listChanges(listOf(before), listOf(after), path)
  return Object.is(before, after) ? [] : [change(path, before, after)]
}

function entriesChanges(before: Entries, after: Entries, path: string): readonly StackFieldChange[] {
  return [...new Set([...Object.keys(before), ...Object.keys(after)])].flatMap(key =>
    fieldChanges(before[key], after[key], childPath(path, key)),
  )
}

function listChanges(before: readonly unknown[], after: readonly unknown[], path: string): readonly StackFieldChange[] {
  const all = [...before, ...after]
  const arePairs =
    !path.endsWith('Constraints') && all.every(item => typeof item === 'string' && /^[^\s=]+=/.test(item))
  if (arePairs) return entriesChanges(pairsOf(before), pairsOf(after), path)
  if (before.length === after.length)
    return before.flatMap((item, index) => fieldChanges(item, after[index], `${path}[${index}]`))
  return JSON.stringify(before) === JSON.stringify(after) ? [] : [change(path, before, after)]
}

function pairsOf(items: readonly unknown[]): Entries {
  return Object.fromEntries(
    items.map(item => {
      const text = String(item)
      return [text.slice(0, text.indexOf('=')), text.slice(text.indexOf('=') + 1)]
    }),
  )
}

function change(path: string, before: unknown, after: unknown): StackFieldChange {
  return { Path: path, ...(isEmpty(before) ? {} : { Before: before }), ...(isEmpty(after) ? {} : { After: after }) }
}

function childPath(path: string, key: string): string {
  const name = /^[\w-]+$/.test(key) ? key : JSON.stringify(key)
  return path === '' ? name : `${path}.${name}`
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? (value as readonly unknown[]) : isEmpty(value) ? [] : [value]
}
function isEntries(value: unknown): value is Entries {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
function isLeaf(value: unknown): boolean {
  return !isEmpty(value) && !isEntries(value)
}
function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === '') return true
  if (Array.isArray(value)) return value.length === 0
  return isEntries(value) && Object.values(value).every(isEmpty)
}
