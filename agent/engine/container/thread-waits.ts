import { readFileSync } from 'node:fs'

/** Threads read in one sample, of one cgroup and of all. Each takes about 20 µs. */
const CGROUP_THREADS_MAX = 256
const SAMPLE_THREADS_MAX = 1_024

interface Waits {
  readonly cpuUs: number
  readonly totalUs: number
  readonly byThread: ReadonlyMap<string, number>
}

/**
 * Adds up how long the threads of a cgroup have waited for a CPU, since version 1 of cgroups has no such counter. It
 * misses threads that begin and end between two samples.
 */
export class ThreadWaits {
  readonly #known = new Map<string, Waits>()
  #threadsLeft = 0

  beginSample(): void {
    this.#threadsLeft = SAMPLE_THREADS_MAX
  }

  /**
   * @param threadList the path of the cgroup's file `tasks`
   * @returns the cumulative time; undefined if there are too many threads, or the kernel does not count it
   */
  read(threadList: string, cpuUs: number): number | undefined {
    const before = this.#known.get(threadList)
    // The kernel counts a wait when it ends, so a cgroup that has not run has nothing new.
    if (before?.cpuUs === cpuUs) return before.totalUs
    this.forget(threadList)
    const threads = textOf(threadList).match(/\d+/g) ?? []
    if (threads.length > Math.min(CGROUP_THREADS_MAX, this.#threadsLeft)) return undefined
    this.#threadsLeft -= threads.length
    const byThread = new Map<string, number>()
    let totalUs = before?.totalUs ?? 0
    for (const thread of threads) {
      // Nanoseconds on a CPU, nanoseconds on a run queue, and turns on a CPU.
      const [, waitedNs = 0, turns = 0] = textOf(`/proc/${thread}/schedstat`).split(' ').map(Number)
      if (turns === 0) continue
      byThread.set(thread, waitedNs / 1000)
      totalUs += Math.max(0, waitedNs / 1000 - (before?.byThread.get(thread) ?? 0))
    }
    if (byThread.size === 0) return undefined
    this.#known.set(threadList, { cpuUs, totalUs, byThread })
    return totalUs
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
