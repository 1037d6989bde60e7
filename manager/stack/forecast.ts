import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import type { ChangeStackResponse, StackChange } from '../../src/api/generated/stacks.ts'
import { compileConstraints } from '../../src/api/swarm/constraint.ts'
import { jobSizeOf, replicasOf } from '../../src/api/swarm/defaults.ts'
import { isTaskDesired, isTaskLive, serviceMode } from '../../src/api/swarm/task-state.ts'
import { newTask } from '../orchestrator/new-task.ts'
import { isNodeOpen } from '../orchestrator/node-fitness.ts'
import { rankSlots } from '../orchestrator/scale.ts'
import { freeSlots, slotData } from '../orchestrator/slot-data.ts'
import { groupSlots } from '../orchestrator/slots.ts'
import { isTaskDirty } from '../orchestrator/task-dirty.ts'
import { planPlacements } from '../scheduler/plan-placements.ts'
import { hostnameIn } from '../store/cluster-volume-users.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import { forecastVolumes, newVolumes, type TaskForecast } from './forecast-volumes.ts'

/**
 * Adds to service changes how many tasks will end, where new ones would be placed if all started at once, and what
 * happens to their data.
 * @param tx a dry-run transaction with the changes applied, which cannot be used for anything else afterwards
 */
export function forecast(
  tx: StoreTx,
  changes: readonly StackChange[],
  nowMs: number,
  inventories: VolumeInventories,
): Pick<ChangeStackResponse, 'changes' | 'newVolumes'> {
  const replaced = new Map<string, Omit<TaskForecast, 'starting'>>()
  for (const { kind, id } of changes) if (kind === 'service') replaced.set(id, replaceTasks(tx, id, nowMs))
  const pending = [...tx.waitingTasks('pending')]
  const serviceOf = new Map(pending.map(task => [task.id, task.serviceId]))
  const nodeOf = new Map<string, string>()
  const taskCountsByHost = new Map<string, Map<string, number>>()
  const problems = new Map<string, Map<string, number>>()
  for (const placement of planPlacements(tx, nowMs, undefined, inventories).placements) {
    const serviceId = serviceOf.get(placement.taskId) ?? ''
    if (placement.kind === 'assign') nodeOf.set(placement.taskId, placement.nodeId)
    if (placement.kind === 'assign') count(taskCountsByHost, serviceId, hostnameIn(tx, placement.nodeId))
    if (placement.kind === 'explain') count(problems, serviceId, placement.err)
  }
  const placed = pending.map(task => ({ ...task, nodeId: nodeOf.get(task.id) ?? '' }))
  const forecasts = changes.map(change => {
    const tasks = replaced.get(change.id)
    if (change.kind !== 'service' || tasks === undefined) return change
    const starting = placed.filter(task => task.serviceId === change.id)
    return {
      ...change,
      restarts: tasks.ending.length,
      placements: [...(taskCountsByHost.get(change.id) ?? [])].map(([hostname, tasks]) => ({ hostname, tasks })),
      volumes: forecastVolumes(tx, inventories, change, { ...tasks, starting }),
      problems: [
        ...change.problems,
        ...(hasNoNode(tx, change.id) ? ['no active node meets its constraints'] : []),
        ...[...(problems.get(change.id) ?? [])].map(
          ([reason, tasks]) => `${tasks} ${tasks === 1 ? 'task has' : 'tasks have'} no place now: ${reason}`,
        ),
      ],
    }
  })
  return { changes: forecasts, newVolumes: { volumes: newVolumes(tx, inventories, [...replaced.keys()], placed) } }
}

/**
 * Simulates the service's change in `tx`: removes outdated and surplus tasks, and creates the missing ones as pending.
 */
function replaceTasks(tx: StoreTx, serviceId: string, nowMs: number): Omit<TaskForecast, 'starting'> {
  const service = tx.get('service', serviceId)
  const live = tx.tasksOfService(serviceId).filter(task => isTaskDesired(task) && isTaskLive(task))
  const size = service === undefined ? 0 : sizeOf(tx, service)
  const slots = service?.spec?.replicated === undefined ? undefined : slotsAfter(tx, service, live, size)
  const staying = live
    .filter(task => service !== undefined && !isTaskDirty(service, task, tx.get('node', task.nodeId)))
    .filter(task => slots?.has(task.slot) ?? true)
    .slice(0, size)
  const ending = live.filter(task => !staying.includes(task))
  for (const task of ending) tx.remove('task', task.id)
  for (const task of staying) slots?.delete(task.slot)
  if (service !== undefined)
    for (const task of missingTasks(tx, service, staying, [...(slots ?? [])], nowMs)) tx.create('task', task)
  return { ending, staying }
}

/** The slot numbers that scaling keeps or adds. They decide which volumes the tasks get. */
function slotsAfter(view: StoreView, service: Service, live: readonly Task[], size: number): Set<number> {
  const data = slotData(view, service)
  const kept = new Set(
    rankSlots(groupSlots(live, 'number'), data)
      .slice(0, size)
      .map(({ number }) => number),
  )
  return new Set([...kept, ...freeSlots(kept, size - kept.size, data)])
}

function sizeOf(view: StoreView, service: Service): number {
  const mode = serviceMode(service)
  if (mode === 'replicated') return replicasOf(service.spec)
  return mode === 'replicated-job'
    ? jobSizeOf(service.spec?.replicatedJob).maxConcurrent
    : eligibleNodes(view, service).length
}

function missingTasks(
  view: StoreView,
  service: Service,
  staying: readonly Task[],
  slots: readonly number[],
  nowMs: number,
): readonly Task[] {
  const isByNode = service.spec?.global !== undefined || service.spec?.globalJob !== undefined
  const taken = new Set(staying.map(task => task.nodeId))
  const places = isByNode
    ? eligibleNodes(view, service)
        .filter(({ id }) => !taken.has(id))
        .map(({ id }) => id)
    : Array.from({ length: Math.max(0, sizeOf(view, service) - staying.length) }, () => '')
  return places.map((nodeId, index) => {
    const task = newTask({
      id: `forecast-${service.id}-${index}`,
      service,
      cluster: view.cluster(),
      slot: isByNode ? 0 : (slots[index] ?? staying.length + index),
      nodeId,
      desiredState: 'running',
      nowMs,
    })
    return { ...task, ...(task.status !== undefined && { status: { ...task.status, state: 'pending' as const } }) }
  })
}

function hasNoNode(view: StoreView, serviceId: string): boolean {
  const service = view.get('service', serviceId)
  return service?.spec?.global !== undefined && eligibleNodes(view, service).length === 0
}

function eligibleNodes(view: StoreView, service: Service): readonly Node[] {
  const isMet = compileConstraints(service.spec?.task?.placement?.constraints)
  return view.list('node').filter(node => isNodeOpen(node) && isMet(node))
}

function count(counts: Map<string, Map<string, number>>, serviceId: string, key: string): void {
  const serviceCounts = counts.get(serviceId) ?? new Map<string, number>()
  counts.set(serviceId, serviceCounts.set(key, (serviceCounts.get(key) ?? 0) + 1))
}
