import { closeSync, openSync, readSync } from 'node:fs'
import type { CgroupController, KernelCgroups } from '../../kernel/kernel.ts'

/** Cumulative CPU time, and memory without reclaimable page cache, as in `docker stats`. */
export interface CgroupUsage {
  readonly cpuUs: number
  readonly memoryBytes: number
}

interface Counter {
  readonly controller: CgroupController
  readonly file: string
  readonly pattern: RegExp
}

/** CPU time, memory, and inactive page cache. */
const COUNTERS: Readonly<Record<1 | 2, readonly Counter[]>> = {
  1: [
    { controller: 'cpuacct', file: 'cpuacct.usage', pattern: /^(\d+)/ },
    { controller: 'memory', file: 'memory.usage_in_bytes', pattern: /^(\d+)/ },
    { controller: 'memory', file: 'memory.stat', pattern: /\ntotal_inactive_file (\d+)/ },
  ],
  2: [
    { controller: 'cpu', file: 'cpu.stat', pattern: /^usage_usec (\d+)/m },
    { controller: 'memory', file: 'memory.current', pattern: /^(\d+)/ },
    { controller: 'memory', file: 'memory.stat', pattern: /\ninactive_file (\d+)/ },
  ],
}
/** memory.stat has about 2 kB. */
const FILE_BYTES_MAX = 8192

/** Polls the usage of cgroups. Their files stay open, because opening one costs more than reading it. */
export class CgroupUsages {
  readonly #cgroups: Pick<KernelCgroups, 'version' | 'filePath'>
  readonly #buffer = Buffer.alloc(FILE_BYTES_MAX)
  /** Descriptors in the order of COUNTERS; undefined where the host lacks the controller. */
  readonly #files = new Map<string, readonly (number | undefined)[]>()

  constructor(cgroups: Pick<KernelCgroups, 'version' | 'filePath'>) {
    this.#cgroups = cgroups
  }

  /** The usage of each cgroup, or undefined if it is gone. Closes the files of cgroups that are not in the list. */
  read(cgroups: readonly string[]): readonly (CgroupUsage | undefined)[] {
    const wanted = new Set(cgroups)
    for (const cgroup of this.#files.keys()) if (!wanted.has(cgroup)) this.#close(cgroup)
    // Retry once, which reopens the files: a restarted container has a new cgroup at the same path.
    return cgroups.map(cgroup => this.#readOne(cgroup) ?? this.#readOne(cgroup))
  }

  #readOne(cgroup: string): CgroupUsage | undefined {
    const files = this.#files.get(cgroup) ?? this.#open(cgroup)
    const { version } = this.#cgroups
    const [cpu, used = 0, cache = 0] = COUNTERS[version].map(({ pattern }, at) => this.#number(files[at], pattern))
    if (cpu === undefined) return void this.#close(cgroup)
    return { cpuUs: version === 1 ? cpu / 1000 : cpu, memoryBytes: Math.max(0, used - cache) }
  }

  #number(fd: number | undefined, pattern: RegExp): number | undefined {
    if (fd === undefined) return undefined
    try {
      const length = readSync(fd, this.#buffer, 0, FILE_BYTES_MAX, 0)
      return Number(pattern.exec(this.#buffer.toString('latin1', 0, length))?.[1] ?? 0)
    } catch {
      return undefined
    }
  }

  #open(cgroup: string): readonly (number | undefined)[] {
    const files = COUNTERS[this.#cgroups.version].map(({ controller, file }) => {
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
  }
}
