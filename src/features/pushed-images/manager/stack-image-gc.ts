import { imagesOf, usedIn } from '../../../../manager/store/image-catalog.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Reconciler } from '../../../../manager/store/reconciler.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'

/** How long an unused image is kept, to give the deployment that it was built for time to use it. */
export const UNUSED_IMAGE_TTL_MS = 24 * 60 * 60_000
const RECONCILE_KEY = 'catalog'

/**
 * Garbage-collects stack-owned images that no service or revision needs: immediately when the stack is removed, else
 * after UNUSED_IMAGE_TTL_MS. While the stack exists, each tag's newest version is kept, as builds may use it in FROM.
 */
export const STACK_IMAGE_GC: Reconciler = {
  name: 'images of stacks',
  keys: () => [RECONCILE_KEY],
  keysOf: ({ kind }, view) =>
    (kind === 'cluster' || kind === 'stack' || kind === 'service') && imagesOf(view).some(isOwnedByStack)
      ? [RECONCILE_KEY]
      : [],
  decide: (view, _key, nowMs) => {
    const [cluster, before] = [view.cluster(), imagesOf(view)]
    if (cluster === undefined || !before.some(isOwnedByStack)) return { writes: [] }
    const isUsed = usedIn(view)
    const expiryOf = (image: PushedImage): number => (isUsed(image) ? Infinity : expiryIfUnused(image, view))
    const kept = before.filter(image => expiryOf(image) > nowMs)
    const images = kept.map(image =>
      withStackSeen(becomesLatest(image, before, kept) ? markAsNewest(image) : image, view),
    )
    const wakeAtMs = Math.min(...images.map(expiryOf))
    const isSame = images.length === before.length && images.every((image, at) => image === before[at])
    const object = { ...cluster, imageCatalog: { ...cluster.imageCatalog, images } }
    return {
      writes: isSame ? [] : [{ action: 'update', kind: 'cluster', object }],
      ...(wakeAtMs === Infinity ? {} : { wakeAtMs }),
    }
  },
}

function isOwnedByStack({ owner }: PushedImage): boolean {
  return owner !== undefined
}

function expiryIfUnused({ owner, superseded, pushedAtMs }: PushedImage, view: StoreView): number {
  if (owner === undefined) return Infinity
  if (view.get('stack', owner.stack) === undefined) return owner.stackSeen ? 0 : pushedAtMs + UNUSED_IMAGE_TTL_MS
  return superseded ? pushedAtMs + UNUSED_IMAGE_TTL_MS : Infinity
}

/** Whether the tag falls back to this version, which a user may have pushed, because its newest version is removed. */
function becomesLatest(image: PushedImage, before: readonly PushedImage[], kept: readonly PushedImage[]): boolean {
  if (!image.superseded || kept.length === before.length) return false
  const isOfTag = ({ repository, tag }: PushedImage): boolean => repository === image.repository && tag === image.tag
  return kept.findLast(isOfTag) === image && before.some(other => isOfTag(other) && !other.superseded)
}

function markAsNewest(image: PushedImage): PushedImage {
  return { ...image, superseded: false }
}

function withStackSeen(image: PushedImage, view: StoreView): PushedImage {
  const { owner } = image
  if (owner === undefined || owner.stackSeen || view.get('stack', owner.stack) === undefined) return image
  return { ...image, owner: { ...owner, stackSeen: true } }
}
