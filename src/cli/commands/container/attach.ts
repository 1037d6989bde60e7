import { ShoalError } from '../../../base/errors.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { stayAttached } from '../../terminal/stay-attached.ts'
import { containerPath } from '../../container/path-of.ts'

export const CONTAINER_ATTACH = command({
  usage: '[OPTIONS] CONTAINER',
  examples: ['shoal attach web'],
  words: [1, 1],
  flags: {
    'detach-keys': text('Key sequence to detach from the container (default ctrl-p,ctrl-q)'),
    'no-stdin': toggle('Do not attach standard input'),
    'sig-proxy': toggle('Forward signals to the container (default true)', { initial: true }),
  },
  run: async (context, { words: [name = ''], flags }) => {
    const path = containerPath(name)
    const { Config: config, State: state } = await context.api().get(`${path}/json`)
    const problem =
      state?.Running !== true
        ? `is not running; start it with 'start -a'`
        : state.Paused === true
          ? 'is paused; unpause it first'
          : state.Restarting === true
            ? 'is restarting; wait until it runs'
            : undefined
    if (problem !== undefined)
      throw new ShoalError('failed-precondition', 'cannot-attach', `cannot attach to ${name}: it ${problem}`)
    const hasTerminal = config?.Tty === true
    await stayAttached(context, path, {
      hasTerminal,
      hasInput: !flags['no-stdin'] && config?.OpenStdin === true,
      streams: { stdout: true, stderr: true },
      detachKeys: flags['detach-keys'],
      passesSignals: flags['sig-proxy'] && !hasTerminal,
      until: 'not-running',
    })
  },
})
