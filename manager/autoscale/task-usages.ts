import type { TaskUsage } from '../../src/api/generated/dispatcher.ts'

/** Samples kept of one task: enough for a minute of heartbeats. */
const SAMPLES_MAX = 16
/** A task without a sample for this long counts as not measured. */
const STALE_MS = 30_000

interface Sample extends TaskUsage {
  readonly heardAtMs: number
}

/** Usage samples of tasks, newest last. Kept for one leadership: the next leader gets new ones within seconds. */
export class TaskUsages {
  readonly #samples = new Map<string, readonly Sample[]>()

  record(usages: readonly TaskUsage[], nowMs: number): void {
    for (const usage of usages) {
      const samples = this.#samples.get(usage.taskId) ?? []
      this.#samples.set(usage.taskId, [...samples.slice(1 - SAMPLES_MAX), { ...usage, heardAtMs: nowMs }])
    }
  }

  /** Average number of cores used over `periodMs`, or over the known time if that is shorter. */
  cores(taskId: string, periodMs: number, nowMs: number): number | undefined {
    const samples = this.#fresh(taskId, nowMs)
    const last = samples.at(-1)
    if (last === undefined) return undefined
    const first = samples.findLast(({ atMs }) => last.atMs - atMs >= periodMs) ?? samples[0]
    if (first === undefined || first.atMs >= last.atMs || first.cpuUs > last.cpuUs) return undefined
    return (last.cpuUs - first.cpuUs) / 1_000 / (last.atMs - first.atMs)
  }

  memoryBytes(taskId: string, nowMs: number): number | undefined {
    return this.#fresh(taskId, nowMs).at(-1)?.memoryBytes
  }

  /** Drops tasks without recent samples. */
  prune(nowMs: number): void {
    for (const taskId of this.#samples.keys()) if (this.#fresh(taskId, nowMs).length === 0) this.#samples.delete(taskId)
  }

  #fresh(taskId: string, nowMs: number): readonly Sample[] {
    const samples = this.#samples.get(taskId) ?? []
    return nowMs - (samples.at(-1)?.heardAtMs ?? -Infinity) > STALE_MS ? [] : samples
  }
}
