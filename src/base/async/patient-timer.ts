import type { Clock, Timer } from '../clock.ts'

const FIRST_STEP_MS = 1_000
/**
 * Length of each timer step after the first. Short, because a slow host may run only one event loop turn per step, and
 * a request and its response take several turns.
 */
const STEP_MS = 250

/**
 * A timeout that does not count time in which this process was stalled. On a slow or frozen host, a plain timer fires
 * before responses that have already arrived are read. This one waits in steps, and a late step counts only for its
 * nominal length.
 * @param firstStepMs choose it so that the timer is usually cancelled before its first step fires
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
