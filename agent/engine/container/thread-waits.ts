import { readFileSync } from 'node:fs'

/** Threads read in one sample, of one cgroup and of all. Each takes about 20 µs. */
const CGROUP_THREADS_MAX = 1_024
const SAMPLE_THREADS_MAX = 4_096
/** Threads that end between two samples, as those of health checks, may use this much CPU time without effect. */
const MISSED_CPU_US_MAX = 500_000

interface ThreadTimes {
  readonly ranUs: number
  readonly waitedUs: number
}

interface Waits {
  readonly cpuUs: number
  readonly totalUs: number
  readonly byThread: ReadonlyMap<string, ThreadTimes>
}

/**
 * Adds up how long the threads of a cgroup have waited for a CPU. Cgroups have no such counter: cpu.pressure is a
 * weighted mean over the CPUs, and Red Hat's kernels lack it by default.
 */
export class ThreadWaits {
  readonly #known = new Map<string, Waits>()
  #threadsLeft = 0

  beginSample(): void {
    this.#threadsLeft = SAMPLE_THREADS_MAX
  }

  /**
   * @param threadList the path of the file that lists the cgroup's threads
   * @returns the cumulative time; undefined if there are too many threads, if most of the work was done by threads that
   * have ended, or if the kernel does not count it
   */
  read(threadList: string, cpuUs: number): number | undefined {
    const before = this.#known.get(threadList)
    // The kernel counts a wait when it ends, so a cgroup that has not run has nothing new.
    if (before?.cpuUs === cpuUs) return before.totalUs
    this.forget(threadList)
    const threads = textOf(threadList).match(/\d+/g) ?? []
    if (threads.length > Math.min(CGROUP_THREADS_MAX, this.#threadsLeft)) return undefined
    this.#threadsLeft -= threads.length
    const byThread = new Map<string, ThreadTimes>()
    let totalUs = before?.totalUs ?? 0
    let seenCpuUs = 0
    for (const thread of threads) {
      // Nanoseconds on a CPU, nanoseconds on a run queue, and turns on a CPU.
      const [ranNs = 0, waitedNs = 0, turns = 0] = textOf(`/proc/${thread}/schedstat`).split(' ').map(Number)
      if (turns === 0) continue
      const { ranUs = 0, waitedUs = 0 } = before?.byThread.get(thread) ?? {}
      byThread.set(thread, { ranUs: ranNs / 1000, waitedUs: waitedNs / 1000 })
      totalUs += Math.max(0, waitedNs / 1000 - waitedUs)
      seenCpuUs += Math.max(0, ranNs / 1000 - ranUs)
    }
    if (byThread.size === 0) return undefined
    this.#known.set(threadList, { cpuUs, totalUs, byThread })
    const missedCpuUs = cpuUs - (before?.cpuUs ?? cpuUs) - seenCpuUs
    return missedCpuUs > Math.max(seenCpuUs, MISSED_CPU_US_MAX) ? undefined : totalUs
  }

  forget(threadList: string): void {
    this.#known.delete(threadList)
  }
}

/** Empty if the thread or the cgroup is gone. */
function textOf(path: string): string {
  try {
    return readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}
