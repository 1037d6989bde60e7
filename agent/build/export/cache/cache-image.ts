import type { UsedStep } from '../../../../src/api/engine/build-request.ts'
import { LAYERS_MAX } from '../../../engine/image/image-store.ts'
import { withConfigFields, type BuiltImage } from '../built-images.ts'

/**
 * The field of an image's configuration that lists the build steps behind its layers. Change its version when the
 * meaning of keys changes, so that older caches simply miss.
 */
const STEPS_FIELD = 'shoal.build.steps.v2'
const STEPS_MAX = 10_000
const KEY = /^[0-9a-f]{64}$/
const DIGEST = /^sha256:[0-9a-f]{64}$/

/** A non-runnable image that only carries the layers of steps, for registry and local caches. */
export function cacheImage(steps: readonly UsedStep[], architecture: string): Pick<BuiltImage, 'config' | 'diffIds'> {
  const diffIds = [...new Set(steps.flatMap(({ layer }) => layer ?? []))].slice(0, LAYERS_MAX)
  const rootfs = { type: 'layers', diff_ids: diffIds }
  const config = { architecture, os: 'linux', rootfs, [STEPS_FIELD]: stepsOf(diffIds, steps) }
  return { config: Buffer.from(JSON.stringify(config)), diffIds }
}

/** The same image with the steps that made its layers (`--cache-to type=inline`). */
export function withSteps(image: BuiltImage, steps: readonly UsedStep[]): BuiltImage {
  return withConfigFields(image, { [STEPS_FIELD]: stepsOf(image.diffIds, steps) })
}

/**
 * The steps whose layer is in `diffIds`, or that have no layer. Sorted by key, so that the order does not depend on
 * which stage finished first.
 */
export function stepsOf(diffIds: readonly string[], steps: readonly UsedStep[]): readonly UsedStep[] {
  return steps.filter(({ layer }) => layer === null || diffIds.includes(layer)).sort((a, b) => (a.key < b.key ? -1 : 1))
}

/** Steps that an image carries, by their keys; none for an image of another builder. */
export function stepsIn(config: Uint8Array): ReadonlyMap<string, string | null> {
  const { [STEPS_FIELD]: steps, rootfs } = JSON.parse(Buffer.from(config).toString()) as {
    readonly [STEPS_FIELD]?: unknown
    readonly rootfs?: { readonly diff_ids?: unknown }
  }
  const found = new Map<string, string | null>()
  const layers: unknown = rootfs?.diff_ids
  if (!Array.isArray(steps) || !Array.isArray(layers)) return found
  for (const step of steps.slice(0, STEPS_MAX) as readonly (Partial<UsedStep> | null)[]) {
    const { key = '', layer } = step ?? {}
    const isCarried = layer === null || (typeof layer === 'string' && DIGEST.test(layer) && layers.includes(layer))
    if (KEY.test(key) && isCarried) found.set(key, layer)
  }
  return found
}
