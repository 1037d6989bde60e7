import { isMoving } from './move-task.ts'
import { scaleSlots } from './scale.ts'
import type { ServicePlan } from './service-plan.ts'
import { slotFate, tendSlot } from './slot-restarts.ts'
import type { Slot } from './slots.ts'
import { isScheduledRun } from './update-config.ts'
import { updateSlots } from './updater.ts'

/** Reconciles a replicated service: restarts failed tasks, clears dead slots, scales, then continues an update. */
export function reconcileReplicated(plan: ServicePlan): void {
  for (const slot of plan.slots('number')) {
    if (plan.isFull) return
    tendSlot(plan, slot)
  }
  const occupied: Slot[] = []
  for (const slot of plan.slots('number')) {
    if (slotFate(plan, slot) !== 'dead') occupied.push(slot)
    else if (!plan.isFull) plan.gate.removeNow(slot.tasks)
  }
  const kept = scaleSlots(plan, occupied)
  const still = kept.some(isMoving) ? kept.filter(slot => !isMoving(slot)) : kept
  if (!plan.isFull) updateSlots(plan, still, { isImmediate: isScheduledRun(plan.service) })
}
