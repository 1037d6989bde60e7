import { normalizeArchitecture } from '../../../api/swarm/architecture.ts'
import type { ImagePolicy } from '../../../api/swarm/labels/image-policy.ts'
import type { ImageWatch, RegistryTopic } from '../../../api/generated/image-updates.ts'
import type { Service } from '../../../api/generated/objects.ts'
import { safeError } from '../../../api/swarm/trouble/new-trouble.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { FeatureParts } from '../../../../manager/feature/feature.ts'
import { imagesOf } from '../../../../manager/store/image-catalog.ts'
import { isSameContent } from '../../../../manager/stack/same-content.ts'
import { IMAGE_WATCH, referenceOf, ripeOffer, watchOf } from './records.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { applyUpdate, dueOf } from './apply-update.ts'
import { findOffers, withProblem } from './find-offers.ts'
import type { RegistryCache } from './registry-cache.ts'

/** An image is deployed only if its tag has named it this recently: it may have been withdrawn. */
const FRESH_MS = 60_000
const PUSHED = 'The image was built in the cluster or pushed to it, so it is not taken from a registry.'

export type CheckParts = Pick<FeatureParts, 'store' | 'clock' | 'logger'> & { readonly cache: RegistryCache }

export interface Checked {
  /** The wall clock of the oldest answer that it used. */
  readonly askedAtMs: number
  readonly waitMs: number
}
export interface Subject {
  readonly service: Service
  readonly policy: ImagePolicy
  /** Monotonic: since when this leader has known the service's image. */
  readonly imageSinceMs: number
}

/** Looks for a service's newer images, and gives it one that is due. */
export async function checkService(parts: CheckParts, subject: Subject, signal: AbortSignal): Promise<Checked> {
  const { store, clock } = parts
  const { service, policy } = subject
  const dueInMs = (watch: ImageWatch): number => {
    const nowMs = clock.nowMs()
    return dueOf(store.view(), service, watch, policy, nowMs).atMs - nowMs
  }
  let found = await look(parts, subject, policy.everyMs, signal)
  if (dueInMs(found.watch) <= 0 && found.ageMs > FRESH_MS) found = await look(parts, subject, FRESH_MS, signal)
  const untilDueMs = await keep(parts, subject, found.watch, signal)
  return { askedAtMs: clock.nowMs() - found.ageMs, waitMs: Math.min(policy.everyMs - found.ageMs, untilDueMs) }
}

async function look(
  { store, clock, cache }: CheckParts,
  { service, policy, imageSinceMs }: Subject,
  ageMaxMs: number,
  signal: AbortSignal,
): Promise<{ readonly watch: ImageWatch; readonly ageMs: number }> {
  const [view, nowMs, startMs] = [store.view(), clock.nowMs(), clock.monotonicMs()]
  const known = watchOf(view, service, policy, nowMs)
  // Under such a name Docker Hub may have a stranger's image.
  if (imagesOf(view).some(({ repository }) => repository === policy.image.repository))
    return { watch: withProblem({ ...known, offered: [] }, PUSHED, nowMs), ageMs: 0 }
  const registryAuth = service.spec?.task?.container?.registryAuth ?? ''
  let oldestMs = startMs
  const ask = async (topic: RegistryTopic, reference: string) => {
    const since = async (sinceMs: number) =>
      cache.get({ topic, reference, registryAuth }, sinceMs, 2 * policy.everyMs, signal)
    let answer = await since(startMs - ageMaxMs + 1)
    // A deployment may have brought a newer digest than the last answer has.
    if (topic === 'digest' && answer.values[0] !== known.running?.digest && answer.askedAtMs < imageSinceMs)
      answer = await since(imageSinceMs)
    if (topic === 'tags' || topic === 'digest') oldestMs = Math.min(oldestMs, answer.askedAtMs)
    return answer
  }
  const watch = await findOffers(known, { policy, architectures: architecturesOf(view), clock, ask })
  return { watch, ageMs: startMs - oldestMs }
}

/** Stores what is new. @returns the time until an update is due */
async function keep(parts: CheckParts, subject: Subject, watch: ImageWatch, signal: AbortSignal): Promise<number> {
  const { store, clock, logger } = parts
  const { service: checked, policy } = subject
  const nowMs = clock.nowMs()
  // A service that has changed meanwhile is checked again.
  const ifUnchanged = async <T>(work: (tx: StoreTx, service: Service) => T): Promise<T | undefined> =>
    store.update(tx => {
      const service = tx.get('service', checked.id)
      return service?.specVersion === checked.specVersion ? work(tx, service) : undefined
    }, signal)
  const offer = ripeOffer(watch, policy, nowMs)
  try {
    const dueMs = await ifUnchanged((tx, service) => {
      const { atMs } = dueOf(tx, service, watch, policy, nowMs)
      if (atMs <= nowMs && offer !== undefined) applyUpdate(tx, service, watch, offer, nowMs)
      else put(tx, service.id, watch)
      return atMs
    })
    if (dueMs === undefined || dueMs > nowMs || offer === undefined) return (dueMs ?? Infinity) - nowMs
    logger.info('a service gets a newer image', {
      service: checked.spec?.annotations?.name,
      image: referenceOf(watch, offer),
    })
  } catch (error) {
    if (!(error instanceof ShoalError) || error.kind === 'unavailable' || offer === undefined) throw error
    const problem = `The update was refused. ${safeError(error.message)}`
    await ifUnchanged((tx, { id }) => {
      const stored = IMAGE_WATCH.get(tx, id)?.value
      const sinceMs = stored?.problem === problem ? stored.problemSinceMs : nowMs
      put(tx, id, withProblem(watch, problem, sinceMs))
    })
  }
  return Infinity
}

function put(tx: StoreTx, id: string, watch: ImageWatch): void {
  const stored = IMAGE_WATCH.get(tx, id)?.value
  if (stored === undefined || !isSameContent(stored, watch)) IMAGE_WATCH.put(tx, id, watch)
}

function architecturesOf(view: StoreView): readonly string[] {
  const named = view.list('node').flatMap(({ description }) => description?.platform?.architecture || [])
  return [...new Set(named.map(normalizeArchitecture))].sort()
}
