import { command } from '../../../command/command.ts'
import { forEach } from '../../../command/for-each.ts'
import { containerPath } from '../../../container/path-of.ts'
import { STOP_FLAGS } from './stop.ts'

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
