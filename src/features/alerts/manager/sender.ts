import type { AlertChannel, AlertMessage } from '../../../api/generated/alerts.ts'
import type { Clock } from '../../../base/clock.ts'
import type { SendAlert, SendFailure } from './send-alert.ts'

/** What the Standard Webhooks specification gives a receiver at most. */
export const SEND_TIMEOUT_MS = 30_000

export interface SenderParts {
  readonly clock: Clock
  readonly sendAlert: SendAlert | undefined
}

/** One attempt, with a time limit. @returns undefined if the channel took the message */
export async function attempt(
  { clock, sendAlert }: SenderParts,
  { channel, message, timeoutMs = SEND_TIMEOUT_MS, isOutdated }: Attempt,
  signal: AbortSignal,
): Promise<SendFailure | undefined> {
  if (sendAlert === undefined) return { error: 'this manager has no network access' }
  signal.throwIfAborted()
  const call = new AbortController()
  const end = (): void => call.abort()
  const timer = clock.after(timeoutMs, end)
  signal.addEventListener('abort', end)
  try {
    return await sendAlert(channel, message, call.signal, isOutdated)
  } catch (error) {
    signal.throwIfAborted()
    if (call.signal.aborted) return { error: `the server has not answered within ${timeoutMs / 1000} s` }
    throw error
  } finally {
    timer.cancel()
    signal.removeEventListener('abort', end)
  }
}

interface Attempt {
  readonly channel: AlertChannel
  readonly message: AlertMessage
  readonly timeoutMs?: number
  readonly isOutdated?: () => Promise<boolean>
}
