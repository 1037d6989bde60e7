import type { BuildMessage } from '../../../src/api/engine/build-request.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { badDockerfile } from '../../dockerfile/dockerfile-error.ts'
import type { StageConfig } from '../../dockerfile/metadata.ts'
import { baseImage } from '../base-image.ts'
import type { BuildSession } from '../build-session.ts'
import type { BuildCache } from './build-cache.ts'
import type { Stage } from './stage.ts'
import { addStepImage, type StepText } from './step-image.ts'

/** Looks for an image of an earlier build with this step's result. On a hit, returns the stage after the step. */
export async function takeFromCache(
  stage: Stage,
  after: StageConfig,
  text: StepText,
  cache: BuildCache,
): Promise<{ readonly stage: Stage; readonly isFound: boolean }> {
  // `isFresh`: an earlier step of this stage missed the cache, so later ones are not looked up.
  if (stage.isFresh) return { stage, isFound: false }
  const found = await cache.find({ parent: stage.imageId, stage: configOf(after), ...text })
  return found === undefined
    ? { stage: { ...stage, isFresh: true }, isFound: false }
    : { stage: { ...stage, ...configOf(after), imageId: found }, isFound: true }
}

/** Adds the image of a step. @returns the stage after it. @throws `layer-gone` */
export async function commitStep(
  stage: Stage,
  after: StageConfig,
  { layer, ...text }: StepText & { readonly layer: string | undefined },
  { parts: { store, architecture, clock }, signal }: BuildSession,
): Promise<Stage> {
  signal.throwIfAborted()
  const unpin = layer === undefined ? undefined : await store.pin([layer])
  try {
    // The layer may have belonged to another image that was deleted before the pin.
    if (layer !== undefined && (await store.layers.get(layer)) === undefined)
      throw new ShoalError(
        'unavailable',
        'layer-gone',
        'an image with the same layer was removed while it was built; build again',
      )
    const image = await addStepImage(store, architecture, {
      parent: stage.imageId,
      stage: configOf(after),
      ...text,
      diffId: layer,
      created: new Date(clock.nowMs()).toISOString(),
    })
    return { ...stage, ...configOf(after), imageId: image.id, isFresh: true }
  } finally {
    await unpin?.()
  }
}

function configOf({ config, author, hasCmd }: StageConfig): StageConfig {
  return { config, author, hasCmd }
}

/**
 * Resolves `--from`: a stage by number or name, else an image.
 * @param stages the stages so far, ending with the current one
 * @returns the image's id; '' for scratch
 */
export async function* sourceImage(
  from: string,
  stages: readonly Stage[],
  session: BuildSession,
): AsyncGenerator<BuildMessage, string> {
  const prefix = `invalid from flag value ${from}`
  const isNumber = /^\d+$/.test(from)
  const stage = isNumber ? stages[Number(from)] : stages.find(({ name }) => name === from.toLowerCase())
  if (stage === stages.at(-1)) throw badDockerfile(`${prefix}: refers to current build stage`)
  if (stage !== undefined) return stage.imageId
  if (isNumber) throw badDockerfile(`${prefix}: index out of bounds`)
  if (from === 'scratch') return ''
  try {
    return yield* baseImage(from, '', session)
  } catch (error) {
    throw error instanceof ShoalError
      ? new ShoalError(error.kind, error.code, `${prefix}: ${error.message}`, { cause: error })
      : error
  }
}
