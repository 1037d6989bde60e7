import type { ContainerUsage } from '../../../agent/engine/container/cgroup-usage.ts'
import type { ContainerKill } from '../../../agent/engine/container/run/memory-kills.ts'
import type { ResourceUser, TaskResources } from '../../api/swarm/load/resource-step.ts'
import { groupBy } from '../../base/group-by.ts'

export const TASK_ID_LABEL = 'com.docker.swarm.task.id'
export const SERVICE_ID_LABEL = 'com.docker.swarm.service.id'
const SERVICE_NAME_LABEL = 'com.docker.swarm.service.name'
const LARGEST_USERS = 3
const UNUSED = { cpuUs: 0, periods: 0, throttledPeriods: 0, throttledUs: 0, waitingUs: 0, refaults: 0, cacheBytes: 0 }

export interface Measured {
  readonly tasks: readonly TaskResources[]
  readonly largestUsers: readonly ResourceUser[]
}

/** Turns the containers' cumulative counters and their kills into what each task used since the last sample. */
export class StepMeter {
  #before = new Map<string, ContainerUsage>()
  #kills: ContainerKill[] = []

  addKill(kill: ContainerKill): void {
    if (TASK_ID_LABEL in kill.labels) this.#kills.push(kill)
  }

  /** Takes the counters from which the first step is measured. */
  begin(usages: readonly ContainerUsage[]): void {
    this.#before = new Map(usages.map(usage => [usage.id, usage]))
  }

  measure(usages: readonly ContainerUsage[], durationUs: number): Measured {
    const steps = usages.map(usage => ({ ...usage, used: usedSince(this.#before.get(usage.id), usage, durationUs) }))
    const tasks = new Map<string, TaskResources>()
    for (const { labels, used } of steps)
      if (TASK_ID_LABEL in labels) tasks.set(labels[TASK_ID_LABEL] ?? '', { ...withoutKills(labels), ...used })
    for (const kill of this.#kills) {
      const task = withKill(tasks.get(kill.labels[TASK_ID_LABEL] ?? ''), kill)
      tasks.set(task.taskId, task)
    }
    this.#kills = []
    this.begin(usages)
    const users = usersOf(steps.map(step => ({ ...step, cpuUs: step.used.cpuUs })))
    const largest = (by: 'cpuUs' | 'memoryBytes'): readonly ResourceUser[] =>
      users.toSorted((a, b) => b[by] - a[by]).slice(0, LARGEST_USERS)
    return { tasks: [...tasks.values()], largestUsers: [...new Set([...largest('cpuUs'), ...largest('memoryBytes')])] }
  }
}

/** Adds up the containers of each service. */
export function usersOf(usages: readonly ContainerUsage[]): readonly ResourceUser[] {
  return [...groupBy(usages, ({ labels, id }) => labels[SERVICE_ID_LABEL] || id).values()].map(group => ({
    name: group[0]?.labels[SERVICE_NAME_LABEL] || (group[0]?.name ?? ''),
    serviceId: group[0]?.labels[SERVICE_ID_LABEL] ?? '',
    cpuUs: group.reduce((sum, { cpuUs }) => sum + cpuUs, 0),
    memoryBytes: group.reduce((sum, { heldBytes }) => sum + heldBytes, 0),
  }))
}

function usedSince(last: ContainerUsage | undefined, now: ContainerUsage, durationUs: number) {
  // A new or restarted container has counted from zero since the last sample.
  const before = last !== undefined && last.cpuUs <= now.cpuUs ? last : { ...UNUSED, highWaterBytes: 0 }
  const since = (counter: keyof typeof UNUSED): number => Math.max(0, (now[counter] ?? 0) - (before[counter] ?? 0))
  const isWaitingKnown = now.waitingUs !== undefined && before.waitingUs !== undefined
  // A new high-water mark shows a peak between the samples, but includes the page cache.
  const spikeBytes =
    now.highWaterBytes > before.highWaterBytes ? now.highWaterBytes - Math.max(now.cacheBytes, before.cacheBytes) : 0
  return {
    cpuUs: since('cpuUs'),
    periods: since('periods'),
    throttledPeriods: since('throttledPeriods'),
    throttledUs: since('throttledUs'),
    waitingUs: isWaitingKnown ? Math.min(since('waitingUs'), Math.max(durationUs, since('cpuUs'))) : undefined,
    refaults: since('refaults'),
    cacheBytes: now.cacheBytes,
    memoryBytes: now.heldBytes,
    memoryPeakBytes: Math.max(now.heldBytes, spikeBytes),
  }
}

function withoutKills(labels: ContainerKill['labels']) {
  return { taskId: labels[TASK_ID_LABEL] ?? '', serviceId: labels[SERVICE_ID_LABEL] ?? '', limitKills: 0, hostKills: 0 }
}

/** @param known undefined if the task has ended */
function withKill(known: TaskResources | undefined, kill: ContainerKill): TaskResources {
  const { labels, cause, limitBytes, peakBytes } = kill
  const task = known ?? { ...withoutKills(labels), ...UNUSED, memoryBytes: 0, memoryPeakBytes: peakBytes }
  if (cause === 'limit') return { ...task, limitKills: task.limitKills + 1, memoryPeakBytes: limitBytes }
  return cause === 'host' ? { ...task, hostKills: task.hostKills + 1 } : task
}
