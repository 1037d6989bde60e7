import { messageOf, ShoalError } from '../../../base/errors.ts'
import type { TaggedResource } from '../driver.ts'

const BILLED_KINDS = ['server', 'disk', 'address']

/** Returns a copy of the error with a sentence appended to its message. */
export function withSentence(error: unknown, sentence: string): ShoalError {
  const message = `${messageOf(error).replace(/\.$/, '')}. ${sentence}`
  return error instanceof ShoalError
    ? new ShoalError(error.kind, error.code, message, { cause: error })
    : new ShoalError('unknown', 'provider-refused', message, { cause: error })
}

/**
 * Adds to an error what remains of a machine at its provider.
 * @param left empty also when the provider could not be asked, or its lists lag behind
 * @param command lists what is left
 */
export function withLeftOver(
  error: unknown,
  name: string,
  left: readonly TaggedResource[],
  command: string,
): ShoalError {
  if (left.length === 0) return withSentence(error, `Parts of ${name} may exist and be billed: "${command}" lists them`)
  const lines = left.map(({ kind, id }) => `\n  ${kind} ${id}${BILLED_KINDS.includes(kind) ? ' (billed)' : ''}`)
  const remedy = `Run the same command again, or delete them in the provider's console; "${command}" lists them`
  return withSentence(error, `These parts of ${name} are still there:${lines.join('')}\n${remedy}`)
}
