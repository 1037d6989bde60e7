import { command } from '../../../command/command.ts'
import { containerPath } from '../../../container/path-of.ts'

export const CONTAINER_RENAME = command({
  usage: 'CONTAINER NEW_NAME',
  examples: ['shoal rename web web-old'],
  words: [2, 2],
  flags: {},
  run: async (context, { words: [name = '', to = ''] }) => {
    await context.api().post(`${containerPath(name)}/rename`, undefined, { name: to })
  },
})
