/** The next step of each state of a slot. */
import { assertNever } from '../../src/base/errors.ts'
import { nameOf } from '../store/stack-objects.ts'
import { cancelLeaving, noteLeaving, relieve } from './leave-node.ts'
import { beginMove, cancelMove } from './move-task.ts'
import { releaseTask, restartTask } from './restart-task.ts'
import type { ServicePlan } from './service-plan.ts'
import { isWaiting, slotState, type SlotState, type WaitingState } from './slot-state.ts'
import type { Slot } from './slots.ts'
import { Standby } from './standby.ts'

/** More steps than any slot takes in a row. The limit keeps a bug from blocking the leader. */
const STEPS_MAX = 10

/** A slot that has nothing left to do in this decision. */
export interface WaitingSlot extends Slot {
  readonly state: WaitingState
}

/** Takes the steps of each slot until it has to wait. */
export function advanceSlots(plan: ServicePlan, slots: readonly Slot[]): readonly WaitingSlot[] {
  const standby = new Standby(plan)
  const advance = (slot: Slot): readonly WaitingSlot[] => advanceSlot(plan, slot, standby)
  // Slots that lose a task come first, so that the gate does not count on those tasks when it judges the others.
  const isLosing = new Set(slots.filter(({ live }) => live.some(task => plan.mustEnd(task))))
  const repaired = new Map([...isLosing].map(slot => [slot, advance(slot)]))
  if (repaired.size > 0) plan.recount()
  return slots.flatMap(slot => repaired.get(slot) ?? advance(slot))
}

function advanceSlot(plan: ServicePlan, given: Slot, standby: Standby): readonly WaitingSlot[] {
  if (plan.isFull) return []
  const taken: SlotState['name'][] = []
  for (let slot = given; taken.length < STEPS_MAX; slot = plan.refresh(slot)) {
    const state = slotState(plan, slot)
    if (state === undefined) return []
    step(plan, slot, state)
    if (isWaiting(state) && !standby.update(slot, state)) return [{ ...slot, state }]
    taken.push(state.name)
  }
  const fields = { service: nameOf(plan.service), slot: given.nodeId || given.number, states: taken.join(' ') }
  plan.notes.push({ message: 'a slot does not come to rest', fields })
  return []
}

function step(plan: ServicePlan, slot: Slot, state: SlotState): void {
  switch (state.name) {
    case 'crowded':
      return plan.gate.stopNow(state.task, state.reason)
    case 'ended':
      return restartTask(plan, slot, state)
    case 'due':
      return releaseTask(plan, state.task)
    case 'handover':
      return plan.gate.handOver(state.task, state.successor)
    case 'displaced':
      return noteLeaving(plan, state.task)
    case 'leaving':
      return relieve(plan, state.task)
    case 'overdue':
      return plan.gate.stopNow(state.task, 'deadline')
    case 'returned':
      return cancelLeaving(plan, state.task, slot)
    case 'move-requested':
      return beginMove(plan, state.task)
    case 'move-cancelled':
      return cancelMove(plan, state.task, state.successor)
    // The updater gives an outdated slot its successor when takeTurns() allows it.
    case 'outdated':
    case 'tried':
    case 'preparing':
    case 'queued':
    case 'kept':
    case 'held':
    case 'finishing':
    case 'stranded':
    case 'moving':
    case 'paused':
    case 'starting':
    case 'serving':
    case 'finished':
      return plan.wakeAt(state.untilMs)
    default:
      return assertNever(state)
  }
}
