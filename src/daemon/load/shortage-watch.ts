import type { ContainerKill } from '../../../agent/engine/container/run/memory-kills.ts'
import type { LocalEngine } from '../../../agent/engine/local-engine.ts'
import type { MemoryKill, Shortages } from '../../api/generated/troubles.ts'
import type { ResourceStep, ResourceSteps, TaskResources } from '../../api/swarm/load/resource-step.ts'
import { KILLS_KEPT_MS, REPEATED_KILLS, SHORTAGES_MAX } from '../../api/swarm/trouble/host-troubles.ts'
import type { Clock } from '../../base/clock.ts'
import { SERVICE_ID_LABEL, TASK_ID_LABEL, usersOf } from './step-meter.ts'

/** A shortage lasts if `stepsMin` of the last `steps` show it. */
const THROTTLING = { steps: 6, stepsMin: 4 }
const SATURATION = { steps: 12, stepsMin: 10 }
const SATURATED_SHARE = 0.9
/** The share of a step for which a task must be held back, or wait, to count as short of CPU. */
const DELAYED_SHARE = 0.25

export interface ShortageWatchDeps {
  readonly engine: Pick<LocalEngine, 'usages' | 'memoryKills'>
  readonly resources: ResourceSteps
  readonly clock: Pick<Clock, 'nowMs'>
}

/** Remembers which tasks of this node were short of memory or CPU, for its report to the leader. */
export class ShortageWatch implements Disposable {
  readonly #deps: ShortageWatchDeps
  readonly #subscriptions: readonly Disposable[]
  /** Newest first, as are the steps. */
  #kills: readonly MemoryKill[] = []
  #throttled: readonly ReadonlySet<string>[] = []
  #saturated: readonly boolean[] = []
  #busiest = ''

  constructor(deps: ShortageWatchDeps) {
    this.#deps = deps
    this.#subscriptions = [
      deps.engine.memoryKills.subscribe(kill => this.#addKill(kill)),
      deps.resources.subscribe(step => this.#addStep(step)),
    ]
  }

  /** Undefined if nothing is short. */
  get report(): Shortages | undefined {
    const kills = this.#kills.filter(({ atMs }) => this.#deps.clock.nowMs() - atMs < KILLS_KEPT_MS)
    const throttledServiceIds = [...new Set(this.#throttled.flatMap(ids => [...ids]))]
      .filter(id => this.#throttled.filter(ids => ids.has(id)).length >= THROTTLING.stepsMin)
      .slice(0, SHORTAGES_MAX)
    const isSaturated = this.#saturated.filter(Boolean).length >= SATURATION.stepsMin
    if (kills.length === 0 && throttledServiceIds.length === 0 && !isSaturated) return undefined
    return { kills, throttledServiceIds, isSaturated, busiest: isSaturated ? this.#busiest : '' }
  }

  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]()
  }

  #addKill({ containerId, labels, ...facts }: ContainerKill): void {
    const serviceId = labels[SERVICE_ID_LABEL]
    if (!serviceId) return
    const others = facts.cause === 'host' ? this.#deps.engine.usages().filter(({ id }) => id !== containerId) : []
    const [largest] = usersOf(others).toSorted((a, b) => b.memoryBytes - a.memoryBytes)
    const kill: MemoryKill = {
      ...facts,
      serviceId,
      taskId: labels[TASK_ID_LABEL] ?? '',
      largestUser: largest?.name ?? '',
      largestUserBytes: largest?.memoryBytes ?? 0,
    }
    const dropped = this.#kills.filter(each => each.serviceId === serviceId)[REPEATED_KILLS - 1]
    this.#kills = [kill, ...this.#kills.filter(each => each !== dropped)].slice(0, SHORTAGES_MAX)
  }

  #addStep(step: ResourceStep): void {
    const throttled = step.tasks.filter(task => isThrottled(task, step.durationMs)).map(({ serviceId }) => serviceId)
    this.#throttled = [new Set(throttled), ...this.#throttled].slice(0, THROTTLING.steps)
    this.#saturated = [isSaturated(step), ...this.#saturated].slice(0, SATURATION.steps)
    const [busiest] = step.host.largestUsers.toSorted((a, b) => b.cpuUs - a.cpuUs)
    // Programs outside containers may be the largest users, so a container is named only if it has half of the time.
    this.#busiest = busiest !== undefined && 2 * busiest.cpuUs >= step.host.cpuUs ? busiest.name : ''
  }
}

function isThrottled({ periods, throttledPeriods, throttledUs }: TaskResources, durationMs: number): boolean {
  return 2 * throttledPeriods > periods && throttledUs >= DELAYED_SHARE * durationMs * 1000
}

/** Whether the CPUs are all busy, and that concerns containers: they use half of the time, or a task has to wait. */
function isSaturated({ host, tasks, durationMs }: ResourceStep): boolean {
  const durationUs = durationMs * 1000
  if (host.cpuUs < SATURATED_SHARE * host.cpuCount * durationUs) return false
  return (
    2 * host.largestUsers.reduce((sum, { cpuUs }) => sum + cpuUs, 0) >= host.cpuUs ||
    tasks.some(({ waitingUs = 0, throttledUs }) => waitingUs - throttledUs >= DELAYED_SHARE * durationUs)
  )
}
