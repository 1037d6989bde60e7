import { command } from '../../../command/command.ts'
import { integer, text } from '../../../command/flag.ts'
import { forEach } from '../../../command/for-each.ts'
import { containerPath } from '../../../container/path-of.ts'

export const STOP_FLAGS = {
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
