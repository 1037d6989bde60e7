/** Plays the loss of a node with the leader's own loops, in a transaction that is thrown away. */
import { Allocator } from '../../../../manager/allocator/allocator.ts'
import { withState } from '../../../../manager/dispatcher/node-registration.ts'
import { ServiceReconciler } from '../../../../manager/orchestrator/service-reconciler.ts'
import { bindVolumes } from '../../../../manager/scheduler/bind-volumes.ts'
import { placedTask, planPlacements } from '../../../../manager/scheduler/plan-placements.ts'
import { applyWrites } from '../../../../manager/store/apply-writes.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import type { Reconciler } from '../../../../manager/store/reconciler.ts'
import { withStatus } from '../../../../manager/store/verdict.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import type { Node, Task } from '../../../api/generated/objects.ts'
import { isAtLeast, isTaskDesired, isTaskServing, isTerminal, stateOf } from '../../../api/swarm/task-state.ts'

/** The limit keeps a request from blocking the leader. A replica that does not serve by then counts as missing. */
const ROUNDS_MAX = 60

export interface Rehearsal {
  readonly node: Node
  /** Those with a serving task on the node. */
  readonly serviceIds: readonly string[]
  /** When the leader marks the node as down. */
  readonly downAtMs: number
  readonly inventories: VolumeInventories
  /** Fails the volumes of a node over. */
  readonly failovers: Reconciler | undefined
}

/** @returns when each service has a serving task again. `tx` is left as the cluster would come to rest. */
export function rehearseLoss(tx: StoreTx, rehearsal: Rehearsal): ReadonlyMap<string, number> {
  const { node, serviceIds, downAtMs, inventories, failovers } = rehearsal
  let ids = 0
  const orchestrator = new ServiceReconciler({ createId: () => `forecast-${++ids}`, hooks: tx.hooks })
  const servesAtMs = new Map<string, number>()
  tx.update('node', withState(node, { addr: '', ...node.status, state: 'down', message: '' }, downAtMs))
  for (let [round, nowMs] = [0, downAtMs]; round < ROUNDS_MAX && nowMs < Infinity; round++) {
    const decisions = [
      ...(failovers === undefined ? [] : [decide(tx, failovers, node.id, nowMs)]),
      ...serviceIds.map(id => decide(tx, orchestrator, id, nowMs)),
      ...[...tx.waitingTasks('new')].slice(0, 1).map(() => decide(tx, new Allocator(), '', nowMs)),
    ]
    const changes = [place(tx, inventories, nowMs), obey(tx, serviceIds, nowMs)]
    for (const id of serviceIds) if (!servesAtMs.has(id) && servingTasks(tx, id).length > 0) servesAtMs.set(id, nowMs)
    if (!changes.includes(true) && decisions.every(({ writes }) => writes.length === 0))
      nowMs = Math.min(...decisions.map(({ wakeAtMs = Infinity }) => wakeAtMs))
  }
  return servesAtMs
}

export function servingTasks(view: StoreView, serviceId: string): readonly Task[] {
  return view.tasksOfService(serviceId).filter(task => isTaskDesired(task) && isTaskServing(task) && isUp(view, task))
}

/** After an election, nodes are `unknown` for some seconds, while their tasks serve. */
function isUp(view: StoreView, { nodeId }: Task): boolean {
  return (view.get('node', nodeId)?.status?.state ?? 'down') !== 'down'
}

function decide(tx: StoreTx, reconciler: Reconciler, key: string, nowMs: number): ReturnType<Reconciler['decide']> {
  const decision = reconciler.decide(tx, key, nowMs)
  applyWrites(tx, decision.writes)
  return decision
}

/** Stands in for the scheduler. @returns whether it has changed a task */
function place(tx: StoreTx, inventories: VolumeInventories, nowMs: number): boolean {
  if ([...tx.waitingTasks('pending')].length === 0) return false
  const { placements } = planPlacements(tx, nowMs, undefined, inventories)
  for (const placement of placements) {
    const task = placedTask(tx.get('task', placement.taskId), placement, nowMs)
    const bound = task && (placement.kind === 'assign' ? bindVolumes(tx, task, inventories) : { task, writes: [] })
    if (bound !== undefined) applyWrites(tx, [...bound.writes, { action: 'update', kind: 'task', object: bound.task }])
  }
  return placements.length > 0
}

/** Stands in for the other nodes, whose tasks reach their desired state at once. @returns whether any has */
function obey(tx: StoreTx, serviceIds: readonly string[], nowMs: number): boolean {
  const changed = serviceIds
    .flatMap(id => tx.tasksOfService(id))
    .flatMap(task => {
      const state = isTaskDesired(task) ? task.desiredState : 'shutdown'
      const isOnNode = isAtLeast(stateOf(task), 'assigned') && !isTerminal(stateOf(task)) && isUp(tx, task)
      if (task.status === undefined || !isOnNode || isAtLeast(stateOf(task), state)) return []
      return withStatus(task, { ...task.status, state, appliedAtMs: nowMs })
    })
  for (const task of changed) tx.update('task', task)
  return changed.length > 0
}
