import type { Service, Task } from '../../src/api/generated/objects.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { isCrashLoop, LIFETIME_MAX_MS, withCrash, type CrashSeries } from '../../src/api/swarm/trouble/crash-loop.ts'
import { crashOf, isCrash } from '../store/verdict.ts'
import { SECOND_MS } from './finding.ts'
import { OFFSET_MAX_MS } from '../../src/api/swarm/trouble/clock-trouble.ts'

/** A crash loop is reported once it has lasted this long, since a service may await another that it does not name. */
const REPORT_DELAY_MS = 30 * SECOND_MS
/** An exit with status 0 after a longer run, or before a longer restart delay, is how a periodic job works. */
const QUICK_EXIT_MS = 10 * SECOND_MS

/** The consecutive crashes of one replica slot. */
export interface SlotCrashes extends CrashSeries {
  readonly last: Task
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

/** Whether the task's end is a crash, and worth a trouble. */
export function isReportedCrash(service: Service, task: Task): boolean {
  const { atMs, restartAtMs } = crashOf(task)
  const isPeriodic =
    stateOf(task) === 'complete' && Math.max(restartAtMs - atMs, atMs - startedMs(task)) > QUICK_EXIT_MS
  return isCrash(service, task) && !isPeriodic
}

/**
 * The recent crashes of each replica slot. The store keeps too few terminated tasks to detect a crash loop, and none
 * with a task history limit of 0.
 */
export class CrashHistory {
  readonly #services = new Map<string, Map<string, SlotCrashes>>()

  get isEmpty(): boolean {
    return this.#services.size === 0
  }

  /** Records a crashed task. Call in chronological order; duplicates are ignored. */
  record(task: Task): void {
    const slots = this.#services.get(task.serviceId) ?? new Map<string, SlotCrashes>()
    this.#services.set(task.serviceId, slots)
    const before = slots.get(taskSlotText(task))
    // The orchestrator excuses a crash only after it has been recorded.
    const isNews =
      before === undefined ||
      endedMs(task) > endedMs(before.last) ||
      (task.id === before.last.id && task.isExcused === true)
    if (isNews) slots.set(taskSlotText(task), { ...withCrash(before, crashOf(task)), last: task })
  }

  of(serviceId: string): ReadonlyMap<string, SlotCrashes> | undefined {
    return this.#services.get(serviceId)
  }

  /** Drops the crash series that are too old for another crash to extend them, or from a clock that was ahead. */
  prune(nowMs: number, serviceIds: Iterable<string> = this.#services.keys()): void {
    for (const serviceId of serviceIds) {
      const slots = this.#services.get(serviceId)
      if (slots === undefined) continue
      for (const [slot, crashes] of slots)
        if (nowMs > crashes.restartAtMs + 2 * LIFETIME_MAX_MS || nowMs < endedMs(crashes.last) - OFFSET_MAX_MS)
          slots.delete(slot)
      if (slots.size === 0) this.#services.delete(serviceId)
    }
  }
}

export function isLastingLoop(crashes: SlotCrashes, nowMs: number): boolean {
  return isCrashLoop(crashes, nowMs) && endedMs(crashes.last) - crashes.firstMs >= REPORT_DELAY_MS
}
