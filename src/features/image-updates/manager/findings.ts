import { hasFailedBlamelessly } from '../../../../manager/control/revision-outcome.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import {
  HOUR_MS,
  MINUTE_MS,
  serviceSubject,
  type Finding,
  type DetectionContext,
} from '../../../../manager/troubles/finding.ts'
import type { ImageWatch } from '../../../api/generated/image-updates.ts'
import type { Service, StackRevision } from '../../../api/generated/objects.ts'
import { imagePolicyOf, MIN_AGE_LABEL, type ImagePolicy } from '../../../api/swarm/labels/image-policy.ts'
import { IMAGE_UPDATES, stackOf } from '../../../api/swarm/stack.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { humanDuration } from '../../../base/duration.ts'
import { groupBy } from '../../../base/group-by.ts'
import { eligibleCandidate, IMAGE_WATCH, pinnedReferenceOf, shortReference, imageWatchOf } from './records.ts'

/**
 * How long a usually transient problem goes unreported. Docker's official images get their architectures one by one.
 */
const TRANSIENT_PROBLEM_GRACE_MS = 48 * HOUR_MS
/** Updates are reported as stuck if no candidate has become old enough after this multiple of the minimum age. */
const STUCK_AFTER_MIN_AGE_FACTOR = 3
const SKIPPED_IMAGE_TEXT = 'is skipped from now on.'

interface WatchedService {
  readonly service: Service
  readonly policy: ImagePolicy
  readonly watch: ImageWatch
}

/** Reports newer images of notify-only services, and stuck updates. Services with the same problem share a report. */
export function imageUpdateFindings({ view, nowMs }: DetectionContext): readonly Finding[] {
  const all = IMAGE_WATCH.list(view).flatMap(({ name }) => {
    const service = view.get('service', name)
    const policy = imagePolicyOf(service?.spec)
    return service && policy ? { service, policy, watch: imageWatchOf(view, service, policy, nowMs) } : []
  })
  const found = all.flatMap(each => [...newerImageFindings(each, nowMs), ...findStuckUpdate(view, each, nowMs)])
  return [...groupBy(found, ({ kind, title, cause }) => `${kind} ${title} ${cause}`).values()].flatMap(same => {
    const [first] = same.toSorted((a, b) => (a.sinceMs ?? 0) - (b.sinceMs ?? 0))
    const names = someNames(same.map(({ subject }) => subject.name))
    return first === undefined ? [] : { ...first, title: `${first.title} ${names}` }
  })
}

/** Adds to the report of a rollback that the failed image is skipped from now on. */
export function withSkippedImageNotes(context: DetectionContext, findings: readonly Finding[]): readonly Finding[] {
  return findings.map(finding => {
    const { kind, subject, cause, sinceMs = 0 } = finding
    const service =
      kind === 'rolled-back' && !cause.includes(SKIPPED_IMAGE_TEXT)
        ? context.view.get('service', subject.id)
        : undefined
    return service === undefined ? finding : { ...finding, cause: cause + skippedImageNote(context, service, sinceMs) }
  })
}

/** A sentence naming the image that is skipped due to the rollback begun at `startedMs`; empty if there is none. */
function skippedImageNote({ view, nowMs }: DetectionContext, service: Service, startedMs: number): string {
  const policy = imagePolicyOf(service.spec)
  const watch = policy?.updates === true ? imageWatchOf(view, service, policy, nowMs) : undefined
  const [left] = watch?.skipped ?? []
  if (watch === undefined || left?.wasRolledBack !== true || left.sinceMs < startedMs) return ''
  return ` The image ${shortReference(watch, left)} ${SKIPPED_IMAGE_TEXT}`
}

function newerImageFindings({ service, policy, watch }: WatchedService, nowMs: number): readonly Finding[] {
  const candidate = policy.updates ? undefined : eligibleCandidate(watch, policy, nowMs)
  if (candidate === undefined) return []
  const subject = serviceSubject(service)
  return [
    {
      kind: 'image-available',
      key: `${service.id}@${candidate.sinceMs}`,
      subject,
      sinceMs: candidate.sinceMs + policy.minAgeMs,
      holdMs: 0,
      isEvent: true,
      title: 'There is a newer image for',
      cause: `The registry has ${shortReference(watch, candidate)}.`,
      remedy: `Deploy it, as by "shoal service update --image ${pinnedReferenceOf(watch, candidate)} ${subject.name}".`,
    },
  ]
}

function findStuckUpdate(
  view: StoreView,
  { service, policy, watch }: WatchedService,
  nowMs: number,
): readonly Finding[] {
  const common = { kind: 'image-update-stuck', key: service.id, subject: serviceSubject(service), holdMs: 0 } as const
  const stack = stackOf(service.spec?.annotations) ?? ''
  const failed = updateLeftInPlace(view, stack)
  if (failed?.awaited.includes(common.subject.name) === true)
    return [
      {
        ...common,
        sinceMs: failed.outcome?.endedAtMs,
        title: 'An image update has failed, and was not rolled back, for',
        cause: `Service ${failed.outcome?.service} ${failed.outcome?.reason}.`,
        remedy:
          `See why in "shoal service logs ${failed.outcome?.service}". ` +
          `To go back: "shoal stack rollback ${stack}".`,
      },
    ]
  if (watch.problem !== '' && (!watch.isExpected || nowMs > watch.problemSinceMs + TRANSIENT_PROBLEM_GRACE_MS))
    return [
      {
        ...common,
        sinceMs: watch.problemSinceMs,
        // Alert only after the next check, to tolerate a single failure.
        tellAfterMs: policy.everyMs + MINUTE_MS,
        title: 'Image updates are stuck for',
        cause: watch.problem,
        remedy: 'Check the image and the label shoal.update. To renew a login, deploy with --with-registry-auth.',
      },
    ]
  const starvedMs = watch.behindSinceMs + STUCK_AFTER_MIN_AGE_FACTOR * policy.minAgeMs
  if (watch.behindSinceMs === 0 || nowMs < starvedMs || eligibleCandidate(watch, policy, nowMs) !== undefined) return []
  return [
    {
      ...common,
      sinceMs: starvedMs,
      title: 'No newer image reaches the minimum age for',
      cause: `The tag ${policy.image.tag} moves before it is ${humanDuration(policy.minAgeMs).toLowerCase()} old.`,
      remedy: `Lower ${MIN_AGE_LABEL}, or follow a range of versions.`,
    },
  ]
}

/** The stack's newest revision, if it is an image update that has broken an address, and that no rollback will undo. */
function updateLeftInPlace(view: StoreView, stack: string): StackRevision | undefined {
  const last = view.get('stack', stack)?.revisions.at(-1)
  if (last?.client !== IMAGE_UPDATES || last.rollbackTo !== undefined || last.onFailure !== undefined) return undefined
  return last.outcome?.cause === 'address' && !hasFailedBlamelessly(last) ? last : undefined
}
