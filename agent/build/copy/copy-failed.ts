import { ShoalError } from '../../../src/base/errors.ts'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'
import type { Dialect } from '../dialect.ts'

export function copyFailed(message: string, cause?: unknown): ShoalError {
  return new ShoalError('invalid-argument', 'copy-failed', message, { cause })
}

/** A COPY or ADD with its variables expanded. */
export interface Copy extends CopyInstruction {
  readonly dialect: Dialect
}

/** An error about a source, worded as the classic builder or as BuildKit would, depending on the dialect. */
export function sourceFailed(
  { kind, dialect }: Copy,
  message: string,
  classicMessage = message,
  cause?: unknown,
): ShoalError {
  return copyFailed(dialect.checksCopySources ? `${kind.toUpperCase()} failed: ${classicMessage}` : message, cause)
}
