import type { Task } from '../../src/api/generated/objects.ts'
import { restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { MINUTE_MS, SECOND_MS } from './finding.ts'

/** Longest task lifetime that still continues a series of crashes. */
const LIFETIME_MAX_MS = 5 * MINUTE_MS
const CRASHES_MIN = 3
/** Minimum duration of a crash loop. Tasks often crash a few times while their database starts. */
const SERIES_MIN_MS = 30 * SECOND_MS
/** Minimum uptime that ends a crash loop. The task must also have lived twice as long as its predecessor. */
const RECOVERY_UPTIME_MIN_MS = MINUTE_MS
/** An exit with status 0 counts as a crash, not a periodic job, if run time and restart delay are within this limit. */
const QUICK_EXIT_MS = 10 * SECOND_MS

/** The consecutive crashes of one replica slot. */
export interface CrashSeries {
  readonly count: number
  readonly firstMs: number
  readonly last: Task
  /** How long the last task lived. */
  readonly lifetimeMs: number
}

export function endedMs(task: Task): number {
  return task.status?.appliedAtMs ?? 0
}

/** When the task was due to start: its creation, or the end of its restart delay. */
export function startedMs({ meta, restart }: Task): number {
  return Math.max(meta?.createdAtMs ?? 0, restart?.notBeforeMs ?? 0)
}

export function lastEnded(tasks: readonly Task[]): Task | undefined {
  return tasks.reduce<Task | undefined>((a, b) => (a !== undefined && endedMs(a) >= endedMs(b) ? a : b), undefined)
}

export function hasFailed(task: Task): boolean {
  const state = stateOf(task)
  return state === 'failed' || state === 'rejected'
}

export function isCrash(task: Task): boolean {
  if (task.serviceId === '' || task.desiredState === 'remove') return false
  if (stateOf(task) !== 'complete') return hasFailed(task)
  const { condition, delayMs } = restartPolicyOf(task.spec?.restart)
  const isRestarted = condition === 'any' && task.jobIteration === undefined
  return isRestarted && delayMs <= QUICK_EXIT_MS && endedMs(task) - startedMs(task) <= QUICK_EXIT_MS
}

/**
 * The recent crashes of each replica slot. The store keeps too few terminated tasks to detect a crash loop, and none
 * with a task history limit of 0.
 */
export class CrashHistory {
  readonly #services = new Map<string, Map<string, CrashSeries>>()

  get isEmpty(): boolean {
    return this.#services.size === 0
  }

  /** Records a crashed task. Call in chronological order; duplicates are ignored. */
  record(task: Task): void {
    const slots = this.#services.get(task.serviceId) ?? new Map<string, CrashSeries>()
    this.#services.set(task.serviceId, slots)
    const [slot, atMs] = [taskSlotText(task), endedMs(task)]
    const before = slots.get(slot)
    if (before !== undefined && atMs <= endedMs(before.last)) return
    const lifetimeMs = before === undefined ? Infinity : Math.max(0, atMs - restartAtMs(before))
    // Crashes of tasks created by an update do not count: repeated failed updates are not a crash loop.
    const added = task.restart?.byUpdate === true ? 0 : 1
    slots.set(
      slot,
      before !== undefined && lifetimeMs <= LIFETIME_MAX_MS && !hasRecovered(before, atMs)
        ? { count: before.count + added, firstMs: before.firstMs, last: task, lifetimeMs }
        : { count: 1, firstMs: atMs, last: task, lifetimeMs: 0 },
    )
  }

  of(serviceId: string): ReadonlyMap<string, CrashSeries> | undefined {
    return this.#services.get(serviceId)
  }

  /** Drops the crash series that are too old for another crash to extend them. */
  prune(nowMs: number, serviceIds: Iterable<string> = this.#services.keys()): void {
    for (const serviceId of serviceIds) {
      const slots = this.#services.get(serviceId)
      if (slots === undefined) continue
      for (const [slot, crashes] of slots) if (nowMs > restartAtMs(crashes) + 2 * LIFETIME_MAX_MS) slots.delete(slot)
      if (slots.size === 0) this.#services.delete(serviceId)
    }
  }
}

export function isLooping(crashes: CrashSeries, nowMs: number): boolean {
  const { count, firstMs, last } = crashes
  if (count < CRASHES_MIN || endedMs(last) - firstMs < SERIES_MIN_MS) return false
  return nowMs < recoveredAtMs(crashes)
}

/** Whether the series was a crash loop, and that has ended. One more crash must not revive it. */
function hasRecovered(crashes: CrashSeries, nowMs: number): boolean {
  return crashes.count >= CRASHES_MIN && nowMs >= recoveredAtMs(crashes)
}

function recoveredAtMs(crashes: CrashSeries): number {
  return restartAtMs(crashes) + Math.max(RECOVERY_UPTIME_MIN_MS, 2 * crashes.lifetimeMs)
}

/** Whether the slot's current task has clearly outlived its predecessor, although the crash loop is not over yet. */
export function isRecovering(crashes: CrashSeries, nowMs: number): boolean {
  return nowMs > restartAtMs(crashes) + QUICK_EXIT_MS + 2 * crashes.lifetimeMs
}

function restartAtMs({ last }: CrashSeries): number {
  return endedMs(last) + restartPolicyOf(last.spec?.restart).delayMs
}
