import { closeSync, openSync, readSync } from 'node:fs'
import type { CgroupController, KernelCgroups } from '../../kernel/kernel.ts'
import { PEAK_FILES } from './run/memory-kills.ts'
import { ThreadWaits } from './thread-waits.ts'

/** Cumulative CPU time, and memory without inactive page cache, as in `docker stats`. */
export interface CgroupUsage {
  readonly cpuUs: number
  readonly memoryBytes: number
}

/** All counters of a cgroup. Times and counts are cumulative. */
export interface CgroupCounters extends CgroupUsage {
  readonly periods: number
  readonly throttledPeriods: number
  readonly throttledUs: number
  /** Time that its threads were ready to run but had no CPU, added up; undefined if it could not be measured. */
  readonly waitingUs: number | undefined
  /** Pages that the kernel evicted and had to read back, from files or from swap; 0 if the kernel does not tell. */
  readonly refaults: number
  /** Memory without any page cache. */
  readonly heldBytes: number
  readonly cacheBytes: number
  /** The most that it has ever used, with its page cache; 0 if the kernel does not tell. */
  readonly highWaterBytes: number
}

export interface ContainerUsage extends CgroupCounters {
  readonly id: string
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
}

/** The last file of version 1 has the CPU time, which its cpu.stat lacks. */
const FILES: Readonly<Record<1 | 2, readonly (readonly [CgroupController, string])[]>> = {
  1: [
    ['cpu', 'cpu.stat'],
    ['memory', 'memory.usage_in_bytes'],
    ['memory', 'memory.stat'],
    ['memory', PEAK_FILES[1]],
    ['cpuacct', 'cpuacct.usage'],
  ],
  2: [
    ['cpu', 'cpu.stat'],
    ['memory', 'memory.current'],
    ['memory', 'memory.stat'],
    ['memory', PEAK_FILES[2]],
  ],
}
const THREAD_LISTS = { 1: 'tasks', 2: 'cgroup.threads' } as const
/** memory.stat has about 2 kB. */
const FILE_BYTES_MAX = 8192

/** Polls the usage of cgroups. Their files stay open, because opening one costs more than reading it. */
export class CgroupUsages {
  readonly #cgroups: Pick<KernelCgroups, 'version' | 'filePath'>
  readonly #buffer = Buffer.alloc(FILE_BYTES_MAX)
  /** Descriptors in the order of FILES; undefined where the host lacks the file. */
  readonly #files = new Map<string, readonly (number | undefined)[]>()
  readonly #waits = new ThreadWaits()

  constructor(cgroups: Pick<KernelCgroups, 'version' | 'filePath'>) {
    this.#cgroups = cgroups
  }

  /** The usage of each cgroup, or undefined if it is gone. Closes the files of cgroups that are not in the list. */
  read(cgroups: readonly string[]): readonly (CgroupCounters | undefined)[] {
    const wanted = new Set(cgroups)
    for (const cgroup of this.#files.keys()) if (!wanted.has(cgroup)) this.#close(cgroup)
    this.#waits.beginSample()
    // Retry once, which reopens the files: a restarted container has a new cgroup at the same path.
    return cgroups.map(cgroup => this.#readOne(cgroup) ?? this.#readOne(cgroup))
  }

  #readOne(cgroup: string): CgroupCounters | undefined {
    const files = this.#files.get(cgroup) ?? this.#open(cgroup)
    const [cpuStat, used, memoryStat, peak, cpuTime] = files.map(fd => this.#text(fd))
    const isV1 = this.#cgroups.version === 1
    if ((isV1 ? cpuTime : cpuStat) === undefined) return void this.#close(cgroup)
    const cpuUs = isV1 ? Number(cpuTime) / 1000 : valueIn(cpuStat, 'usage_usec')
    const usedBytes = Number(used ?? 0)
    const inactiveBytes = valueIn(memoryStat, isV1 ? 'total_inactive_file' : 'inactive_file')
    const cacheBytes = inactiveBytes + valueIn(memoryStat, isV1 ? 'total_active_file' : 'active_file')
    return {
      cpuUs,
      periods: valueIn(cpuStat, 'nr_periods'),
      throttledPeriods: valueIn(cpuStat, 'nr_throttled'),
      throttledUs: isV1 ? valueIn(cpuStat, 'throttled_time') / 1000 : valueIn(cpuStat, 'throttled_usec'),
      waitingUs: this.#waits.read(this.#threadList(cgroup), cpuUs),
      refaults: refaultsIn(memoryStat),
      memoryBytes: Math.max(0, usedBytes - inactiveBytes),
      heldBytes: Math.max(0, usedBytes - cacheBytes),
      cacheBytes,
      highWaterBytes: Number(peak ?? 0),
    }
  }

  #threadList(cgroup: string): string {
    return this.#cgroups.filePath(cgroup, 'cpuacct', THREAD_LISTS[this.#cgroups.version])
  }

  #text(fd: number | undefined): string | undefined {
    if (fd === undefined) return undefined
    try {
      return this.#buffer.toString('latin1', 0, readSync(fd, this.#buffer, 0, FILE_BYTES_MAX, 0))
    } catch {
      return undefined
    }
  }

  #open(cgroup: string): readonly (number | undefined)[] {
    const files = FILES[this.#cgroups.version].map(([controller, file]) => {
      try {
        return openSync(this.#cgroups.filePath(cgroup, controller, file), 'r')
      } catch {
        return undefined
      }
    })
    this.#files.set(cgroup, files)
    return files
  }

  #close(cgroup: string): void {
    for (const fd of this.#files.get(cgroup) ?? []) if (fd !== undefined) closeSync(fd)
    this.#files.delete(cgroup)
    this.#waits.forget(this.#threadList(cgroup))
  }
}

/** The number in the line "KEY NUMBER"; 0 without one. */
function valueIn(text: string | undefined, key: string): number {
  return Number(new RegExp(`^${key} (\\d+)`, 'm').exec(text ?? '')?.[1] ?? 0)
}

/** Linux counts files and swap apart since 5.9. */
function refaultsIn(memoryStat: string | undefined): number {
  const counters = memoryStat?.matchAll(/^workingset_refault(?:_file|_anon)? (\d+)/gm) ?? []
  return [...counters].reduce((sum, [, pages]) => sum + Number(pages), 0)
}
