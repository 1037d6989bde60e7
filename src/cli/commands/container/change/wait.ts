import { command } from '../../../command/command.ts'
import { forEach } from '../../../command/for-each.ts'
import { containerPath } from '../../../container/path-of.ts'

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
