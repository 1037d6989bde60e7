import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { containerPath } from '../../container/path-of.ts'

/** Letters for changed, added and deleted, indexed by the API's `Kind`. */
const CHANGE_LETTERS = ['C', 'A', 'D']

export const CONTAINER_DIFF = command({
  usage: 'CONTAINER',
  examples: ['shoal diff web'],
  words: [1, 1],
  flags: {},
  run: async (context, { words: [name = ''] }) => {
    const changes = await context.api().get(`${containerPath(name)}/changes`)
    print(
      context,
      (changes ?? []).map(({ Kind, Path }) => `${CHANGE_LETTERS[Kind ?? 0] ?? ''} ${Path ?? ''}`).join('\n'),
    )
  },
})
