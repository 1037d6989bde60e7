import { updateService } from '../../../../manager/control/service-commands.ts'
import type { FeatureParts } from '../../../../manager/feature/feature.ts'
import { parseSchedule } from '../../../../manager/schedule/cron-schedule.ts'
import { replacedRevision } from '../../../../manager/control/revision-outcome.ts'
import { addRevision, recordExternalChanges, REPLACED } from '../../../../manager/stack/revisions.ts'
import { isSameContent } from '../../../../manager/control/same-content.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import { imagesOf } from '../../../../manager/store/image-catalog.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type { ImageWatch, RegistryTopic, SeenImage } from '../../../api/generated/image-updates.ts'
import type { Service, StackRevision } from '../../../api/generated/objects.ts'
import { normalizeArchitecture } from '../../../api/swarm/task-images.ts'
import { WINDOW_LABEL, withImage, type ImagePolicy } from '../../../api/swarm/labels/image-policy.ts'
import { IMAGE_UPDATES, stackOf } from '../../../api/swarm/stack.ts'
import { safeError } from '../../../api/swarm/trouble/new-trouble.ts'
import { invalidSpec } from '../../../api/swarm/validate-annotations.ts'
import { ShoalError } from '../../../base/errors.ts'
import { findCandidates, withProblem } from './find-candidates.ts'
import { eligibleCandidate, IMAGE_WATCH, pinnedReferenceOf, shortReference, imageWatchOf } from './records.ts'
import type { RegistryCache } from './registry-lookups.ts'

/** Maximum age of the tag lookup on which an update is based, because the image may have been withdrawn since. */
const LOOKUP_AGE_MAX_MS = 60_000
const PUSHED_IMAGE_PROBLEM = 'The image was built in the cluster or pushed to it, so it is not taken from a registry.'
const MINUTE_MS = 60_000
const CRON_SCHEDULE_PATTERN = /^(?:(?:CRON_TZ|TZ)=\S*\s+)?(?:@[a-z]+|\S+(?:\s+\S+){4})$/

export type CheckDeps = Pick<FeatureParts, 'store' | 'clock' | 'logger'> & { readonly cache: RegistryCache }

interface UpdateCheckTiming {
  /** Wall-clock time of the oldest registry lookup that the check used. */
  readonly queriedAtMs: number
  readonly waitMs: number
}
interface CheckTarget {
  readonly service: Service
  readonly policy: ImagePolicy
  /** Monotonic time at which this leader first saw the service's current image. */
  readonly imageSinceMs: number
}

/** Checks the registry for newer images of a service, and updates the service if an update is due. */
export async function checkAndUpdateService(
  deps: CheckDeps,
  target: CheckTarget,
  signal: AbortSignal,
): Promise<UpdateCheckTiming> {
  const { store, clock } = deps
  const { service, policy } = target
  const dueInMs = (watch: ImageWatch): number => {
    const nowMs = clock.nowMs()
    return nextUpdateOf(store.view(), service, watch, policy, nowMs).atMs - nowMs
  }
  let found = await refreshWatch(deps, target, policy.everyMs, signal)
  if (dueInMs(found.watch) <= 0 && found.ageMs > LOOKUP_AGE_MAX_MS)
    found = await refreshWatch(deps, target, LOOKUP_AGE_MAX_MS, signal)
  const untilDueMs = await saveWatchAndUpdateIfDue(deps, target, found.watch, signal)
  return { queriedAtMs: clock.nowMs() - found.ageMs, waitMs: Math.min(policy.everyMs - found.ageMs, untilDueMs) }
}

async function refreshWatch(
  { store, clock, cache }: CheckDeps,
  { service, policy, imageSinceMs }: CheckTarget,
  ageMaxMs: number,
  signal: AbortSignal,
): Promise<{ readonly watch: ImageWatch; readonly ageMs: number }> {
  const [view, nowMs, startMs] = [store.view(), clock.nowMs(), clock.monotonicMs()]
  const known = imageWatchOf(view, service, policy, nowMs)
  // Never look up an image built in or pushed to the cluster: Docker Hub may have a stranger's image of that name.
  if (imagesOf(view).some(({ repository }) => repository === policy.image.repository))
    return { watch: withProblem({ ...known, offered: [] }, PUSHED_IMAGE_PROBLEM, nowMs), ageMs: 0 }
  const registryAuth = service.spec?.task?.container?.registryAuth ?? ''
  let oldestMs = startMs
  const query = async (topic: RegistryTopic, reference: string) => {
    const since = async (sinceMs: number) =>
      cache.get({ topic, reference, registryAuth }, sinceMs, 2 * policy.everyMs, signal)
    let result = await since(startMs - ageMaxMs + 1)
    // Query again if the cached result predates the last deployment, which may have brought a newer digest.
    if (topic === 'digest' && result.values[0] !== known.running?.digest && result.queriedAtMs < imageSinceMs)
      result = await since(imageSinceMs)
    if (topic === 'tags' || topic === 'digest') oldestMs = Math.min(oldestMs, result.queriedAtMs)
    return result
  }
  const watch = await findCandidates(known, { policy, architectures: nodeArchitectures(view), clock, query })
  return { watch, ageMs: startMs - oldestMs }
}

/** Stores the result of a check, and applies the update if it is due. @returns the time until an update is due */
async function saveWatchAndUpdateIfDue(
  deps: CheckDeps,
  target: CheckTarget,
  watch: ImageWatch,
  signal: AbortSignal,
): Promise<number> {
  const { store, clock, logger } = deps
  const { service: checked, policy } = target
  const nowMs = clock.nowMs()
  // Writes only if the spec has not changed since the check. A changed service is checked again.
  const ifUnchanged = async <T>(work: (tx: StoreTx, service: Service) => T): Promise<T | undefined> =>
    store.update(tx => {
      const service = tx.get('service', checked.id)
      return service?.specVersion === checked.specVersion ? work(tx, service) : undefined
    }, signal)
  const candidate = eligibleCandidate(watch, policy, nowMs)
  try {
    const dueMs = await ifUnchanged((tx, service) => {
      const { atMs } = nextUpdateOf(tx, service, watch, policy, nowMs)
      if (atMs <= nowMs && candidate !== undefined) applyUpdate(tx, service, watch, candidate, nowMs)
      else putIfChanged(tx, service.id, watch)
      return atMs
    })
    if (dueMs === undefined || dueMs > nowMs || candidate === undefined) return (dueMs ?? Infinity) - nowMs
    logger.info('updating a service to a newer image', {
      service: checked.spec?.annotations?.name,
      image: pinnedReferenceOf(watch, candidate),
    })
  } catch (error) {
    if (!(error instanceof ShoalError) || error.kind === 'unavailable' || candidate === undefined) throw error
    const problem = `The update was refused. ${safeError(error.message)}`
    await ifUnchanged((tx, { id }) => {
      const stored = IMAGE_WATCH.get(tx, id)?.value
      const sinceMs = stored?.problem === problem ? stored.problemSinceMs : nowMs
      putIfChanged(tx, id, withProblem(watch, problem, sinceMs))
    })
  }
  return Infinity
}

function putIfChanged(tx: StoreTx, id: string, watch: ImageWatch): void {
  const stored = IMAGE_WATCH.get(tx, id)?.value
  if (stored === undefined || !isSameContent(stored, watch)) IMAGE_WATCH.put(tx, id, watch)
}

function nodeArchitectures(view: StoreView): readonly string[] {
  const named = view.list('node').flatMap(({ description }) => description?.platform?.architecture || [])
  return [...new Set(named.map(normalizeArchitecture))].sort()
}

interface NextUpdate {
  /** When the update is due; Infinity if there is no candidate or the time is unknown. */
  readonly atMs: number
  /** Why the candidate is not deployed yet. Empty if the update is due, or the policy is notify-only. */
  readonly waitsFor: string
}

/** Computes when a service's next image update may start, and what it waits for. */
export function nextUpdateOf(
  view: StoreView,
  service: Service,
  watch: ImageWatch,
  policy: ImagePolicy,
  nowMs: number,
): NextUpdate {
  const state = service.updateStatus?.state ?? 'none'
  const isUnverified = watch.problem !== '' && !watch.isExpected
  if (!policy.updates || watch.offered.length === 0 || isUnverified) return { atMs: Infinity, waitsFor: '' }
  if (state !== 'none' && !state.endsWith('completed'))
    return { atMs: Infinity, waitsFor: `the service's ${state.endsWith('paused') ? 'paused' : 'running'} update` }
  const eligibleMs = Math.min(...watch.offered.map(({ sinceMs }) => sinceMs)) + policy.minAgeMs
  const last = view.get('stack', stackOf(service.spec?.annotations) ?? '')?.revisions.at(-1)
  if ((last?.outcome?.state === 'running' && !mayBeJoined(last)) || last?.onFailure !== undefined)
    return { atMs: Infinity, waitsFor: `the deployment of revision ${last.number}` }
  const atMs = windowOpensMs(policy.window, Math.max(nowMs, eligibleMs))
  const waits = [
    [nowMs, ''],
    [eligibleMs, 'the minimum age'],
  ] as const
  return { atMs, waitsFor: waits.find(([untilMs]) => untilMs >= atMs)?.[1] ?? 'the update window' }
}

/** Image updates of one stack run side by side, but none replaces a rollback or the check of the addresses. */
function mayBeJoined({ client, rollbackTo, addressCheck }: StackRevision): boolean {
  return client === IMAGE_UPDATES && rollbackTo === undefined && addressCheck?.isDue !== true
}

/** Updates a service to the candidate image and records a stack revision. @throws the errors of `updateService` */
function applyUpdate(tx: StoreTx, service: Service, watch: ImageWatch, candidate: SeenImage, nowMs: number): void {
  const { id, spec, meta } = service
  if (spec === undefined) return
  const [image, stack] = [pinnedReferenceOf(watch, candidate), stackOf(spec.annotations)]
  const {
    file = '',
    commit,
    outcome,
    addressCheck,
    awaited = [],
  } = tx.get('stack', stack ?? '')?.revisions.at(-1) ?? {}
  // The new revision answers for the addresses of the update that it joins.
  const joined = outcome?.state === 'running' && addressCheck !== undefined ? awaited : []
  if (stack !== undefined) recordExternalChanges(tx, stack, 'count', nowMs)
  const last = replacedRevision(tx, stack ?? '', REPLACED, nowMs)
  const request = { kind: 'service', id, version: meta?.version, spec: { service: withImage(spec, image) } } as const
  updateService(tx, make('UpdateObjectRequest', request), nowMs)
  const updated = tx.get('service', id)
  if (updated !== undefined) tx.update('service', { ...updated, unattendedSpecVersion: updated.specVersion })
  const message = `image update: ${spec.annotations?.name} to ${shortReference(watch, candidate)}`
  const note = { client: IMAGE_UPDATES, cause: 'deployment', message, file, commit } as const
  if (stack !== undefined)
    addRevision(tx, stack, { ...note, awaited: [...new Set([...joined, nameOf(service)])] }, last, nowMs)
  const offered = watch.offered.slice(0, watch.offered.indexOf(candidate))
  IMAGE_WATCH.put(tx, id, {
    ...watch,
    image,
    running: candidate,
    offered,
    behindSinceMs: offered.length > 0 ? nowMs : 0,
  })
}

/**
 * The first time from `fromMs` on at which the update window is open: any minute that its cron schedule matches.
 * @throws ShoalError `invalid-spec`
 */
export function windowOpensMs(window: string | undefined, fromMs: number): number {
  if (window === undefined) return fromMs
  if (!CRON_SCHEDULE_PATTERN.test(window))
    throw invalidSpec(
      `label ${WINDOW_LABEL}: "${window}" is not the five fields of cron; "* 2-4 * * sat" is Saturday 2:00-4:59 UTC`,
    )
  return Math.max(fromMs, parseSchedule(window)(fromMs - MINUTE_MS) ?? Infinity)
}
