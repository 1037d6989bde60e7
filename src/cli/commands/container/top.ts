import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { renderTable } from '../../output/table.ts'
import { containerPath } from '../../container/container-path.ts'

/** Docker's `top` has wider columns than its lists. */
const COLUMN_MIN = 20

export const CONTAINER_TOP = command({
  usage: 'CONTAINER [PS OPTIONS]',
  examples: ['shoal top web'],
  words: [1],
  endsAtWord: true,
  flags: {},
  run: async (context, { words: [name = '', ...options] }) => {
    const { Titles: titles, Processes: processes } = await context.api().get(`${containerPath(name)}/top`, {
      ps_args: options.length === 0 ? undefined : options.join(' '),
    })
    print(context, renderTable(titles ?? [], processes ?? [], COLUMN_MIN))
  },
})
