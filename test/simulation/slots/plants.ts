/** Bugs that earlier versions had, as edits of today's compiled code. The exploration has to find each. */
import type { Edit } from '../world/feature.ts'

export interface Plant {
  readonly name: string
  readonly edits: readonly Edit[]
  /** One of the scenarios of the usual passes in which it shows. */
  readonly scenario: string
}

const STATE = 'manager/orchestrator/slot-state.ts'
const ROLES = 'manager/orchestrator/slot-roles.ts'

/** Leaves the surplus task in its slot if `condition` holds. */
function keepsSurplus(condition: string): Edit {
  return { file: STATE, from: 'if (surplus !== undefined)', to: `if (surplus !== undefined && !(${condition}))` }
}

/** A stop-first task waits for any other task of its slot that may run, even for its own successor. */
const WAITS_FOR_ANY: Edit = {
  file: STATE,
  from: 'task === roles.successor &&',
  to: `slot.live.some(t => t !== task && (t.desiredState === 'running' || !t.restart?.waitForPredecessor)) &&`,
}
const ARE_OUTDATED = 'plan.isDirty(surplus) && plan.isDirty(holder)'

export const PLANTS: readonly Plant[] = [
  {
    name: 'superseded-successor-waits',
    edits: [keepsSurplus(`${ARE_OUTDATED} && surplus.desiredState === 'ready'`)],
    scenario: '2 replicated mixed pause stuck nothing',
  },
  {
    name: 'superseded-update-blocks-a-waiting-task',
    edits: [keepsSurplus(`${ARE_OUTDATED} && slot.live[0].desiredState === 'ready'`), WAITS_FOR_ANY],
    scenario: '2 replicated mixed pause stuck nothing',
  },
  {
    name: 'rollback-leaves-a-waiting-task',
    edits: [keepsSurplus('plan.isDirty(surplus) && !plan.isDirty(holder) && !isTaskHealthy(holder)')],
    scenario: '1 replicated stop-first pause stuck nothing',
  },
  {
    name: 'failed-update-blocks-a-waiting-task',
    edits: [
      { file: ROLES, from: 'return !serves && (', to: "return !serves && (holder.desiredState === 'ready' || " },
      WAITS_FOR_ANY,
    ],
    scenario: '1 replicated mixed pause missing nothing',
  },
  {
    name: 'superseded-update-frees-a-place',
    edits: [
      keepsSurplus(`${ARE_OUTDATED} && isTaskHealthy(surplus) && plan.service.updateStatus?.state === 'updating'`),
      { file: 'manager/scheduler/predecessors.ts', from: 'restart.updateStartedAtMs === startedAtMs', to: 'true' },
    ],
    scenario: '1 replicated mixed pause crashes port',
  },
]
