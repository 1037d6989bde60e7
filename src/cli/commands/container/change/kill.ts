import { command } from '../../../command/command.ts'
import { text } from '../../../command/flag.ts'
import { forEach } from '../../../command/for-each.ts'
import { containerPath } from '../../../container/path-of.ts'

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
