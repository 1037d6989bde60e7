/** Checks that each slot has done what it can, and that its state names what it waits for and until when. */
import { ServicePlan } from '../../../manager/orchestrator/service-plan.ts'
import { isVacant, isWaiting, slotState, type WaitingState } from '../../../manager/orchestrator/slot-state.ts'
import type { Service, Task } from '../../../src/api/generated/objects.ts'
import { isRolling } from '../../../src/api/swarm/update-state.ts'
import { isUnplaced, occupiesNode } from '../../../src/api/swarm/task-state.ts'
import { serviceOf, type Cluster } from './cluster.ts'
import { Violation } from './invariants.ts'
import { WEB } from './scenario.ts'

export function checkWaits(cluster: Cluster): void {
  const { view, nowMs, alarmsMs, scenario } = cluster
  const [service, alarmMs = Infinity] = [serviceOf(cluster), alarmsMs[WEB]]
  // While a dependency rolls out, its own deadline stands in.
  const hasDeadline = ({ id, rollout }: Service): boolean =>
    (id === WEB || rollout?.state === 'running') && alarmsMs[id] !== Infinity
  if (isRolling(service) && !view.list('service').some(hasDeadline))
    throw new Violation('a running update has no deadline')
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

/** Outside a running update, only a user, a node, another service or free room may be awaited without a limit. */
function mayWaitWithoutDeadline(state: WaitingState): boolean {
  const waitsForOthers = (task: Task): boolean =>
    task.waitsFor !== undefined ||
    (occupiesNode(task) ? task.status?.state !== 'ready' || task.desiredState === 'running' : isUnplaced(task))
  if (state.name === 'held') return state.task.waitsFor !== undefined
  if (state.name === 'preparing') return waitsForOthers(state.successor)
  return ['serving', 'starting', 'finished', 'paused', 'outdated', 'tried'].includes(state.name)
}
