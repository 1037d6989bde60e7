import { ShoalError } from '../../base/errors.ts'
import { print, type CliContext } from '../cli-context.ts'

/** @throws ShoalError `no-unlock-key` */
export async function printUnlockKey(context: CliContext, isQuiet: boolean): Promise<void> {
  const { UnlockKey = '' } = await context.api().get('/swarm/unlockkey')
  if (UnlockKey === '') throw new ShoalError('failed-precondition', 'no-unlock-key', 'no unlock key is set')
  print(
    context,
    isQuiet
      ? UnlockKey
      : 'To unlock a swarm manager after it restarts, run the `shoal swarm unlock`\ncommand and provide the ' +
          `following key:\n\n    ${UnlockKey}\n\nRemember to store this key in a password manager, since without it ` +
          'you\nwill not be able to restart the manager.',
  )
}
