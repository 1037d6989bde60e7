import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { pathOf } from '../../container/path-of.ts'

/** Letters by the API's numbers: changed, added, deleted. */
const KINDS = ['C', 'A', 'D']

export const CONTAINER_DIFF = command({
  usage: 'CONTAINER',
  examples: ['shoal diff web'],
  words: [1, 1],
  flags: {},
  run: async (context, { words: [name = ''] }) => {
    const changes = await context.api().get(`${pathOf(name)}/changes`)
    print(context, (changes ?? []).map(({ Kind, Path }) => `${KINDS[Kind ?? 0] ?? ''} ${Path ?? ''}`).join('\n'))
  },
})
