import type { KeyPath, Place } from '../../model.ts'

export interface SourceInfo {
  readonly place: Place
  readonly tag?: 'reset' | 'override'
}
type SourceInfoByKey = ReadonlyMap<string | number, SourceInfo>

/** Positions of values in the files, stored separately so that the model is plain data. */
export class Places {
  readonly #notes = new WeakMap<object, SourceInfoByKey>()

  /** Records the positions and merge tags of an object's or array's members, and returns the object or array. */
  withPositions<T extends object>(collection: T, notes: SourceInfoByKey): T {
    this.#notes.set(collection, notes)
    return collection
  }
  of(collection: object): SourceInfoByKey {
    return this.#notes.get(collection) ?? new Map()
  }
  /** The position of a value, or of the nearest known parent. */
  find(root: object, path: KeyPath): Place | undefined {
    let place: Place | undefined
    let value: unknown = root
    for (const key of path) {
      if (typeof value !== 'object' || value === null) break
      place = this.of(value).get(key)?.place ?? place
      value = (value as Readonly<Record<string | number, unknown>>)[key]
    }
    return place
  }
}
