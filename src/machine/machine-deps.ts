import type { Clock } from '../base/clock.ts'
import { messageOf, ShoalError } from '../base/errors.ts'
import { Limiter } from '../base/async/limiter.ts'
import { poll } from '../base/async/poll.ts'
import type { Environment } from '../client/environment.ts'

export interface MachineDeps {
  readonly environment: Environment
  readonly clock: Clock
  readonly signal: AbortSignal
  /** Shows the outcome of a step on a machine. */
  readonly report: (machine: string, step: string, text: string) => void
}

const POLL_MS = 500
/** Machines that are worked on at once: each has an ssh process or two. */
const PARALLEL_MAX = 16

/**
 * Polls until `probe` returns a value. Its errors are retried, since daemons restart and leaders change.
 * @param what completes "timed out waiting for …"
 * @throws ShoalError `machine-timeout` with the last error
 */
export async function waitFor<T>(
  what: string,
  limitMs: number,
  { clock, signal }: Pick<MachineDeps, 'clock' | 'signal'>,
  probe: () => Promise<T | undefined>,
): Promise<T> {
  let reason = ''
  const check = async (): Promise<{ readonly found: T } | undefined> => {
    reason = ''
    try {
      const found = await probe()
      if (found !== undefined) return { found }
    } catch (error) {
      reason = `: ${messageOf(error)}`
    }
    return undefined
  }
  const result = await poll(check, { clock, signal, intervalMs: POLL_MS, timeoutMs: limitMs })
  if (result !== undefined) return result.found
  throw new ShoalError('deadline-exceeded', 'machine-timeout', `timed out waiting for ${what}${reason}`)
}

/**
 * Runs a step for all items in parallel and waits for all, even if some fail, so that every error is reported.
 * @throws ShoalError `machine-problems` with every message
 */
export async function onAll<Item, Result>(
  items: readonly Item[],
  step: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const limiter = new Limiter(PARALLEL_MAX)
  const results = await Promise.allSettled(items.map(async item => limiter.run(async () => step(item))))
  throwIfProblems(results.flatMap(result => (result.status === 'rejected' ? [messageOf(result.reason)] : [])))
  return results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
}

/** @throws ShoalError `machine-problems`, unless there are none */
export function throwIfProblems(problems: readonly string[]): void {
  if (problems.length > 0) throw machineProblem(problems.join('\n'))
}

/** @param text names the machine, the cause and the remedy */
export function machineProblem(text: string): ShoalError {
  return new ShoalError('failed-precondition', 'machine-problems', text)
}
