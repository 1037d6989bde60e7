/** Which of a slot's tasks have a part to play. A slot has a holder and at most one successor; all else is surplus. */
import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskHealthy, isUnplaced, occupiesNode } from '../../src/api/swarm/task-state.ts'
import { hasFailedUpdate } from '../../src/api/swarm/update-state.ts'
import { hasVersionOfSpec, haveSameVersion } from '../start-order/task-version.ts'
import { hasLastGoodSpec } from './fallback.ts'
import { isLeaving, mayGetSuccessor } from './leave-node.ts'
import { isNodeDead } from './node-fitness.ts'
import { templateFor } from './replacement-template.ts'
import type { ServicePlan } from './service-plan.ts'
import { isPaused, type Slot } from './slots.ts'
import { needsPlaceOfPredecessor, waitsForStop } from './stop-gate.ts'

export interface Roles {
  /** The task that has the slot. It never waits for its successor. */
  readonly holder: Task
  /** The task that is to take the slot, because the holder is outdated or is leaving its node. */
  readonly successor?: Task
  readonly surplus?: Task
}

/** Roles follow from versions and nodes, not from who was created for whom, which a later update makes untrue. */
export function rolesOf(plan: ServicePlan, slot: Slot): Roles | undefined {
  const { live } = slot
  if (live.length < 2) return live[0] && { holder: live[0] }
  const ranked = live.toSorted((a, b) => worthOf(plan, b) - worthOf(plan, a))
  const staying = ranked.filter(task => !isLeaving(plan, task, slot))
  const heir = staying.find(task => !plan.isDirty(task)) ?? staying[0]
  const isReplaced = (task: Task): boolean =>
    !staying.includes(task) || (heir !== undefined && !plan.isDirty(heir) && mayHold(plan, slot, task, heir))
  const holder = ranked.find(task => task !== heir && isReplaced(task)) ?? heir
  if (holder === undefined) return undefined
  const successor = heir !== undefined && heir !== holder && isWanted(plan, slot, holder, heir) ? heir : undefined
  return { holder, successor, surplus: live.find(task => task !== holder && task !== successor) }
}

/** Of two tasks for one role, the worthier gets it, or else the older. */
function worthOf(plan: ServicePlan, task: Task): number {
  const merits = [
    isTaskHealthy(task) && !isNodeDead(plan.node(task.nodeId)),
    !plan.mustEnd(task),
    plan.fallback.has(task),
    !task.standby,
  ]
  return merits.reduce((worth, merit) => 2 * worth + Number(merit), 0)
}

/**
 * Whether an outdated task may hold the slot until `heir`, which has the present version, takes over. One that came
 * later and does not serve was meant to replace `heir`. It stays only as a good version beside an heir without a node.
 */
function mayHold(plan: ServicePlan, { live }: Slot, task: Task, heir: Task): boolean {
  if (!plan.isDirty(task)) return false
  const isOlder = live.indexOf(task) < live.indexOf(heir)
  return isOlder || isTaskHealthy(task) || (hasLastGoodSpec(plan, task) && !occupiesNode(heir))
}

/** Whether the handover can still take place. If not, the successor gives way, and a later one may try again. */
function isWanted(plan: ServicePlan, slot: Slot, holder: Task, successor: Task): boolean {
  if (isLeaving(plan, holder, slot)) return !mayGetSuccessor(holder, slot) || mayRelieve(plan, holder, successor)
  if (isPaused(plan, slot) && isTaskHealthy(holder) && (waitsForStop(successor) || !occupiesNode(successor)))
    return false
  // A failed update takes no further slot from a version that works.
  if (hasFailedUpdate(plan.service)) {
    const serves = isTaskHealthy(holder) && !plan.mustEnd(holder)
    return !serves && (isTaskHealthy(successor) || !(plan.fallback.has(holder) || hasLastGoodSpec(plan, holder)))
  }
  // The new version has to prove itself in another slot, for which this successor would only block the turn.
  return !waitsForStop(successor) || !plan.gate.mustKeep(holder)
}

/** A leaving task prefers a successor of its own version to one that is not able or not allowed to take over. */
function mayRelieve(plan: ServicePlan, holder: Task, successor: Task): boolean {
  const template = templateFor(plan, holder)
  if (haveSameVersion(holder, successor) || (template.spec && hasVersionOfSpec(successor, template.spec))) return true
  if (plan.isDirty(successor)) return isTaskHealthy(successor) || hasLastGoodSpec(plan, successor)
  if (template === plan.service) return true
  // The place that the holder would free is on the node that it has to leave.
  const lacksNode = isUnplaced(successor) || needsPlaceOfPredecessor(successor)
  return !hasFailedUpdate(plan.service) && !lacksNode && plan.fallback.mayStop(holder)
}
