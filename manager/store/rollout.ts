/** The stored outcome of a service's last change. manager/orchestrator/record-rollout.ts decides it. */
import { make } from '../../src/api/codec/codec.ts'
import type { Outcome, Service } from '../../src/api/generated/objects.ts'
import { hasUnfinishedUpdate } from '../../src/api/swarm/update-state.ts'
import type { StoreView } from './object-store.ts'
import { managersWithout } from './outdated-managers.ts'

/** The outcome of a rollout or revision that begins now. */
export function runningOutcome(view: StoreView, nowMs: number): Outcome {
  // An older manager may lead and never end the outcome, so clients are not shown a provisional one.
  const isProvisional = managersWithout(view, 'outcomes').length > 0
  return make('Outcome', { state: 'running', startedAtMs: nowMs, isProvisional })
}

/** Whether an update has begun without a rollout: the cluster has started it by itself, or an older leader has. */
export function lacksRollout(service: Service): boolean {
  const { rollout, updateStatus } = service
  if (!hasUnfinishedUpdate(service) || rollout?.state === 'running') return false
  return rollout?.state !== 'failed' || (updateStatus?.startedAtMs ?? 0) > rollout.endedAtMs
}

/** A service that has not changed since version 0.3.0 has no stored rollout, and counts as succeeded. */
export function rolloutOf(service: Service): Outcome {
  if (lacksRollout(service)) return make('Outcome', { state: 'running' })
  return service.rollout ?? make('Outcome', { state: 'succeeded' })
}
