import { hasCode, messageOf } from '../base/errors.ts'
import { isUnknownRoute, NeedsShoalError } from '../client/api-client.ts'
import { DEFAULT_CONTEXT } from '../client/context-store.ts'
import { currentContext } from '../client/resolve-endpoint.ts'
import type { CliContext } from './cli-context.ts'
import { errnoOf } from './file-error.ts'

const PING_TIMEOUT_MS = 5_000

/** @returns a hint to append to the error if no local daemon was found but the user has a cluster; else empty */
export async function unselectedClusterHint(context: CliContext, error: unknown): Promise<string> {
  if (!hasCode(error, 'cannot-connect')) return ''
  const { code } = ((error as Error).cause ?? {}) as NodeJS.ErrnoException
  if (code !== 'ENOENT') return ''
  const [name] = (await import('./up/connection.ts')).candidateClusters(context)
  return name === undefined ? '' : `\nTo use your cluster "${name}", run: shoal context use ${name}`
}

/**
 * Docker Desktop makes its own context the current one, which `shoal` then uses too.
 * @returns a hint to append to the error if that engine does not support the command; else empty
 */
export async function otherEngineHint(context: CliContext, error: unknown): Promise<string> {
  const isUnsupported = isUnknownRoute(error) || error instanceof NeedsShoalError
  if (!isUnsupported) return ''
  const name = currentContext(context)
  if (name === DEFAULT_CONTEXT) return ''
  const version = await context
    .api()
    .json('GET', '/version', { isUnversioned: true, signal: context.signal })
    .catch(() => undefined)
  if (version === undefined || version.Platform?.Name === 'Shoal') return ''
  const engine = version.Platform?.Name || 'Docker'
  return `\nThe context "${name}" is ${engine}, not Shoal. Choose another one: shoal context ls, shoal context use NAME`
}

/**
 * Explains Node's bare "aborted", which means that the server closed an open response, as it does when a token expires
 * or is revoked.
 * @returns a message that includes the API error of a new request, if any; undefined for other errors
 */
export async function explainLostStream(context: CliContext, error: unknown): Promise<string | undefined> {
  if (errnoOf(error) !== 'ECONNRESET' || messageOf(error) !== 'aborted') return undefined
  const lost = 'The connection to the daemon was closed'
  try {
    await context.api().json('GET', '/version', { signal: AbortSignal.timeout(PING_TIMEOUT_MS) })
    return lost
  } catch (cause) {
    return hasCode(cause, 'api-error') ? `${lost}. ${messageOf(cause)}` : lost
  }
}
