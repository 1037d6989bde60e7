import { hasCode, messageOf } from '../../base/errors.ts'
import type { CliContext } from '../cli-context.ts'

/** Exit status for wrong usage; other failures exit with 1. */
export const EXIT_USAGE = 125

/**
 * Calls `parse`. If that throws a usage error, prints it and sets the exit status.
 * @param usageLine the usage line of the command, if one is known
 * @returns undefined after a usage error
 */
export function reportUsage<T>(
  context: Pick<CliContext, 'stderr' | 'setExitCode'>,
  commandName: string,
  parse: () => T,
  usageLine?: string,
): T | undefined {
  try {
    return parse()
  } catch (error) {
    if (!hasCode(error, 'bad-usage')) throw error
    const more = `Run '${commandName} --help' for more information`
    context.stderr.write(`${messageOf(error)}\n\n${usageLine === undefined ? '' : `Usage:  ${usageLine}\n\n`}${more}\n`)
    context.setExitCode(EXIT_USAGE)
    return undefined
  }
}
