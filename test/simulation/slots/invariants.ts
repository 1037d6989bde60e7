/** What must hold in every state. These checks read none of the fields in which the orchestrator keeps its verdicts. */
import type { Task } from '../../../src/api/generated/objects.ts'
import { replicasOf } from '../../../src/api/swarm/defaults.ts'
import {
  isTaskHealthy,
  isTaskServing,
  isTerminal,
  occupiesNode,
  occupiesSlot,
  stateOf,
} from '../../../src/api/swarm/task-state.ts'
import { groupBy } from '../../../src/base/group-by.ts'
import { serviceOf, slotOf, versionOf, type Cluster } from './cluster.ts'
import { isGood, MIGRATION, MONITOR_MS, orderOf, WEB } from './scenario.ts'

/** The deadlines of a drain, as guarantees.md states them. */
const NO_PLACE_MS = 60_000
const DRAIN_MS = 300_000

export class Violation extends Error {}

export function liveTasks({ view }: Cluster): readonly Task[] {
  return view.tasksOfService(WEB).filter(occupiesSlot)
}

/** Judges the tasks that one decision stops. */
export function checkStops(before: Cluster, after: Cluster): void {
  const live = liveTasks(after)
  for (const task of liveTasks(before)) {
    const isStopped = !live.some(({ id }) => id === task.id)
    const fault =
      isStopped && isTaskHealthy(task) && isGood(versionOf(task)) && judgeStop(after, task, live, liveTasks(before))
    if (fault) throw new Violation(`guarantee 2: ${fault}`)
  }
}

/** Judges how one decision ends an update. */
export function checkEnding(before: Cluster, after: Cluster): void {
  const [old, { updateStatus, spec }] = [serviceOf(before), serviceOf(after)]
  const isNews = updateStatus?.state !== old.updateStatus?.state
  if (!isNews || updateStatus === undefined) return
  const [tried, kept] = [versionOf({ spec: old.spec?.task }), versionOf({ spec: spec?.task })]
  // Without a node, a global service has no slot to try its version in.
  if (updateStatus.state.endsWith('completed') && !isGood(kept) && wantedSlots(after) > 0)
    throw new Violation('a bad version has completed')
  if (kept !== tried && !isGood(kept)) throw new Violation('an automatic rollback leads to a bad version')
  const hasStalled = updateStatus.message.includes('no progress') && !updateStatus.state.endsWith('completed')
  if (!hasDependencies(before)) return
  const hasFailed = updateStatus.state.endsWith('paused') || kept !== tried
  if (hasFailed && !hasStalled && isGood(tried) && isUnharmed(before, tried))
    throw new Violation('a good version has failed, although nothing has happened to its tasks')
  if (!hasStalled) return
  if (isGood(tried) && hasRoom(after)) throw new Violation('a good version has missed its deadline')
  if (liveTasks(before).every(task => isTaskHealthy(task) && versionOf(task) !== tried) && activeNodes(after) > 0)
    throw new Violation('an update has waited for its deadline without a task that could start')
}

function isUnharmed({ view, drainedAtMs }: Cluster, version: string): boolean {
  const isHarmed = (task: Task): boolean =>
    stateOf(task) === 'failed' || task.nodeId in drainedAtMs || view.get('node', task.nodeId)?.status?.state === 'down'
  return !view.tasksOfService(WEB).some(task => versionOf(task) === version && isHarmed(task))
}

/** Whether the services that the explored one depends on are as it needs them. */
export function hasDependencies({ view }: Cluster): boolean {
  return view.list('service').every(({ id, spec }) => {
    const tasks = view.tasksOfService(id)
    if (id !== MIGRATION)
      return id === WEB || tasks.some(task => occupiesSlot(task) && isTaskHealthy(task) && isGood(versionOf(task)))
    return tasks.some(task => stateOf(task) === 'complete' && versionOf(task) === versionOf({ spec: spec?.task }))
  })
}

/** Whether the restart policy may leave the task's slot empty. */
function mayStayDown({ scenario }: Cluster, { restart }: Task): boolean {
  return scenario.restart === 'none' || (scenario.restart === 'once' && restart?.byUpdate === false)
}

/** @param earlier the desired tasks before the decision */
function judgeStop(cluster: Cluster, task: Task, others: readonly Task[], earlier: readonly Task[]): string | false {
  const node = cluster.view.get('node', task.nodeId)
  const successors = others.filter(other => slotOf(other) === slotOf(task))
  const isDrained = node?.spec?.availability === 'drain'
  const drainedMs = isDrained ? cluster.nowMs - (cluster.drainedAtMs[task.nodeId] ?? 0) : -1
  // Only an update gives a successor to a task that is not restarted.
  const wanted = versionOf({ spec: serviceOf(cluster).spec?.task })
  const isViable = (other: Task): boolean =>
    versionOf(other) === wanted &&
    !isTerminal(stateOf(other)) &&
    (other.nodeId === '' || isActive(cluster, other.nodeId))
  const hadSuccessor = earlier.some(other => slotOf(other) === slotOf(task) && other.id > task.id && isViable(other))
  const isForced =
    node?.status?.state === 'down' ||
    (isDrained && (task.slot === 0 || (mayStayDown(cluster, task) && !hadSuccessor))) ||
    drainedMs >= (successors.some(occupiesNode) ? DRAIN_MS : NO_PLACE_MS)
  if (isForced) return false
  const leavesGap = successors.length > 0 && !successors.some(isTaskHealthy)
  const gapFault = leavesGap && judgeGap(cluster, successors, others)
  if (gapFault) return gapFault
  const hasProvedItself = (task.status?.appliedAtMs ?? 0) + MONITOR_MS <= cluster.nowMs
  if (!hasProvedItself || others.some(other => isTaskHealthy(other) && isGood(versionOf(other)))) return false
  const isOnly = others.length === successors.length
  const isRelocated = isDrained && successors.every(other => versionOf(other) === versionOf(task))
  return !(leavesGap && (isOnly || isRelocated)) && 'the last good task is stopped'
}

function judgeGap(cluster: Cluster, successors: readonly Task[], others: readonly Task[]): string | false {
  const { scenario } = cluster
  const isCrowded = scenario.scarce !== 'nothing'
  if (successors.every(task => versionOf(task) === 'huge') && scenario.scarce !== 'addresses')
    return 'a task is stopped for one that fits nowhere'
  if (successors.every(task => versionOf(task) === 'missing')) return 'a task is stopped for one without an image'
  if (!isCrowded && !successors.some(occupiesNode)) return 'a task is stopped for one without a node'
  if (!isCrowded && orderOf(scenario, 'b') === 'start-first') return 'a start-first task is stopped first'
  const isInterrupted = (tasks: readonly Task[]): boolean =>
    !tasks.some(isTaskHealthy) && tasks.some(task => wasStoppedFor(cluster, task))
  return (
    [...groupBy(others, slotOf).values()].filter(isInterrupted).length > scenario.parallelism &&
    'more slots are interrupted than the parallelism allows'
  )
}

/** Whether the task's predecessor served until it had to make way, and has yet to end. */
function wasStoppedFor({ view }: Cluster, { restart }: Task): boolean {
  const old = view.get('task', restart?.predecessorId ?? '')
  const node = view.get('node', old?.nodeId ?? '')
  const isUpdated = node?.status?.state === 'ready' && node.spec?.availability === 'active'
  return old !== undefined && isUpdated && isTaskHealthy(old) && !occupiesSlot(old) && isGood(versionOf(old))
}

/**
 * Judges a cluster that stays as it is, or that repeats a crash loop for ever.
 * @param lasting the tasks that do not change any more
 */
export function checkRest(cluster: Cluster, lasting: readonly Task[]): void {
  const { updateStatus, rollout } = serviceOf(cluster)
  if (updateStatus?.state === 'updating' || updateStatus?.state === 'rollback-started' || rollout?.state === 'running')
    throw new Violation('the update never ends')
  if (lasting.some(task => task.desiredState === 'ready' && occupiesNode(task) && hasDependencies(cluster)))
    throw new Violation('a prepared task waits for ever')
  const slots = [...groupBy(liveTasks(cluster), slotOf).values()]
  if (slots.some(tasks => tasks.filter(isTaskHealthy).length > 1)) throw new Violation('a slot keeps two running tasks')
  if (lasting.some(task => isTaskHealthy(task) && !isTaskServing(task)))
    throw new Violation('a task stays on standby for ever')
  if (lasting.some(task => occupiesNode(task) && !isActive(cluster, task.nodeId)))
    throw new Violation('a task stays on a node that is drained or lost')
  if (slots.length > wantedSlots(cluster) || slots.length + finishedSlots(cluster) < wantedSlots(cluster))
    throw new Violation('the number of slots is wrong')
  const isStranded = (task: Task): boolean => isGood(versionOf(task)) && stateOf(task) !== 'running'
  const isCrowdedOut = cluster.scenario.scarce !== 'nothing' && slots.some(tasks => tasks.length > 1)
  if (hasRoom(cluster) && hasDependencies(cluster) && !isCrowdedOut && lasting.some(isStranded))
    throw new Violation('a task of a good version never starts')
}

/** The slots without a desired task that the restart policy may leave so. */
function finishedSlots(cluster: Cluster): number {
  const slots = [...groupBy(cluster.view.tasksOfService(WEB), slotOf).values()]
  return slots.filter(tasks => !tasks.some(occupiesSlot) && tasks.some(task => mayStayDown(cluster, task))).length
}

function wantedSlots(cluster: Cluster): number {
  return cluster.scenario.mode === 'global' ? activeNodes(cluster) : replicasOf(serviceOf(cluster).spec)
}

/** A task on a lost node keeps its address, and a start-first task needs a spare one. */
function hasRoom(cluster: Cluster): boolean {
  const { scenario, view } = cluster
  if (scenario.scarce !== 'addresses')
    return activeNodes(cluster) >= (scenario.scarce === 'port' ? wantedSlots(cluster) : 1)
  const hasLoss = view.list('node').some(node => node.status?.state === 'down')
  return (
    activeNodes(cluster) > 0 && !hasLoss && scenario.order === 'stop-first' && wantedSlots(cluster) <= scenario.slots
  )
}

function activeNodes(cluster: Cluster): number {
  return cluster.view.list('node').filter(({ id }) => isActive(cluster, id)).length
}

function isActive({ view }: Cluster, nodeId: string): boolean {
  const node = view.get('node', nodeId)
  return node?.status?.state === 'ready' && node.spec?.availability === 'active'
}
