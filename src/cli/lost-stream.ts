import { hasCode, messageOf } from '../base/errors.ts'
import type { CliContext } from './cli-context.ts'
import { errnoOf } from './file-error.ts'

const PING_MS = 5_000

/**
 * Explains Node's bare "aborted", which means that the server closed an open response, as it does when a token expires
 * or is revoked.
 * @returns a message that includes the API error of a new request, if any; undefined for other errors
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
