import { readdirSync, readFileSync } from 'node:fs'

/** One measured value. Higher is better for "/s", lower for everything else. */
export interface Row {
  readonly name: string
  readonly value: number
  readonly unit: 'µs' | 'ms' | 'MiB' | '/s' | 'Gbit/s' | 'Mbit/s' | 'requests' | 'times' | '% of a processor'
}

export async function timed(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now()
  await work()
  return performance.now() - beganMs
}

export function quantile(values: readonly number[], part: number): number {
  const sorted = [...values].sort((a, b) => a - b)
  return sorted[Math.min(sorted.length - 1, Math.floor(part * sorted.length))] ?? NaN
}

/** Runs `work` for every item, `width` at a time. */
export async function parallel<T, R>(
  items: readonly T[],
  width: number,
  work: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = []
  const rest = items[Symbol.iterator]()
  const worker = async (): Promise<void> => {
    for (let next = rest.next(); next.done !== true; next = rest.next()) results.push(await work(next.value))
  }
  await Promise.all(Array.from({ length: width }, worker))
  return results
}

/** Proportional set size of the processes whose command line matches: memory that would be free without them. */
export function memoryMiB(pattern: RegExp): number {
  let kib = 0
  for (const pid of readdirSync('/proc').filter(name => /^\d+$/.test(name) && Number(name) !== process.pid)) {
    try {
      if (!pattern.test(readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' '))) continue
      kib += Number(/^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1] ?? 0)
    } catch {
      continue // It ended meanwhile.
    }
  }
  return kib / 1024
}

/** Processor time of a process's threads so far. */
export function processorMs(pid: number): number {
  const nanoseconds = (thread: string): number =>
    parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'))
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + nanoseconds(thread), 0) / 1e6
}

/** Of values that were measured next to each other, the median of their ratios. */
export function medianRatio(of: readonly number[], to: readonly number[]): number {
  return quantile(
    of.map((value, at) => value / (to[at] ?? NaN)),
    0.5,
  )
}

/** What arrived, of what `iperf3 -J` prints. */
export function bitsPerSecond(report: string): number {
  const { end } = JSON.parse(report) as {
    readonly end: { readonly sum_received: { readonly bits_per_second: number } }
  }
  return end.sum_received.bits_per_second
}
