import { join } from 'node:path'
import { LOAD_RANGES, type KeptRange } from '../../api/dashboard/load-ranges.ts'
import type { NodeLoad } from '../../api/generated/load.ts'
import type { LoadSeries } from '../../api/swarm/load/select-load.ts'
import type { Clock } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { Mutex } from '../../base/async/mutex.ts'
import { LoadSums, serviceKey, type Usage } from './load-sums.ts'
import { RingFile } from './ring-file.ts'

/** Samples are added up in memory for this long, and then written. */
const WRITE_MS = LOAD_RANGES['24h'].stepMs

export interface KeptLoadDeps {
  readonly folder: string
  readonly clock: Pick<Clock, 'nowMs'>
  readonly logger: Logger
}

interface Mean extends Usage {
  readonly disk?: number
}

/** The load of this host and of its services for 14 days, in two ring files (docs/architecture/monitoring.md). */
export class KeptLoad implements AsyncDisposable {
  readonly #deps: KeptLoadDeps
  readonly #day: RingFile
  readonly #fortnight: RingFile
  /** Serializes reads and writes, so that a reader sees each sample once: in a file or in memory. */
  readonly #mutex = new Mutex()
  #pending: LoadSums | undefined
  /** Caches serviceKey() for the services in `#pending`, by service id. */
  readonly #keys = new Map<string, bigint>()
  #isWriting = false
  #isFailing = false

  constructor(deps: KeptLoadDeps) {
    this.#deps = deps
    this.#day = new RingFile(join(deps.folder, 'day.ring'), LOAD_RANGES['24h'])
    this.#fortnight = new RingFile(join(deps.folder, 'fortnight.ring'), LOAD_RANGES['14d'])
  }

  /** Never waits for the disk. */
  add({ microCpus, memoryBytes, diskPermille, tasks }: NodeLoad): void {
    const step = Math.floor(this.#deps.clock.nowMs() / WRITE_MS)
    if (this.#pending?.step !== step) {
      // While the previous write still hangs, the finished interval's sums are dropped, so that writes do not pile up.
      if (!this.#isWriting) void this.#write()
      this.#pending = new LoadSums(step)
      this.#keys.clear()
    }
    const sums = this.#pending
    sums.samples++
    sums.host.cpus += microCpus / 1e6
    sums.host.memoryBytes += memoryBytes
    sums.host.disk += diskPermille / 1000
    for (const task of tasks) {
      const key = this.#keys.get(task.serviceId) ?? serviceKey(task.serviceId)
      this.#keys.set(task.serviceId, key)
      sums.addService(key, { cpus: task.microCpus / 1e6, memoryBytes: task.memoryBytes })
    }
  }

  /**
   * This host's usage history for each key (`cluster`, `node:ID`, `service:ID`) that it has samples of. Any `node:` key
   * means this host.
   */
  async history(keys: readonly string[], range: KeptRange): Promise<Readonly<Record<string, LoadSeries>>> {
    const readers = keys.map(key => ({ key, meanOf: meanReader(key), means: [] as (Mean | undefined)[] }))
    const file = range === '24h' ? this.#day : this.#fortnight
    const [pending, newest] = [this.#pending, Math.floor(this.#deps.clock.nowMs() / file.stepMs)]
    await this.#mutex.run(async () => {
      let step = newest
      for await (const stored of file.backwards(newest, LOAD_RANGES[range].steps)) {
        const isPending = pending !== undefined && stepIn(file, pending) === step
        const sums = isPending ? (stored ?? new LoadSums(step)).add(pending) : stored
        for (const { meanOf, means } of readers) means.push(sums && meanOf(sums))
        step--
      }
    })
    // Repeat the last value until this host samples the new step, or sums across nodes would end in a dip.
    if (pending !== undefined && stepIn(file, pending) === newest - 1)
      for (const { means } of readers) means[0] ??= means[1]
    const found = readers.filter(({ means }) => means.some(mean => mean !== undefined))
    return Object.fromEntries(found.map(({ key, means }) => [key, seriesOf(means, key.startsWith('node:'))]))
  }

  /** Writes the pending sums. After a restart, the daemon adds to the same time steps instead of overwriting them. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#write()
  }

  /** Writes the pending sums to both files. Never rejects: a failed write only leaves a gap in that file. */
  async #write(): Promise<void> {
    const sums = this.#pending
    this.#pending = undefined
    if (sums === undefined) return
    this.#isWriting = true
    const results = await this.#mutex.run(async () =>
      Promise.allSettled([this.#day, this.#fortnight].map(async file => file.add(stepIn(file, sums), sums))),
    )
    this.#isWriting = false
    const failure = results.find(result => result.status === 'rejected')
    if (failure !== undefined && !this.#isFailing)
      this.#deps.logger.warn('the history of the load gets a gap', { reason: messageOf(failure.reason) })
    this.#isFailing = failure !== undefined
  }
}

/** Converts the number of a WRITE_MS interval to the number of the file's time step that contains it. */
function stepIn({ stepMs }: RingFile, { step }: LoadSums): number {
  return Math.floor((step * WRITE_MS) / stepMs)
}

/** A service counts as zero while it has no task here, so that the means of nodes can be added. */
function meanReader(key: string): (sums: LoadSums) => Mean | undefined {
  if (key === 'cluster' || key.startsWith('node:'))
    return ({ host, samples }) => ({ ...meanOf(host, samples), disk: host.disk / samples })
  if (!key.startsWith('service:')) return () => undefined
  const wanted = serviceKey(key.slice('service:'.length))
  return ({ services, samples }) => {
    const usage = services.get(wanted)
    return usage && meanOf(usage, samples)
  }
}

function meanOf({ cpus, memoryBytes }: Usage, samples: number): Usage {
  return { cpus: cpus / samples, memoryBytes: memoryBytes / samples }
}

function seriesOf(means: readonly (Mean | undefined)[], hasDisk: boolean): LoadSeries {
  const column = (name: keyof Mean, precision: number): readonly (number | null)[] =>
    means.map(mean => (mean === undefined ? null : Math.round((mean[name] ?? 0) * precision) / precision))
  return {
    cpus: column('cpus', 1e4),
    memoryBytes: column('memoryBytes', 1),
    ...(hasDisk && { disk: column('disk', 1e3) }),
  }
}
