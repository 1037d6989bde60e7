/** Tells a phase of a backup that has stalled from one that is slow, by what the kernel has counted for it. */
import { readFileSync } from 'node:fs'
import type { Clock } from '../../base/clock.ts'
import { parseProcStat } from '../../base/text/proc-stat.ts'

const CHECKS_PER_LIMIT = 6
/** Less is what a waiting program does by itself: keep-alives, timers and the renewal of its lock. */
const IDLE_PER_SECOND = { bytes: 256, cpuTicks: 0.5 }
/** Limit for computing without any input or output, as restic does while it plans a prune. */
export const COMPUTING_MS_MAX = 3_600_000

/** Counters that only grow. */
export interface Usage {
  readonly bytes: number
  readonly cpuTicks: number
}

/**
 * Calls `onStall` once, when the counters have hardly grown for `limitMs`.
 * @param measure undefined where nothing can be said, which starts the time anew
 */
export function watchForStall(
  clock: Clock,
  limitMs: number,
  measure: () => Usage | undefined,
  onStall: (idleMs: number) => void,
): Disposable {
  const samples: (Usage | undefined)[] = []
  let computingMs = 0
  const check = (): void => {
    const now = measure()
    if (now === undefined) samples.fill(undefined)
    const then = samples.push(now) > CHECKS_PER_LIMIT ? samples.shift() : undefined
    const grows = (key: keyof Usage): boolean =>
      now === undefined || then === undefined || now[key] - then[key] >= (IDLE_PER_SECOND[key] * limitMs) / 1000
    computingMs = grows('bytes') ? 0 : computingMs + limitMs / CHECKS_PER_LIMIT
    if (!grows('bytes') && !grows('cpuTicks')) onStall(limitMs)
    else if (computingMs >= COMPUTING_MS_MAX) onStall(computingMs)
    else timer = clock.after(limitMs / CHECKS_PER_LIMIT, check)
  }
  let timer = clock.after(limitMs / CHECKS_PER_LIMIT, check)
  return { [Symbol.dispose]: () => timer.cancel() }
}

/** What a process has read and written, also from folders on a disk, and its processor time; see proc(5). */
export function readProcessUsage(pid: number): Usage | undefined {
  try {
    const { cpuTicks } = parseProcStat(readFileSync(`/proc/${pid}/stat`, 'utf8'))
    const counters = readFileSync(`/proc/${pid}/io`, 'utf8').matchAll(/^(?:rchar|wchar|read_bytes): (\d+)/gm)
    return { bytes: [...counters].reduce((sum, [, count]) => sum + Number(count), 0), cpuTicks }
  } catch {
    return undefined // The process has exited, or the kernel has no I/O accounting.
  }
}
