import { isScheduledRun } from '../../src/api/swarm/update-config.ts'
import { scaleSlots } from './scale.ts'
import type { ServicePlan } from './service-plan.ts'
import { isVacant } from './slot-state.ts'
import type { Slot } from './slots.ts'
import { updateSlots } from './updater.ts'

/** Reconciles a replicated service: clears vacant slots, scales, then advances each slot. */
export function reconcileReplicated(plan: ServicePlan): void {
  const occupied: Slot[] = []
  for (const slot of plan.slots('number')) {
    if (!isVacant(plan, slot)) occupied.push(slot)
    else if (!plan.isFull) plan.gate.removeNow(slot.tasks, 'ended')
  }
  const kept = new Set(scaleSlots(plan, occupied).map(({ number }) => number))
  if (plan.isFull) return
  const includes = ({ number }: Slot): boolean => kept.has(number)
  updateSlots(plan, plan.slots('number'), { includes, isImmediate: isScheduledRun(plan.service), excluded: 0 })
}
