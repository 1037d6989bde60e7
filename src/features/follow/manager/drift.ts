import { fingerprintsOf } from '../../../../manager/stack/fingerprints.ts'
import { contentInUse, currentContent } from '../../../../manager/control/revision-content.ts'
import type { StoreChange, StoreView } from '../../../../manager/store/object-store.ts'
import type { Decision, Reconciler } from '../../../../manager/store/reconciler.ts'
import type { FollowedStack } from '../../../api/generated/follow.ts'
import { revisionCause, stackOf } from '../../../api/swarm/stack.ts'
import { FOLLOWED_STACK } from './records.ts'

/** Records changes made to followed stacks outside git, without reverting them. Keyed by stack name. */
export class DriftDetector implements Reconciler {
  readonly name = 'drift-noter'

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const followed = FOLLOWED_STACK.get(view, key)?.value
    const next = followed && withDrift(view, key, followed, nowMs)
    return { writes: next === undefined || next === followed ? [] : [FOLLOWED_STACK.putWrite(view, key, next)] }
  }

  keys(view: StoreView): Iterable<string> {
    return FOLLOWED_STACK.list(view).map(({ name }) => name)
  }

  keysOf(change: StoreChange, view: StoreView): Iterable<string> {
    return view.resourcesOfType(FOLLOWED_STACK.type).length === 0 ? [] : stacksAffectedBy(change)
  }
}

/** Returns the record with its drift and manual rollback brought up to date; the same object if nothing changed. */
export function withDrift(view: StoreView, name: string, followed: FollowedStack, nowMs: number): FollowedStack {
  const { run, result } = followed
  if (run === undefined) return followed
  const fromHead = run.isRunning ? followed.drift : driftedObjects(view, name, followed.fingerprints)
  const revisions = view.get('stack', name)?.revisions ?? []
  const rollback = revisions.findLast(
    each => each.createdAtMs >= run.beganAtMs && revisionCause(each) === 'manual-rollback',
  )
  const isBackAtHead = !run.isRunning && result?.outcome === 'synced' && fromHead.length === 0
  const heldBy = isBackAtHead ? 0 : (rollback?.number ?? run.heldBy)
  // A manual rollback does not count as drift, but changes made after the rollback do.
  const held = revisions.find(({ number }) => number === heldBy)
  const drift = held === undefined ? fromHead : driftedObjects(view, name, fingerprintsOf(held))
  if (heldBy === run.heldBy && drift.join() === followed.drift.join()) return followed
  const driftSinceMs = followed.drift.length === 0 ? nowMs : followed.driftSinceMs
  return { ...followed, run: { ...run, heldBy }, drift, driftSinceMs }
}

/**
 * Lists the objects that differ from the baseline. Added networks, secrets and configs are ignored, since they affect
 * nothing that runs.
 */
function driftedObjects(view: StoreView, name: string, before: FollowedStack['fingerprints']): readonly string[] {
  if (Object.keys(before).length === 0) return []
  // A secret has drifted if it has got new data, or if its services have gone back to older data.
  const inUse = contentInUse(view, name)
  const [now, used] = [fingerprintsOf({ ...inUse, ...currentContent(view, name) }), fingerprintsOf(inUse)]
  const names = new Set([...Object.keys(before), ...Object.keys(now).filter(key => key.startsWith('service '))])
  return [...names].filter(key => before[key] !== now[key] || before[key] !== used[key]).sort()
}

function stacksAffectedBy(change: StoreChange): readonly string[] {
  switch (change.kind) {
    case 'stack':
      return [change.object.id]
    case 'service':
    case 'network':
    case 'secret':
    case 'config':
      return [change.object, change.old].flatMap(object => stackOf(object?.spec?.annotations) ?? [])
    default:
      return FOLLOWED_STACK.namesIn(change)
  }
}
