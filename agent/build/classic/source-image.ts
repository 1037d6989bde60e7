import type { BuildMessage } from '../../../src/api/engine/build-request.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { baseImage } from '../base-image.ts'
import type { BuildSession } from '../build-session.ts'
import { invalid, type Stage } from './stage.ts'

/**
 * Resolves `--from`: a stage by number or name, else an image.
 * @param stages the current one is the last
 * @returns the image's id; '' for one without files
 */
export async function* sourceImage(
  from: string,
  stages: readonly Stage[],
  session: BuildSession,
): AsyncGenerator<BuildMessage, string> {
  const prefix = `invalid from flag value ${from}`
  const isNumber = /^\d+$/.test(from)
  const stage = isNumber ? stages[Number(from)] : stages.find(({ name }) => name === from.toLowerCase())
  if (stage === stages.at(-1)) throw invalid(`${prefix}: refers to current build stage`)
  if (stage !== undefined) return stage.imageId
  if (isNumber) throw invalid(`${prefix}: index out of bounds`)
  if (from === 'scratch') return ''
  try {
    return yield* baseImage(from, '', session)
  } catch (error) {
    throw error instanceof ShoalError
      ? new ShoalError(error.kind, error.code, `${prefix}: ${error.message}`, { cause: error })
      : error
  }
}
