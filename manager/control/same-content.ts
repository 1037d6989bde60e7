import { isSameData } from '../../src/base/same-data.ts'

/** Deep equality of specs, in which clients can omit empty fields. */
export function isSameContent(a: unknown, b: unknown): boolean {
  return isSameData(withoutEmpty(a), withoutEmpty(b))
}

/** Recursively drops empty values. That includes a service mode such as `global: {}`: compare modes separately. */
export function withoutEmpty(value: unknown): unknown {
  if (value === '' || value === undefined || value === null) return undefined
  if (typeof value !== 'object') return value
  if (value instanceof Uint8Array) return value.length === 0 ? undefined : value
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(item => withoutEmpty(item))
  const entries = Object.entries(value)
    .map(([key, item]) => [key, withoutEmpty(item)] as const)
    .filter(([, item]) => item !== undefined)
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}
