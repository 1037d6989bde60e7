import { ShoalError } from '../../../src/base/errors.ts'
import type { StageConfig } from '../../dockerfile/metadata.ts'
import type { BuildSession } from '../build-session.ts'
import type { BuildCache } from './build-cache.ts'
import { addStepImage, type StepText } from './step-image.ts'
import type { Stage } from './stage.ts'

/** Looks for an image of an earlier build with this step's result. On a hit, returns the stage after the step. */
export async function takeFromCache(
  stage: Stage,
  after: StageConfig,
  text: StepText,
  cache: BuildCache,
): Promise<{ readonly stage: Stage; readonly isFound: boolean }> {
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
