import { ShoalError } from '../../base/errors.ts'
import { Limiter } from '../../base/async/limiter.ts'
import { poll } from '../../base/async/poll.ts'
import type { AdoptDeps } from './adopt-host.ts'

/** Polling is slow on purpose: each poll lists all tasks, which takes CPU time from a small manager. */
const POLL_MS = 1000
const PARALLEL_MAX = 16

/** The result of a request; undefined if its object does not exist. */
export async function ifFound<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'not-found') return undefined
    throw error
  }
}

/** As `Promise.all`, but a failure is thrown only when all work has ended, so that none goes on during a rollback. */
export async function inParallel<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const limiter = new Limiter(PARALLEL_MAX)
  const results = await Promise.allSettled(items.map(async item => limiter.run(async () => work(item))))
  return results.map(result => {
    if (result.status === 'rejected') throw result.reason
    return result.value
  })
}

/**
 * Polls until nothing is pending.
 * @param pending describes what has not happened yet
 * @returns what was still pending at the timeout; empty on success
 */
export async function pollPending(
  { clock, signal }: AdoptDeps,
  timeoutMs: number,
  pending: () => Promise<readonly string[]>,
): Promise<readonly string[]> {
  let left: readonly string[] = []
  await poll(async () => (left = await pending()).length === 0, { clock, signal, intervalMs: POLL_MS, timeoutMs })
  return left
}

/** As `pollPending`. @throws ShoalError `adopt-timeout` with what is still pending */
export async function waitFor(
  deps: AdoptDeps,
  timeoutMs: number,
  pending: () => Promise<readonly string[]>,
): Promise<void> {
  const left = await pollPending(deps, timeoutMs, pending)
  if (left.length > 0)
    throw new ShoalError(
      'deadline-exceeded',
      'adopt-timeout',
      `after ${Math.round(timeoutMs / 1000)} s (--timeout), ${left.join('; ')}`,
    )
}

export function refusal(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'adopt-refused', message)
}
