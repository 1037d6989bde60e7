/** The stored outcomes of rollouts and revisions. record-rollout.ts and stack-reconciler.ts decide them. */
import { make } from '../../src/api/codec/codec.ts'
import type { Outcome, Service, Stack, StackRevision } from '../../src/api/generated/objects.ts'
import { hasUnfinishedUpdate } from '../../src/api/swarm/update-state.ts'
import type { StoreView } from './object-store.ts'
import { managersWithout } from './outdated-managers.ts'

/** The outcome of a rollout or revision that begins now. */
export function runningOutcome(view: StoreView, nowMs: number): Outcome {
  // Provisional outcomes are hidden from clients: an older manager may become leader and leave them running forever.
  const isProvisional = managersWithout(view, 'outcomes').length > 0
  return make('Outcome', { state: 'running', startedAtMs: nowMs, isProvisional })
}

/** Whether an unfinished update has no `rollout` record, because the cluster itself or an older leader started it. */
export function lacksRollout(service: Service): boolean {
  const { rollout, updateStatus } = service
  if (!hasUnfinishedUpdate(service) || rollout?.state === 'running') return false
  return rollout?.state !== 'failed' || (updateStatus?.startedAtMs ?? 0) > rollout.endedAtMs
}

/**
 * The outcome of the service's last change. An unfinished update without a record counts as running. A service that has
 * not changed since version 0.3.0 has no record either, and counts as succeeded.
 */
export function rolloutOf(service: Service): Outcome {
  if (lacksRollout(service)) return make('Outcome', { state: 'running' })
  return service.rollout ?? make('Outcome', { state: 'succeeded' })
}

/**
 * The state of a revision. Managers up to 0.3.0 record no outcome, only two flags: `unapproved` (it has failed or was
 * superseded) and `unconfirmed` (a client has watched it, and it has not succeeded).
 */
export function revisionState({ revisions }: Stack, revision: StackRevision): Outcome['state'] {
  const { outcome, unapproved, unconfirmed } = revision
  if (unapproved === true) return outcome?.state === 'superseded' ? 'superseded' : 'failed'
  if (outcome?.state === 'succeeded') return 'succeeded'
  if (revision === revisions.at(-1)) return outcome !== undefined || unconfirmed === true ? 'running' : 'succeeded'
  return unconfirmed === true ? 'superseded' : 'succeeded'
}
