import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { poll } from '../../base/async/poll.ts'

const POLL_MS = 2000
const WAIT_MAX_MS = 15 * 60_000

/**
 * Polls until `probe` returns something other than undefined or false.
 * @param what completes "waiting for"
 */
export async function waitFor<T>(
  what: string,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  probe: () => Promise<T | undefined | false>,
): Promise<T> {
  const value = await poll<T>(probe, { clock, signal, intervalMs: POLL_MS, timeoutMs: WAIT_MAX_MS })
  if (value !== undefined) return value
  const message = `gave up after ${WAIT_MAX_MS / 60_000} minutes of waiting for ${what}`
  throw new ShoalError('deadline-exceeded', 'driver-timeout', `${message}: look at its console, then try again`)
}
