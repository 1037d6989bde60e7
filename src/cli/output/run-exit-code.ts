import { hasText } from '../../client/error-text.ts'

/**
 * The exit status of `run` for a container that did not start, as in shells and Docker: 127 for a missing command, 126
 * for one that cannot be executed, else 125.
 */
export function runExitCode(error: unknown): 125 | 126 | 127 {
  if (hasText(error, 'commandNotFound')) return 127
  return hasText(error, 'commandNotExecutable') ? 126 : 125
}
