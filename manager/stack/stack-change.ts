import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { StackChange } from '../../src/api/generated/stacks.ts'
import { ShoalError } from '../../src/base/errors.ts'

export function stackChange(draft: Draft<StackChange>): StackChange {
  return make('StackChange', draft)
}

/** Adds the object's name to errors of `work`. */
export function withErrorPrefix<T>(what: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    if (!(error instanceof ShoalError) || error.message.startsWith(`${what}: `)) throw error
    throw new ShoalError(error.kind, error.code, `${what}: ${error.message}`, { cause: error })
  }
}
