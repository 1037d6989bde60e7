import type { StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind } from '../../../../manager/store/resource-kind.ts'
import { make } from '../../../api/codec/codec.ts'
import type { ImageWatch, SeenImage } from '../../../api/generated/image-updates.ts'
import type { Service } from '../../../api/generated/objects.ts'
import { IMAGE_POLICY_LABEL, imageOf, writtenName, type ImagePolicy } from '../../../api/swarm/labels/image-policy.ts'
import { invalidSpec } from '../../../api/swarm/validate-annotations.ts'

const WATCHES_MAX = 2_000
const SKIPPED_IMAGES_PER_SERVICE_MAX = 10

/** The stored image update state of a service, keyed by service id. */
export const IMAGE_WATCH = resourceKind({
  type: 'image-watch',
  message: 'ImageWatch',
  countMax: WATCHES_MAX,
  bytesMax: 32 * 1024,
})

/** @throws ShoalError `invalid-spec` */
export function checkWatchLimit(view: StoreView): void {
  const watched = view.list('service').filter(({ spec }) => IMAGE_POLICY_LABEL in (spec?.annotations?.labels ?? {}))
  if (watched.length >= WATCHES_MAX)
    throw invalidSpec(`at most ${WATCHES_MAX} services may have the label ${IMAGE_POLICY_LABEL}`)
}

/**
 * Returns a service's record, adjusted to its current image. An automatic update writes record and spec together, so a
 * mismatch means that a user or a rollback replaced the image. That image is skipped from then on, because deploying it
 * again would undo their change.
 */
export function imageWatchOf(view: StoreView, service: Service, policy: ImagePolicy, nowMs: number): ImageWatch {
  const image = imageOf(service.spec)
  const { tag, digest = '' } = policy.image
  const known = IMAGE_WATCH.get(view, service.id)?.value
  if (known?.image === image) return known
  const fresh = make('ImageWatch', { image, running: { tag, digest, sinceMs: nowMs } })
  if (known?.running === undefined || writtenName(known.image) !== writtenName(image)) return fresh
  const wasRolledBack =
    service.updateStatus?.state.startsWith('rollback') === true || service.restoredSpecVersion === service.specVersion
  const left = known.running.digest === '' ? [] : [{ ...known.running, sinceMs: nowMs, wasRolledBack }]
  const isOther = (each: SeenImage): boolean => each.digest !== digest
  return {
    ...known,
    ...fresh,
    offered: known.offered.filter(isOther),
    skipped: [...left, ...known.skipped].filter(isOther).slice(0, SKIPPED_IMAGES_PER_SERVICE_MAX),
  }
}

/** The newest update candidate that has reached the minimum age. */
export function eligibleCandidate(
  { offered }: ImageWatch,
  { minAgeMs }: ImagePolicy,
  nowMs: number,
): SeenImage | undefined {
  return offered.find(({ sinceMs }) => sinceMs + minAgeMs <= nowMs)
}

export function pinnedReferenceOf(watch: ImageWatch, { tag, digest }: SeenImage): string {
  return `${writtenName(watch.image)}:${tag}@${digest}`
}

/** The image reference with its digest shortened to 12 digits. */
export function shortReference(watch: ImageWatch, image: SeenImage): string {
  return pinnedReferenceOf(watch, image).replace(/(@\w+:\w{12})\w+$/, '$1')
}
