/** Chooses the revision that a stack rolls back to, whether the leader or a client starts the rollback. */
import type { Stack, StackRevision } from '../../src/api/generated/objects.ts'
import { HELD_REPLICAS_LABEL, IMAGE_UPDATES, STOPPED_LABEL } from '../../src/api/swarm/stack.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { isSameRevision, specIn } from '../control/revision-content.ts'
import { failedAddress, hasFailedBlamelessly } from '../control/revision-outcome.ts'
import { revisionState } from '../store/rollout.ts'
import { nameOf } from '../store/stack-objects.ts'
import { isAwaited } from './restored-jobs.ts'

/** A failed deployment left in place this long counts as accepted: its user relies on the part that works. */
const ACCEPTED_MS = 3_600_000

export interface RollbackTarget {
  readonly revision: StackRevision
  /** The deployment that the rollback undoes; absent if a user has named the target. */
  readonly undone?: StackRevision
  /** By service name: the revision whose version it gets instead, because its version in `revision` has failed. */
  readonly substitutes: ReadonlyMap<string, StackRevision>
}

/** The newest good revision before the latest deployment; undefined if there is none. */
export function rollbackTarget(stack: Stack): RollbackTarget | undefined {
  const { revisions } = stack
  const hasFailed = (revision: StackRevision): boolean => revisionState(stack, revision) === 'failed'
  // Skip automatic image updates whose tasks have failed: they undo themselves, so the one to undo is the one before.
  // Skip rotations too, unless they have failed: undoing one would keep the code and bring back the replaced value.
  const undoesItself = (each: StackRevision): boolean => each.client === IMAGE_UPDATES && !failedAddress(each)
  const latest = revisions.findLast(each => (hasFailed(each) ? !undoesItself(each) : !each.isRotation))
  if (latest === undefined) return undefined
  const revision = revisions.findLast(
    each =>
      each.number < latest.number &&
      isGood(stack, each) &&
      (hasFailed(latest) || !isSameRevision(startedAsIn(latest, each), latest)),
  )
  if (revision === undefined) return undefined
  // `unproven` has the services whose version has not run well: true if it was tried, false if it has had no task.
  const substitutes = Object.entries(revision.unproven).flatMap(([name, wasTried]) => {
    const hadRunWell = (each: StackRevision): boolean =>
      specIn(each, name) !== undefined &&
      each.unproven[name] !== true &&
      (each.outcome !== undefined || isGood(stack, each))
    const source = [latest, ...revisions.filter(each => each.number < revision.number)].findLast(hadRunWell)
    return wasTried && source !== undefined ? [[name, source] as const] : []
  })
  return { revision, undone: latest, substitutes: new Map(substitutes) }
}

/** `revision`, with its stopped services started if `latest` runs them. A rollback must not merely undo a start. */
function startedAsIn(latest: StackRevision, revision: StackRevision): StackRevision {
  const services = revision.services.map(spec => {
    const { [STOPPED_LABEL]: stopped, [HELD_REPLICAS_LABEL]: _, ...labels } = spec.annotations?.labels ?? {}
    const present = specIn(latest, nameOf({ spec }))
    if (stopped === undefined || present === undefined || STOPPED_LABEL in (present.annotations?.labels ?? {}))
      return spec
    return { ...spec, annotations: { name: nameOf({ spec }), labels }, replicated: present.replicated }
  })
  return { ...revision, services }
}

function isGood(stack: Stack, revision: StackRevision): boolean {
  const state = revisionState(stack, revision)
  // A revision can succeed while other services are broken. Reject it if all are, or if an awaited migration is.
  const broken = revision.services.filter(spec => revision.unproven[nameOf({ spec })] === true)
  if (broken.some(spec => broken.length === revision.services.length || isAwaited(revision, spec))) return false
  // A superseded rollback counts as good, because it restored content that had already run well.
  if (state !== 'failed') return state === 'succeeded' || (state === 'superseded' && revision.rollbackTo !== undefined)
  if (hasFailedBlamelessly(revision)) return true
  const next = stack.revisions.find(({ number }) => number === revision.number + 1)
  const wasKept =
    next !== undefined && next.rollbackTo === undefined && next.createdAtMs - revision.createdAtMs >= ACCEPTED_MS
  return wasKept && revision.awaited.some(name => !(name in revision.unproven))
}

/**
 * @param number the revision that a user has named, which is restored as it is; 0: none
 * @throws ShoalError `no-such-revision` (not-found) listing the existing ones
 */
export function findTarget(stack: Stack | undefined, name: string, number: number): RollbackTarget {
  const revisions = stack?.revisions ?? []
  const named = revisions.find(revision => revision.number === number)
  const found = number === 0 ? stack && rollbackTarget(stack) : named && { revision: named, substitutes: new Map() }
  if (found !== undefined) return found
  throw new ShoalError('not-found', 'no-such-revision', `the stack ${name} ${whyNotFound(revisions, number)}`)
}

function whyNotFound(revisions: readonly StackRevision[], number: number): string {
  if (revisions.length === 0) return 'does not exist, or has no revisions yet'
  const kept = `kept: ${revisions.map(revision => revision.number).join(', ')}`
  if (number !== 0) return `has no revision ${number}; ${kept}`
  if (revisions.length > 1 && revisions.slice(1).every(({ isRotation }) => isRotation))
    return `has had only rotations since revision ${revisions[0]?.number}, which a rollback keeps; ${kept}`
  // `unapproved` marks a revision that has failed or was superseded.
  if (!revisions.slice(0, -1).some(({ unapproved }) => unapproved)) return `has no revision before the last; ${kept}`
  return `has no earlier revision that ran well; to use one anyway, name its number; ${kept}`
}
