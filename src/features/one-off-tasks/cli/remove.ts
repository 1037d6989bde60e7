import { command } from '../../../cli/command/command.ts'
import { forEach } from '../../../cli/command/for-each.ts'

export const TASK_REMOVE = command({
  usage: 'TASK [TASK...]',
  words: [1],
  flags: {},
  run: async (context, { words }) =>
    forEach(context, words, async ref => {
      await context.api().delete(`/shoal/one-offs/${encodeURIComponent(ref)}`)
      return ref
    }),
})
