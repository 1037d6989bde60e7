import type { CgroupUsage, ContainerUsage } from '../../../agent/engine/container/cgroup-usage.ts'
import type { ContainerKill } from '../../../agent/engine/container/run/memory-kills.ts'
import type { LoadRange } from '../../api/dashboard/load-ranges.ts'
import type { NodeLoad, TaskLoad } from '../../api/generated/load.ts'
import type { HostResources, ResourceStep, ResourceSteps, TaskResources } from '../../api/swarm/load/resource-step.ts'
import {
  LOAD_INTERVAL_MS,
  LOAD_SAMPLES,
  type LoadSeries,
  type NodeLoadAnswer,
} from '../../api/swarm/load/select-load.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { KeptLoad } from './kept-load.ts'
import { StepMeter, TASK_ID_LABEL } from './step-meter.ts'

/** CPU use is a difference, so the first sample comes this long after the first reading. */
const FIRST_SAMPLE_MS = 1_000
/** Ended tasks whose samples are kept, of 3 kB each; the oldest go first. */
const ENDED_TASKS_MAX = 500

export interface LoadSamplerDeps {
  readonly host: () => CgroupUsage
  readonly capacity: Pick<HostResources, 'cpuCount' | 'memoryTotalBytes'>
  readonly containers: () => readonly ContainerUsage[]
  /** The used fraction of the disk, from 0 to 1. */
  readonly disk: () => Promise<number>
  readonly kept: Pick<KeptLoad, 'add' | 'history'>
  readonly clock: Clock
  readonly logger: Logger
}

interface SampledTask {
  readonly serviceId: string
  readonly ring: SampleRing
}

/** Samples this host and its tasks every 10 s. It keeps an hour in memory; KeptLoad stores longer history on disk. */
export class LoadSampler implements ResourceSteps {
  readonly #deps: LoadSamplerDeps
  readonly #host = new SampleRing(3)
  readonly #tasks = new Map<string, SampledTask>()
  readonly #meter = new StepMeter()
  readonly #listeners = new Set<(step: ResourceStep) => void>()
  #before: { readonly atMs: number; readonly cpuUs: number } | undefined
  #disk = 0
  #isReadingDisk = false
  #latest: NodeLoad | undefined

  constructor(deps: LoadSamplerDeps) {
    this.#deps = deps
  }

  /** Undefined in the daemon's first second. */
  get latest(): NodeLoad | undefined {
    return this.#latest
  }

  subscribe(listener: (step: ResourceStep) => void): Disposable {
    this.#listeners.add(listener)
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) }
  }

  /** Counts a kill in the current step. */
  addKill(kill: ContainerKill): void {
    this.#meter.addKill(kill)
  }

  /** Samples until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps
    const firstMs = clock.monotonicMs() + FIRST_SAMPLE_MS
    for (let number = -1; ;) {
      try {
        this.#sample(number)
      } catch (err) {
        logger.debug('the load could not be sampled', { err })
      }
      await clock.sleep(Math.max(0, firstMs + (number + 1) * LOAD_INTERVAL_MS - clock.monotonicMs()), signal)
      // If the daemon was suspended, skip the missed samples, which leaves a gap in the history.
      number = Math.max(number + 1, Math.round((clock.monotonicMs() - firstMs) / LOAD_INTERVAL_MS))
    }
  }

  /**
   * The newest sample, and for each key (`cluster`, `node:ID`, `service:ID`, `task:ID`) its usage on this host in the
   * last hour. Any `node:` key means this host.
   */
  lastHour(keys: readonly string[]): NodeLoadAnswer {
    const history = keys.flatMap((key): readonly (readonly [string, LoadSeries])[] => {
      const rings = this.#ringsOf(key)
      return rings.length === 0 ? [] : [[key, seriesOf(rings, this.#latest?.number ?? -1, key.startsWith('node:'))]]
    })
    return { latest: this.#latest, history: Object.fromEntries(history) }
  }

  /** Like lastHour(), but for any range. */
  async history(keys: readonly string[], range: LoadRange): Promise<NodeLoadAnswer> {
    if (range === '1h') return this.lastHour(keys)
    return { latest: this.#latest, history: await this.#deps.kept.history(keys, range), range }
  }

  #ringsOf(key: string): readonly SampleRing[] {
    if (key === 'cluster' || key.startsWith('node:')) return [this.#host]
    return [...this.#tasks]
      .filter(([id, { serviceId }]) => key === `task:${id}` || key === `service:${serviceId}`)
      .map(([, { ring }]) => ring)
  }

  #sample(number: number): void {
    this.#readDisk()
    const { clock, capacity, kept } = this.#deps
    const atMs = clock.monotonicMs()
    const { cpuUs: totalUs, memoryBytes } = this.#deps.host()
    const usages = this.#deps.containers()
    const before = this.#before
    this.#before = { atMs, cpuUs: totalUs }
    if (before === undefined) return this.#meter.begin(usages)
    const durationMs = Math.max(1, atMs - before.atMs)
    const { tasks, largestUsers } = this.#meter.measure(usages, durationMs * 1000)
    const cpuUs = Math.max(0, totalUs - before.cpuUs)
    const cpus = cpuUs / (durationMs * 1000)
    this.#host.put(number, [cpus, memoryBytes, this.#disk])
    const running = new Map(usages.map(usage => [usage.labels[TASK_ID_LABEL], usage]))
    const loads = tasks.flatMap(task => {
      const usage = running.get(task.taskId)
      return usage === undefined ? [] : this.#putTask(task, usage.memoryBytes, number, durationMs)
    })
    const diskPermille = Math.round(this.#disk * 1000)
    this.#latest = { number, microCpus: Math.round(cpus * 1e6), memoryBytes, diskPermille, tasks: loads }
    kept.add(this.#latest)
    this.#forgetEnded(number, loads.length)
    const step = { atMs: clock.nowMs(), durationMs, host: { ...capacity, cpuUs, memoryBytes, largestUsers }, tasks }
    for (const listener of this.#listeners) listener(step)
  }

  #putTask({ taskId, serviceId, cpuUs }: TaskResources, memoryBytes: number, number: number, ms: number): TaskLoad {
    const task = this.#tasks.get(taskId) ?? { serviceId, ring: new SampleRing(2) }
    this.#tasks.set(taskId, task)
    const cpus = cpuUs / (ms * 1000)
    task.ring.put(number, [cpus, memoryBytes])
    return { taskId, serviceId, microCpus: Math.round(cpus * 1e6), memoryBytes }
  }

  #forgetEnded(number: number, running: number): void {
    if (this.#tasks.size === running) return
    const ended = [...this.#tasks].filter(([, { ring }]) => ring.newest < number)
    for (const [at, [id, { ring }]] of ended.sort(([, a], [, b]) => b.ring.newest - a.ring.newest).entries())
      if (at >= ENDED_TASKS_MAX || ring.newest <= number - LOAD_SAMPLES) this.#tasks.delete(id)
  }

  /** Reads the disk usage in the background for the next sample, so that a hung file system delays nothing. */
  #readDisk(): void {
    if (this.#isReadingDisk) return
    this.#isReadingDisk = true
    void this.#deps
      .disk()
      .then(
        share => (this.#disk = share),
        () => undefined,
      )
      .finally(() => (this.#isReadingDisk = false))
  }
}

/** The last hour of one task or host: four bytes for each value. Samples are addressed by their running number. */
class SampleRing {
  readonly #width: number
  readonly #values: Float32Array
  #newest = -Infinity

  /** @param width 2: CPUs and memory; 3: also the disk */
  constructor(width: 2 | 3) {
    this.#width = width
    this.#values = new Float32Array(width * LOAD_SAMPLES)
  }

  /** Number of the newest sample. */
  get newest(): number {
    return this.#newest
  }

  put(number: number, values: readonly number[]): void {
    const skipped = Math.min(number - this.#newest - 1, LOAD_SAMPLES)
    for (let back = 1; back <= skipped; back++) this.#values[this.#offset(number - back)] = NaN
    this.#values.set(values, this.#offset(number))
    this.#newest = number
  }

  /** A value of a sample; undefined if that was not taken or is overwritten. */
  get(number: number, column: number): number | undefined {
    if (number > this.#newest || number <= this.#newest - LOAD_SAMPLES) return undefined
    const offset = this.#offset(number)
    return Number.isNaN(this.#values[offset]) ? undefined : this.#values[offset + column]
  }

  #offset(number: number): number {
    return ((number + LOAD_SAMPLES) % LOAD_SAMPLES) * this.#width
  }
}

/** The sum of rings over the hour that ends with the sample `newest`. */
function seriesOf(rings: readonly SampleRing[], newest: number, hasDisk: boolean): LoadSeries {
  const column = (at: number, precision: number): readonly (number | null)[] =>
    Array.from({ length: Math.min(LOAD_SAMPLES, newest + 1) }, (_, age) => {
      let sum: number | null = null
      for (const ring of rings) {
        const value = ring.get(newest - age, at)
        if (value !== undefined) sum = (sum ?? 0) + value
      }
      return sum === null ? null : Math.round(sum * precision) / precision
    })
  return { cpus: column(0, 1e4), memoryBytes: column(1, 1), ...(hasDisk && { disk: column(2, 1e3) }) }
}
