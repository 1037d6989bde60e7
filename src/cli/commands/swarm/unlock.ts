import { ShoalError } from '../../../base/errors.ts'
import { askHidden } from '../../ask.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { printUnlockKey, readSwarm, updateSwarm } from '../../swarm/swarm-api.ts'

/** A generous limit on the input. An unlock key has only 52 characters. */
const KEY_CHARACTERS_MAX = 1024

/** Reads the key from standard input. */
export const SWARM_UNLOCK = command({
  usage: '',
  examples: ['shoal swarm unlock  # prompts for the key'],
  words: [0, 0],
  flags: {},
  run: async context => {
    const key = await (context.stdin.isTTY === true ? askHidden(context, 'Enter unlock key: ') : readLine(context))
    await context.api().post('/swarm/unlock', { UnlockKey: key })
  },
})

export const SWARM_UNLOCK_KEY = command({
  usage: '[OPTIONS]',
  examples: ['shoal swarm unlock-key', 'shoal swarm unlock-key --rotate'],
  words: [0, 0],
  flags: {
    quiet: toggle('Only print the key', { short: 'q' }),
    rotate: toggle('Rotate the unlock key; keep the old one until every manager has the new one'),
  },
  run: async (context, { flags }) => {
    if (flags.rotate) {
      const swarm = await readSwarm(context)
      if (swarm.Spec?.EncryptionConfig?.AutoLockManagers !== true)
        throw new ShoalError('failed-precondition', 'bad-usage', 'cannot rotate because autolock is not turned on')
      await updateSwarm(context, swarm, swarm.Spec, { rotateManagerUnlockKey: true })
      if (!flags.quiet) print(context, 'Successfully rotated manager unlock key.\n')
    }
    await printUnlockKey(context, flags.quiet)
  },
})

async function readLine({ stdin }: CliContext): Promise<string> {
  let text = ''
  for await (const chunk of stdin) {
    text = (text + String(chunk)).slice(0, KEY_CHARACTERS_MAX)
    if (text.includes('\n')) break
  }
  return text.split('\n')[0]?.trim() ?? ''
}
