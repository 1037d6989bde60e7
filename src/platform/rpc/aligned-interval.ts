import type { Timer } from '../../base/clock.ts'
import { untilAligned } from '../../base/async/until-aligned.ts'

/** Calls back at each multiple of the period, together with other such timers. Does not keep the process alive. */
export function alignedInterval(periodMs: number, callback: () => void): Timer {
  const next = (): NodeJS.Timeout => setTimeout(fire, untilAligned(performance.now(), periodMs)).unref()
  const fire = (): void => {
    timer = next()
    callback()
  }
  let timer = next()
  return { cancel: () => clearTimeout(timer) }
}
