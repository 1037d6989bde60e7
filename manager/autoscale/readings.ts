import type { TaskUsage } from '../../src/api/generated/dispatcher.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { isTaskServing, occupiesSlot } from '../../src/api/swarm/task-state.ts'
import { usageBaseOf, type AutoscaleSettings } from './autoscale-labels.ts'
import { wantedByLoad, wantedByShares, type Reading } from './decide-replicas.ts'

/** Samples kept of one task: enough for a minute of heartbeats. */
const SAMPLES_MAX = 16
/** A task without a sample for this long counts as not measured. */
const STALE_MS = 30_000

/** Compares the usage of the service's tasks with the targets for CPU and memory. */
export function readUsages(
  { spec }: Service,
  tasks: readonly Task[],
  { usages, settings, replicas, nowMs, isEarly }: UsageSource,
): readonly Reading[] {
  const base = usageBaseOf(spec)
  const live = tasks.filter(occupiesSlot)
  const reading = (what: string, percent: number, shareOf: (taskId: string) => number | undefined): Reading => {
    const shares = live.map(task => (isTaskServing(task) ? shareOf(task.id) : undefined))
    const known = shares.filter(share => share !== undefined)
    const average = known.reduce((sum, share) => sum + share, 0) / known.length
    return {
      text:
        known.length > 0
          ? `${what} at ${percentText(average)}, ${percent}% wanted`
          : isEarly
            ? ''
            : `no task runs whose ${what} could be measured`,
      wanted: wantedByShares(
        shares.map(share => (share === undefined ? undefined : (share * 100) / percent)),
        replicas,
      ),
    }
  }
  const { cpuPercent, memoryPercent, periodMs } = settings
  return [
    ...(cpuPercent === undefined
      ? []
      : [reading('cpu', cpuPercent, id => fractionOf(usages.cores(id, periodMs, nowMs), base.cores))]),
    ...(memoryPercent === undefined
      ? []
      : [reading('memory', memoryPercent, id => fractionOf(usages.memoryBytes(id, nowMs), base.memoryBytes))]),
  ]
}

export interface UsageSource {
  readonly usages: TaskUsages
  readonly settings: AutoscaleSettings
  readonly replicas: number
  readonly nowMs: number
  /** Tasks may not have run, or been measured, for long enough, so missing data is not shown as a problem yet. */
  readonly isEarly: boolean
}

/** @param value result of the query, or the error message */
export function readQuery(value: number | string, perReplica: number, replicas: number): Reading {
  if (typeof value === 'string') return { text: value, wanted: undefined }
  const text = `the query gives ${Number(value.toPrecision(4))}, ${perReplica} per replica wanted`
  return { text, wanted: wantedByLoad(Math.max(0, value) / perReplica, replicas) }
}

function fractionOf(value: number | undefined, base: number | undefined): number | undefined {
  return value === undefined || base === undefined ? undefined : value / base
}

function percentText(share: number): string {
  return `${Math.round(share * 100)}%`
}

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
