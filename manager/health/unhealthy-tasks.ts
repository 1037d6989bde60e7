/**
 * Decides which unhealthy tasks may stop. If many fail their health check together, the cause usually lies in what they
 * share, such as a slow database, and new tasks would fail too. So half of the replicas keep running until replacements
 * serve.
 */
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { isJobMode, isTaskHealthy, isUnplaced, occupiesSlot, serviceMode } from '../../src/api/swarm/task-state.ts'
import { WRITES_PER_DECISION_MAX } from '../orchestrator/service-plan.ts'
import { groupSlots } from '../orchestrator/slots.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { verdictOf } from '../store/verdict.ts'

/** Spared tasks are rare, so looking again costs less than following every change of their service's tasks. */
const RECHECK_MS = 1_000

/** Key: a service id. */
export class UnhealthyTasks implements Reconciler {
  readonly name = 'unhealthy-tasks'

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const service = view.get('service', key)
    if (service === undefined) return { writes: [] }
    const tasks = view.tasksOfService(key)
    let room = stopsLeft(service, tasks)
    const answered = tasks.filter(isConcerned).map(({ isSpared, ...task }): Task => {
      if (task.status?.isUnhealthy !== true) return task
      if (isSpared === false || !isTaskHealthy(task) || !occupiesSlot(task)) return { ...task, isSpared: false }
      // An update must learn at once that its new task has failed.
      const isProven = verdictOf(view, service, task, nowMs) === 'passed'
      return { ...task, isSpared: room-- <= 0 && isProven }
    })
    const writes = answered
      .filter(({ id, isSpared }) => isSpared !== view.get('task', id)?.isSpared)
      .slice(0, WRITES_PER_DECISION_MAX)
      .map(object => ({ action: 'update', kind: 'task', object }) as const)
    return answered.some(({ isSpared }) => isSpared) ? { writes, wakeAtMs: nowMs + RECHECK_MS } : { writes }
  }

  *keys(view: StoreView): Iterable<string> {
    for (const task of view.list('task')) if (isConcerned(task)) yield task.serviceId
  }

  *keysOf(change: StoreChange): Iterable<string> {
    if (change.kind === 'task' && isConcerned(change.object)) yield change.object.serviceId
  }
}

function isConcerned({ status, isSpared }: Task): boolean {
  return status?.isUnhealthy === true || isSpared !== undefined
}

/** How many more replicas may be out of service. One that fits on no node does not count, since no wait ends that. */
function stopsLeft(service: Service, tasks: readonly Task[]): number {
  const mode = serviceMode(service)
  if (isJobMode(mode)) return Infinity
  const slots = groupSlots(tasks, mode === 'global' ? 'node' : 'number').filter(({ live }) => !live.every(isUnplaced))
  const out = slots.filter(({ live }) => !live.some(task => isTaskHealthy(task) && task.isSpared !== false))
  return Math.max(1, Math.floor(slots.length / 2)) - out.length
}
