import type { Clock, Timer } from '../clock.ts'

const FIRST_STEP_MS = 1_000
/** Short, because on a slow host each step is one turn of the event loop, and an exchange takes several. */
const STEP_MS = 250

/**
 * A deadline for another process, which does not count the time in which this one did not run: on a slow or frozen
 * host, a plain timer fires before the answers that have arrived meanwhile are read. It waits in steps, and a step that
 * ends late counts as one step.
 * @param firstStepMs longer for a timer that is usually cancelled by then, so that it never has to fire
 */
export function afterRunning(
  clock: Pick<Clock, 'after'>,
  delayMs: number,
  callback: () => void,
  firstStepMs = FIRST_STEP_MS,
): Timer {
  let timer: Timer
  const wait = (leftMs: number, stepMs: number): void => {
    timer = clock.after(Math.min(leftMs, stepMs), leftMs <= stepMs ? callback : () => wait(leftMs - stepMs, STEP_MS))
  }
  wait(delayMs, firstStepMs)
  return { cancel: () => timer.cancel() }
}
