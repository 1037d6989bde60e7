import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'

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
  const endMs = clock.monotonicMs() + WAIT_MAX_MS
  for (;;) {
    const value = await probe()
    if (value !== undefined && value !== false) return value
    if (clock.monotonicMs() >= endMs) {
      const message = `gave up after ${WAIT_MAX_MS / 60_000} minutes of waiting for ${what}`
      throw new ShoalError('deadline-exceeded', 'driver-timeout', `${message}: look at its console, then try again`)
    }
    await clock.sleep(POLL_MS, signal)
  }
}
