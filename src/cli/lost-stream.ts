import { hasCode, messageOf } from '../base/errors.ts'
import type { CliContext } from './cli-context.ts'
import { errnoOf } from './file-error.ts'

const PING_MS = 5_000

/**
 * Node.js says only "aborted" when the server closes an open response, as it does when a token expires or is revoked.
 * @returns a message with the answer to a new request; undefined for other errors
 */
export async function explainLostStream(context: CliContext, error: unknown): Promise<string | undefined> {
  if (errnoOf(error) !== 'ECONNRESET' || messageOf(error) !== 'aborted') return undefined
  const lost = 'The connection to the daemon was closed'
  try {
    await context.api().json('GET', '/version', { signal: AbortSignal.timeout(PING_MS) })
    return lost
  } catch (cause) {
    return hasCode(cause, 'api-error') ? `${lost}. ${messageOf(cause)}` : lost
  }
}
