import { messageOf, ShoalError } from '../../base/errors.ts'
import { hasRemoteCode } from '../../client/api-client.ts'
import { hasText } from '../../client/error-text.ts'
import { printError, type CliContext } from '../cli-context.ts'

/** Longer than an election, or the restart of a daemon. */
const PATIENCE_MS = 30_000
const PAUSE_MS = 1_000
const BROKEN = ['ECONNRESET', 'EPIPE', 'ETIMEDOUT', 'ERR_STREAM_PREMATURE_CLOSE']

/**
 * Repeats work that can be repeated while the connection or the leader is lost.
 * @throws ShoalError `connection-lost` if they stay away
 */
export async function reconnecting<T>(context: CliContext, work: () => Promise<T>): Promise<T> {
  const { clock, signal } = context
  let lostMs = -Infinity
  for (;;) {
    const beganMs = clock.monotonicMs()
    try {
      return await work()
    } catch (error) {
      if (signal.aborted || !isOutage(error)) throw error
      const [cause] = messageOf(error).split('\n')
      const nowMs = clock.monotonicMs()
      // Work that went on for longer than any attempt to connect had its connection back.
      if (lostMs === -Infinity || nowMs - beganMs > 2 * PATIENCE_MS) {
        lostMs = nowMs
        printError(context, `The cluster does not answer (${cause}); trying again`)
      }
      if (nowMs - lostMs >= PATIENCE_MS) throw connectionLost(error)
      await clock.sleep(PAUSE_MS, signal)
    }
  }
}

export function isOutage(error: unknown): boolean {
  if (!(error instanceof ShoalError)) return BROKEN.includes((error as NodeJS.ErrnoException | undefined)?.code ?? '')
  if (error.code === 'api-error') return hasRemoteCode(error, 'no-leader') || hasText(error, 'leaderUnavailable')
  return error.code === 'cannot-connect' && error.kind === 'unavailable'
}

export function connectionLost(cause: unknown): ShoalError {
  const message =
    `lost the cluster: ${messageOf(cause)}\n` +
    'It goes on with what it has received. Run the command again to finish the deployment.'
  return new ShoalError('unavailable', 'connection-lost', message, { cause })
}
