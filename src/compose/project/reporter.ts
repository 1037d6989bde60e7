import type { Faults } from '../load/faults.ts'
import type { KeyPath, StackModel } from '../model.ts'

/** Reports errors and warnings about one part of the files. Paths are relative to that part. */
export interface Reporter {
  fault(path: KeyPath, message: string): void
  warn(path: KeyPath, message: string): void
}

export function reporterAt(model: StackModel, faults: Faults, base: KeyPath): Reporter {
  return {
    fault: (path, message) => faults.add(model.placeOf([...base, ...path]), [...base, ...path], message),
    warn: (path, message) => faults.warn(model.placeOf([...base, ...path]), [...base, ...path], message),
  }
}
