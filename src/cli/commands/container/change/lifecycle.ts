import { command, type Command } from '../../../command/command.ts'
import { integer, text } from '../../../command/flag.ts'
import { forEach } from '../../../command/for-each.ts'
import { containerPath } from '../../../container/container-path.ts'

const STOP_FLAGS = {
  signal: text('Signal that stops the container, such as SIGINT', { short: 's' }),
  time: integer('Alias of --timeout', { isHidden: true }),
  timeout: integer('Seconds to wait for a container to stop before killing it; -1 for no limit', { short: 't' }),
}

export const CONTAINER_STOP = command({
  usage: '[OPTIONS] CONTAINER [CONTAINER...]',
  examples: ['shoal stop web', 'shoal stop --timeout 60 db'],
  words: [1],
  flags: STOP_FLAGS,
  run: (context, { words, flags: { signal, time, timeout } }) =>
    forEach(context, words, async name => {
      await context.api().post(`${containerPath(name)}/stop`, undefined, { signal, t: timeout ?? time })
      return name
    }),
})

export const CONTAINER_KILL = command({
  usage: '[OPTIONS] CONTAINER [CONTAINER...]',
  examples: ['shoal kill web', 'shoal kill --signal HUP web'],
  words: [1],
  flags: { signal: text('Signal to send (default KILL)', { short: 's' }) },
  run: (context, { words, flags: { signal } }) =>
    forEach(context, words, async name => {
      await context.api().post(`${containerPath(name)}/kill`, undefined, { signal })
      return name
    }),
})

export const CONTAINER_PAUSE = pauseCommand('pause')
export const CONTAINER_UNPAUSE = pauseCommand('unpause')

function pauseCommand(action: 'pause' | 'unpause'): Command {
  return command({
    usage: 'CONTAINER [CONTAINER...]',
    examples: [`shoal ${action} web`],
    words: [1],
    flags: {},
    run: (context, { words }) =>
      forEach(context, words, async name => {
        await context.api().post(`${containerPath(name)}/${action}`)
        return name
      }),
  })
}

export const CONTAINER_RESTART = command({
  usage: '[OPTIONS] CONTAINER [CONTAINER...]',
  examples: ['shoal restart web'],
  words: [1],
  flags: STOP_FLAGS,
  run: (context, { words, flags: { signal, time, timeout } }) =>
    forEach(context, words, async name => {
      await context.api().post(`${containerPath(name)}/restart`, undefined, { signal, t: timeout ?? time })
      return name
    }),
})

export const CONTAINER_WAIT = command({
  usage: 'CONTAINER [CONTAINER...]',
  examples: ['shoal wait migrate'],
  words: [1],
  flags: {},
  run: (context, { words }) =>
    forEach(context, words, async name => {
      const { signal } = context
      const end = await context.api().json('POST', `${containerPath(name)}/wait`, { signal })
      return String(end.StatusCode ?? 0)
    }),
})
