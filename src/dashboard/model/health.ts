import type { NodeRow, ServiceRow } from '../../api/dashboard/live.ts'
import type { TroubleJson } from '../../api/engine/trouble-json.ts'
import { killCauseIn, killReasonIn } from '../../api/swarm/trouble/memory-kill.ts'
import type { Task } from './cluster-state.ts'
import type { Slot } from './overview.ts'
import { duration, firstSentence, sentence, size, tagOf } from './format.ts'

/** How long a task may be pending, or starting, before it counts as stuck, even if the managers report no trouble. */
const PENDING_GRACE_MS = 30_000
const START_GRACE_MS = 300_000
/** Troubles that say nothing about how well a service runs. */
const ADVISORY_KINDS = ['image-available', 'image-update-stuck']
/** Only with one of these troubles does a service "keep crashing", so that the page agrees with `shoal status`. */
const CRASHING_KINDS = ['crash-loop', 'memory-kills']
const UPDATE_TEXTS: Readonly<Record<string, string>> = {
  updating: 'updating',
  paused: 'update paused',
  rollback_started: 'rolling back',
  rollback_paused: 'rollback paused',
}

/** The levels of a service's health, worst first, each with its colour. */
export const HEALTH_TONES = {
  down: 'failure',
  failing: 'failure',
  degraded: 'warning',
  unknown: '',
  starting: 'change',
  updating: 'change',
  healthy: 'good',
  completed: '',
  stopped: '',
  idle: '',
} as const

export type HealthLevel = keyof typeof HEALTH_TONES

export interface Health {
  readonly level: HealthLevel
  /** A few words on why the service is down, failing or degraded; empty at the other levels. */
  readonly reason: string
  /** The replica that the reason is about. */
  readonly slot?: Slot | undefined
  /** The node whose loss is the reason. */
  readonly lostNodeId?: string | undefined
}

export interface ServiceFacts {
  readonly service: ServiceRow
  readonly slots: readonly Slot[]
  readonly wanted: number
  /** Replicas that serve requests. */
  readonly running: number
  /** Replicas that have finished their work. */
  readonly completed: number
  /** The open troubles whose subject is this service. */
  readonly troubles: readonly TroubleJson[]
}

export interface HealthContext {
  readonly nodes: ReadonlyMap<string, NodeRow>
  readonly nowMs: number
  /** The page's data may be out of date: there is no leader, or no connection. */
  readonly isStale: boolean
  /** The data comes from a worker, which does not know the replicas on other nodes. */
  readonly isPartial: boolean
}

/** Decides a service's health for all views. Only `healthy` is green. Stale data can show a fault, but not health. */
export function serviceHealth(facts: ServiceFacts, context: HealthContext): Health {
  const { service, slots, wanted, running } = facts
  const troubles = facts.troubles.filter(({ IsEvent, Kind }) => !IsEvent && !ADVISORY_KINDS.includes(Kind))
  const faulty = slots.find(({ phase }) => phase === 'failed') ?? slots.find(slot => isStuck(slot, context))
  const isFaulty = faulty !== undefined || troubles.length > 0
  const withFault = (level: HealthLevel): Health => {
    const slot = faulty ?? slots.find(({ isServing }) => !isServing)
    const lost = slot && lostNodeOf(slot, context.nodes)
    if (lost !== undefined) return { level, reason: `its node ${lost.name} is down`, slot, lostNodeId: lost.id }
    const isCrashing = troubles.some(({ Kind }) => CRASHING_KINDS.includes(Kind))
    const reason = slot
      ? slotReason(slot, isCrashing, context.nowMs)
      : firstSentence(troubles[0]?.Cause ?? 'it has no task')
    return { level, reason: reason + updateNote(service), slot }
  }
  const withoutFault = (level: HealthLevel): Health => ({ level: context.isStale ? 'unknown' : level, reason: '' })
  // `hasRuns` marks a job or a scheduled service, whose tasks are expected to exit.
  if (service.hasRuns)
    return isFaulty ? withFault('failing') : withoutFault(running > 0 ? 'healthy' : restingLevel(facts))
  if (wanted === 0) return withoutFault(restingLevel(facts))
  const isFirstStart = service.update === undefined && slots.every(({ attempts }) => attempts.length === 1)
  if (running === 0 && (isFaulty || !isFirstStart)) return withFault(context.isPartial ? 'failing' : 'down')
  if (isFaulty) return withFault(troubles.some(({ Severity }) => Severity === 'critical') ? 'failing' : 'degraded')
  return withoutFault(isUpdating(service) ? 'updating' : running < wanted ? 'starting' : 'healthy')
}

/** Why a service without a fault runs no task, in the words of `shoal service ls`. */
function restingLevel({ service, wanted, completed }: ServiceFacts): HealthLevel {
  if (service.isStopped) return 'stopped'
  const waitsForSchedule = service.hasRuns && !service.mode.endsWith('-job')
  return wanted === 0 && completed > 0 && service.replicas !== 0 && !waitsForSchedule ? 'completed' : 'idle'
}

/** Whether the service is meant to have no tasks now, so that "0 of 0" would only confuse. */
export function isAtRest({ level }: Health): boolean {
  return level === 'completed' || level === 'stopped'
}

export function isUpdating({ update }: ServiceRow): boolean {
  return update !== undefined && !update.state.endsWith('completed')
}

export function updateText({ update }: ServiceRow): string {
  return UPDATE_TEXTS[update?.state ?? ''] ?? ''
}

/** Whether a replica that does not serve has lost its node, or has had enough time to start. */
function isStuck(slot: Slot, { nodes, nowMs }: HealthContext): boolean {
  const { isServing, service, task } = slot
  if (isServing || service.hasRuns) return false
  const graceMs = task.phase === 'pending' ? PENDING_GRACE_MS : START_GRACE_MS
  return lostNodeOf(slot, nodes) !== undefined || nowMs - task.createdMs > graceMs
}

/** The node that is down and has the slot's task, or had the task that a pending one is to replace. */
function lostNodeOf({ task, attempts }: Slot, nodes: HealthContext['nodes']): NodeRow | undefined {
  const node = nodes.get((task.phase === 'pending' ? attempts[1] : task)?.nodeId ?? '')
  return node?.state === 'down' ? node : undefined
}

function slotReason({ task, failures, service }: Slot, isCrashing: boolean, nowMs: number): string {
  if (task.phase === 'pending' && task.error !== '') return task.error
  if (task.hasEnded) return `${shortFailure(task, service)}, and was not restarted`
  const [failure] = failures
  const restarted = failures.length > 1 ? `restarted ${failures.length} times` : 'restarted'
  if (failure !== undefined) return `${isCrashing ? 'keeps crashing' : restarted}: ${shortFailure(failure, service)}`
  if (task.error !== '') return task.error
  if (task.phase === 'running') return 'its task is out of rotation'
  return `its task is still ${task.phase} after ${duration(nowMs - task.createdMs)}`
}

function updateNote(service: ServiceRow): string {
  const { update, image, previousImage } = service
  if (update === undefined || update.state.endsWith('completed')) return ''
  if (image === previousImage) return ` (${updateText(service)})`
  const what = update.state.startsWith('rollback') ? 'rollback' : 'update'
  return ` (${what} to ${tagOf(image)}${update.state.endsWith('paused') ? ' paused' : ''})`
}

/** Why a task ended, as a sentence. */
export function failureReason(task: Task, service: ServiceRow): string {
  return task.isOutOfMemory ? `Killed for memory: ${killReasonIn(task.error)}.` : sentence(shortFailure(task, service))
}

/** Whether a task was killed at its own memory limit, so that a higher one helps. */
export function isOverLimit(task: Task | undefined): boolean {
  return task?.isOutOfMemory === true && killCauseIn(task.error) === 'limit'
}

/** Why a task ended, in a few words. */
export function shortFailure({ isOutOfMemory, isCurrent, error, state }: Task, { limit }: ServiceRow): string {
  if (state === 'complete') return 'exited with status 0'
  if (error.endsWith('unhealthy container')) return 'failed its health check'
  if (isOutOfMemory && killCauseIn(error) === 'host') return killReasonIn(error)
  if (isOutOfMemory)
    return `out of memory${isCurrent && killCauseIn(error) === 'limit' ? ` (limit ${size(limit.memoryBytes)})` : ''}`
  return (error || state).replace(/^task: non-zero exit \((\d+)\)/, 'exited with status $1').replace('dockerexec: ', '')
}
