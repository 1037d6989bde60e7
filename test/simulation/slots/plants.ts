/** Bugs that earlier versions had, as edits of today's compiled code. The exploration has to find each. */
import type { Edit } from '../world/feature.ts'

export interface Plant {
  readonly name: string
  readonly edits: readonly Edit[]
  /** One of the scenarios of the usual passes in which it shows. */
  readonly scenario: string
}

const STATE = 'manager/orchestrator/slot-state.ts'
const ORDER = 'manager/start-order/start-order.ts'
const ROLES = 'manager/orchestrator/slot-roles.ts'

/** Leaves the surplus task in its slot if `condition` holds. */
function keepsSurplus(condition: string): Edit {
  return { file: STATE, from: 'if (surplus !== undefined)', to: `if (surplus !== undefined && !(${condition}))` }
}

/** Has a function, whose first argument is the plan, return undefined if `condition` holds. */
function returnsEarly(file: string, head: string, condition: string): Edit {
  const body = `{ if (!(${condition})) return unplanted(plan, ...rest) }`
  return { file, from: `${head}(`, to: `${head}(plan, ...rest) ${body}\nfunction unplanted(` }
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
  {
    name: 'old-database-counts-as-healthy',
    edits: [{ file: ORDER, from: "return start !== 'restart' &&", to: 'return false &&' }],
    scenario: '1 replicated start-first rollback crashes nothing needs=database',
  },
  {
    name: 'version-is-its-number',
    edits: [
      { file: ORDER, from: 'haveSameVersion(task, other)', to: 'task.specVersion === other.specVersion' },
      { file: ORDER, from: 'hasVersionOfSpec(task, good)', to: 'false' },
    ],
    scenario: '1 replicated start-first pause crashes nothing needs=migration',
  },
  {
    name: 'update-takes-the-slot-of-a-waiting-restart',
    edits: [
      {
        file: 'manager/orchestrator/update-turns.ts',
        from: 'plan.order?.hasVersionStarted(task) !== true',
        to: 'true',
      },
    ],
    scenario: '1 replicated start-first pause crashes nothing needs=migration',
  },
  {
    name: 'update-waits-for-an-abandoned-slot',
    edits: [returnsEarly('manager/orchestrator/update-failures.ts', 'export function abandonedTaskOf', 'true')],
    scenario: '2 replicated stop-first pause crashes nothing restart=none',
  },
  {
    name: 'continue-waits-without-a-new-task',
    edits: [
      returnsEarly(
        'manager/orchestrator/update-progress.ts',
        'function failIfHopeless',
        "plan.service.spec.update.failureAction === 'continue'",
      ),
    ],
    scenario: '2 replicated stop-first continue crashes nothing restart=none',
  },
  {
    name: 'slot-stays-empty-after-giving-way',
    edits: [returnsEarly(STATE, 'function hasGivenWay', 'true')],
    scenario: '2 global stop-first pause crashes nothing restart=none parallelism=2',
  },
  {
    name: 'drain-ignores-the-successor-of-an-update',
    edits: [{ file: 'manager/orchestrator/leave-node.ts', from: 'slot.live.at(-1)?.id !== task.id', to: 'false' }],
    scenario: '2 replicated start-first pause crashes nothing restart=none',
  },
]
