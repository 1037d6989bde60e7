import { ShoalError } from '../base/errors.ts'
import { findLauncher } from '../client/launcher.ts'

/** Commands that deploy/bin/shoal runs as other programs. */
export const HOST_PROGRAMS: readonly string[] = ['daemon', 'down', 'demo']

/** @throws ShoalError `not-supported` if only the CLI is installed, without the package for hosts */
export function needWholeShoal(command: string): void {
  if (findLauncher() !== undefined) return
  throw new ShoalError(
    'not-implemented',
    'not-supported',
    `"shoal ${command}" needs Linux and Shoal's package for hosts; this is the command line alone. ` +
      'Set up a host with "shoal machine add USER@HOST", or run the command there' +
      (command === 'down'
        ? '\nTo remove what "shoal up" has deployed: shoal compose down, or shoal stack rm NAME'
        : ''),
  )
}
