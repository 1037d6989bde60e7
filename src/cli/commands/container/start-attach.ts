import type { ContainerInspectResponse } from '../../../api/engine/engine-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { badUsage } from '../../command/parse.ts'
import { containerPath, type ContainerPath } from '../../container/container-path.ts'
import { stayAttached } from '../../terminal/stay-attached.ts'

export const CONTAINER_START = command({
  usage: '[OPTIONS] CONTAINER [CONTAINER...]',
  examples: ['shoal start web db'],
  words: [1],
  flags: {
    attach: toggle("Attach to the container's output and exit with its exit status", { short: 'a' }),
    checkpoint: text('Checkpoint to restore from', { isHidden: true }),
    'checkpoint-dir': text('Directory of the checkpoint', { isHidden: true }),
    'detach-keys': text('Key sequence to detach from the container (default ctrl-p,ctrl-q)'),
    interactive: toggle('Attach standard input to the container', { short: 'i' }),
  },
  run: async (context, { words, flags }) => {
    const query = { checkpoint: flags.checkpoint, 'checkpoint-dir': flags['checkpoint-dir'] }
    const start = (path: ContainerPath): Promise<unknown> => context.api().post(`${path}/start`, undefined, query)
    if (!flags.attach && !flags.interactive)
      return forEach(context, words, async name => {
        await start(containerPath(name))
        return name
      })
    const [name = '', ...others] = words
    if (others.length > 0) throw badUsage('--attach and --interactive take one container at a time')
    const path = containerPath(name)
    const { Config: config, HostConfig: host } = await inspect(context, path)
    const hasTerminal = config?.Tty === true
    await stayAttached(context, path, {
      hasTerminal,
      hasInput: flags.interactive && config?.OpenStdin === true,
      streams: { stdout: true, stderr: true },
      detachKeys: flags['detach-keys'],
      passesSignals: !hasTerminal,
      until: host?.AutoRemove === true ? 'removed' : 'next-exit',
      start: () => start(path),
    })
  },
})

async function inspect(context: CliContext, path: ContainerPath): Promise<ContainerInspectResponse> {
  return context.api().get(`${path}/json`)
}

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
