import type { Service, Task } from '../../src/api/generated/objects.ts'
import { isTaskServing, occupiesSlot } from '../../src/api/swarm/task-state.ts'
import { baseOf, type AutoscaleSettings } from './autoscale-labels.ts'
import { wantedByLoad, wantedByShares, type Reading } from './decide-replicas.ts'
import type { TaskUsages } from './task-usages.ts'

/** Compares the usage of the service's tasks with the targets for CPU and memory. */
export function readUsages(
  { spec }: Service,
  tasks: readonly Task[],
  { usages, settings, replicas, nowMs, isEarly }: UsageSource,
): readonly Reading[] {
  const base = baseOf(spec)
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
      : [reading('cpu', cpuPercent, id => scaled(usages.cores(id, periodMs, nowMs), base.cores))]),
    ...(memoryPercent === undefined
      ? []
      : [reading('memory', memoryPercent, id => scaled(usages.memoryBytes(id, nowMs), base.memoryBytes))]),
  ]
}

export interface UsageSource {
  readonly usages: TaskUsages
  readonly settings: AutoscaleSettings
  readonly replicas: number
  readonly nowMs: number
  /** Tasks may not have run, or been measured, for long enough: missing data is not reported yet. */
  readonly isEarly: boolean
}

/** @param value result of the query, or the error message */
export function readQuery(value: number | string, perReplica: number, replicas: number): Reading {
  if (typeof value === 'string') return { text: value, wanted: undefined }
  const text = `the query gives ${Number(value.toPrecision(4))}, ${perReplica} per replica wanted`
  return { text, wanted: wantedByLoad(Math.max(0, value) / perReplica, replicas) }
}

function scaled(value: number | undefined, base: number | undefined): number | undefined {
  return value === undefined || base === undefined ? undefined : value / base
}

function percentText(share: number): string {
  return `${Math.round(share * 100)}%`
}
