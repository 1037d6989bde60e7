import type { KeyPath, Place } from '../../model.ts'

export interface Note {
  readonly place: Place
  readonly tag?: 'reset' | 'override'
}
type Notes = ReadonlyMap<string | number, Note>

/** Positions of values in the files, stored separately so that the model is plain data. */
export class Places {
  readonly #notes = new WeakMap<object, Notes>()

  /** Records the positions and merge tags of an object's or array's members, and returns the object or array. */
  keep<T extends object>(container: T, notes: Notes): T {
    this.#notes.set(container, notes)
    return container
  }
  of(container: object): Notes {
    return this.#notes.get(container) ?? new Map()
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
