import { afterRunning } from '../../base/async/patient-timer.ts'
import { untilAligned } from '../../base/async/until-aligned.ts'
import type { Timer } from '../../base/clock.ts'
import { SystemClock } from '../clock/system-clock.ts'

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

/** The deadline of a connection attempt. Time in which this process is too busy to complete it does not count. */
export function connectTimer(delayMs: number, giveUp: () => void): Timer {
  return afterRunning(new SystemClock(), delayMs, giveUp)
}
