import type { LoadSample } from '../../api/dashboard/live.ts'
import { LOAD_RANGES, type LoadRange } from '../../api/dashboard/load-ranges.ts'

/** `x` runs from 0 to 1. */
export type Point = readonly [x: number, value: number]
export type Measure = 'cpu' | 'memory' | 'disk'

export function valueOf([, cpu, memory, disk = 0]: LoadSample, measure: Measure): number {
  return { cpu, memory, disk }[measure]
}

/**
 * The lines of a chart. For `1h`, the available samples are stretched to the full width. For longer ranges, the width
 * is the whole range, with one step per average and gaps where nothing was measured.
 */
export function chartLines(
  samples: readonly LoadSample[],
  measure: Measure,
  range: LoadRange,
  nowMs: number,
): readonly (readonly Point[])[] {
  if (range === '1h') {
    const [fromMs = 0, toMs = 0] = [samples[0]?.[0], samples.at(-1)?.[0]]
    return toMs > fromMs
      ? [samples.map(sample => [(sample[0] - fromMs) / (toMs - fromMs), valueOf(sample, measure)])]
      : []
  }
  const { stepMs, steps } = LOAD_RANGES[range]
  const stepOf = (atMs: number): number => Math.floor(atMs / stepMs) - Math.floor(nowMs / stepMs) + steps - 1
  const lines: Point[][] = []
  let next: number | undefined
  for (const sample of samples) {
    const [step, value] = [stepOf(sample[0]), valueOf(sample, measure)]
    if (step < 0 || step >= steps) continue
    if (step !== next) lines.push([])
    lines.at(-1)?.push([step / steps, value], [(step + 1) / steps, value])
    next = step + 1
  }
  return lines
}
