import type { Timer } from '../../base/clock.ts'
import { afterRunning } from '../../base/async/patient-timer.ts'
import { SystemClock } from '../clock/system-clock.ts'

/** The deadline of a connection attempt. Time in which this process is too busy to complete it does not count. */
export function connectTimer(delayMs: number, giveUp: () => void): Timer {
  return afterRunning(new SystemClock(), delayMs, giveUp)
}
