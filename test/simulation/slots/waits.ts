/** Checks that each slot has done what it can, and that its state names what it waits for and until when. */
import { ServicePlan } from '../../../manager/orchestrator/service-plan.ts'
import { isVacant, isWaiting, slotState, type WaitingState } from '../../../manager/orchestrator/slot-state.ts'
import type { Task } from '../../../src/api/generated/objects.ts'
import { isRolling } from '../../../src/api/swarm/update-state.ts'
import { isUnplaced, occupiesNode } from '../../../src/api/swarm/task-state.ts'
import { serviceOf, type Cluster } from './cluster.ts'
import { Violation } from './invariants.ts'

export function checkWaits(cluster: Cluster): void {
  const { view, nowMs, alarmMs, scenario } = cluster
  const service = serviceOf(cluster)
  if (isRolling(service) && alarmMs === Infinity) throw new Violation('a running update has no deadline')
  const plan = new ServicePlan({ view, service, nowMs, hooks: [], createId: () => '' })
  for (const slot of plan.slots(scenario.mode === 'global' ? 'node' : 'number')) {
    const state = isVacant(plan, slot) ? undefined : slotState(plan, slot)
    if (state === undefined) continue
    if (!isWaiting(state)) throw new Violation(`a slot stays ${state.name}, and nothing is done`)
    if (state.untilMs < alarmMs) throw new Violation(`no alarm ends the wait of a slot that is ${state.name}`)
    if (state.untilMs === Infinity && !isRolling(service) && !mayWaitWithoutDeadline(state))
      throw new Violation(`a slot is ${state.name} without a deadline`)
  }
}

/** Outside a running update, only a user, a node or free room may be awaited for as long as it takes. */
function mayWaitWithoutDeadline(state: WaitingState): boolean {
  const waitsForOthers = (task: Task): boolean =>
    occupiesNode(task) ? task.status?.state !== 'ready' || task.desiredState === 'running' : isUnplaced(task)
  if (state.name === 'preparing') return waitsForOthers(state.successor)
  return ['serving', 'starting', 'finished', 'paused', 'outdated', 'tried'].includes(state.name)
}
