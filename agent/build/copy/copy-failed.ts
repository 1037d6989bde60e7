import { ShoalError } from '../../../src/base/errors.ts'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'

export function copyFailed({ kind }: Pick<CopyInstruction, 'kind'>, message: string, cause?: unknown): ShoalError {
  return new ShoalError('invalid-argument', 'copy-failed', `${kind.toUpperCase()} failed: ${message}`, { cause })
}
