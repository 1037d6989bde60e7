import type { Task } from '../../src/api/generated/objects.ts'
import { isRolling } from '../../src/api/swarm/update-state.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { hasFailedByItself, isTaskHealthy, stateOf } from '../../src/api/swarm/task-state.ts'
import { compareClaims } from '../store/volume-records.ts'
import { newTask } from './new-task.ts'
import { templateForNewSlot } from './replacement-template.ts'
import type { ServicePlan } from './service-plan.ts'
import { freeSlots, type SlotData } from './slot-data.ts'
import type { Slot } from './slots.ts'
import { followsStop } from './stop-gate.ts'
import { configOf } from '../../src/api/swarm/update-config.ts'

/**
 * Scales the number of occupied slots to the number of replicas.
 * @returns the slots that stay
 */
export function scaleSlots(plan: ServicePlan, occupied: readonly Slot[]): readonly Slot[] {
  const replicas = replicasOf(plan.service.spec)
  if (occupied.length <= replicas) {
    if (occupied.length === replicas) return occupied
    fillSlots(plan, occupied, replicas - occupied.length)
    return plan.slots('number')
  }
  plan.recount()
  const data = plan.slotData()
  const ranked = rankSlots(occupied, data)
  const kept = new Set(data === undefined ? keepFallback(plan, ranked, replicas) : ranked.slice(0, replicas))
  plan.gate.removeSurplus(
    ranked.filter(slot => !kept.has(slot)),
    [...kept],
  )
  return [...kept].sort((a, b) => a.number - b.number)
}

/**
 * The slots that stay when the service is scaled down: first those with a task to fall back on, and among equals those
 * that have a healthy task of the wanted version. An update that is left with one replica keeps a second slot until its
 * version has proved itself there, or has failed.
 */
function keepFallback(plan: ServicePlan, ranked: readonly Slot[], replicas: number): readonly Slot[] {
  const isOutgoing = ({ live }: Slot): boolean => live.some(task => followsStop(task) && !plan.isDirty(task))
  const isFallback = (slot: Slot): boolean => slot.live.some(task => plan.fallback.has(task)) && !isOutgoing(slot)
  const isUpdated = (slot: Slot): boolean => slot.live.some(task => !plan.isDirty(task))
  const hasOutdated = ranked.some(slot => slot.live.some(task => plan.isDirty(task)))
  const isDone = (slot: Slot): boolean => slot.live.some(task => !plan.isDirty(task) && isTaskHealthy(task))
  const valueOf = (slot: Slot): number => 2 * Number(isFallback(slot)) + Number(hasOutdated && isDone(slot))
  const kept = ranked.toSorted((a, b) => valueOf(b) - valueOf(a)).slice(0, replicas)
  const isUnderWay = isRolling(plan.service) || plan.service.updateStatus === undefined
  if (replicas !== 1 || !isUnderWay || !kept.every(isFallback) || kept.some(isUpdated)) return kept
  const stopsFirst = configOf(plan.service).order === 'stop-first'
  const trial = ranked.find(isUpdated) ?? ranked.find(slot => stopsFirst && !kept.includes(slot))
  if (trial === undefined) return kept
  // With start-first one slot holds both tasks, and a second old task may take the room that the new one needs.
  return !stopsFirst && isFallback(trial) ? [trial] : [...kept, trial]
}

function fillSlots(plan: ServicePlan, occupied: readonly Slot[], missing: number): void {
  const taken = new Set(occupied.map(slot => slot.number))
  const service = templateForNewSlot(plan)
  for (const number of freeSlots(taken, missing, plan.slotData())) {
    if (plan.isFull) return
    plan.create(
      newTask({
        id: plan.createId(),
        service,
        cluster: plan.cluster,
        nowMs: plan.nowMs,
        slot: number,
        nodeId: '',
        desiredState: 'running',
      }),
    )
  }
}

/**
 * Slots in the order in which scaling down keeps them: the nth task on a node ranks behind every (n-1)th, and running
 * ones come first. Slots without a node, with two running tasks, or whose tasks fail are removed first.
 * @param data with sticky volumes the oldest data counts before all that, whether its task runs or not
 */
export function rankSlots(slots: readonly Slot[], data?: SlotData): Slot[] {
  if (data?.isPerSlot === true) return slots.toSorted((a, b) => a.number - b.number)
  const byData = (...pair: readonly Slot[]): number => {
    const [a, b] = pair.map(({ number }) => data?.volumes.get(number))
    return a && b ? compareClaims(a, b) : Number(a === undefined) - Number(b === undefined)
  }
  const copies = new Map<string, number>()
  const sorted = slots.toSorted(
    (a, b) => byData(a, b) || Number(isRunning(b)) - Number(isRunning(a)) || a.number - b.number,
  )
  const ranked = sorted.map(slot => {
    const nodeId = data?.volumes.get(slot.number)?.nodeId ?? rankedTask(slot)?.nodeId ?? ''
    if (nodeId === '') return { slot, copy: Infinity }
    const copy = (copies.get(nodeId) ?? 0) + 1
    copies.set(nodeId, copy)
    return { slot, copy }
  })
  // Array.sort is stable, so that order holds among nth tasks.
  return ranked.sort((a, b) => (a.copy === b.copy ? 0 : a.copy - b.copy)).map(({ slot }) => slot)
}

function rankedTask(slot: Slot): Task | undefined {
  const running = slot.live.filter(task => stateOf(task) === 'running' && task.standby !== true)
  if (running.length === 1) return running[0]
  if (slot.tasks.some(hasFailedByItself)) return undefined
  const tasks = slot.live.length > 0 ? slot.live : slot.tasks.slice(-1)
  return tasks.length === 1 ? tasks[0] : undefined
}

function isRunning(slot: Slot): boolean {
  return slot.live.some(task => stateOf(task) === 'running')
}
