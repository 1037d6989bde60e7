import { command } from '../../../command/command.ts'
import { filterQuery, filters } from '../../../command/flag-lists.ts'
import { toggle } from '../../../command/flag.ts'
import { confirmPrune, printReclaimed, prune } from '../../../prune.ts'

export const CONTAINER_PRUNE = command({
  usage: '[OPTIONS]',
  examples: ['shoal container prune --filter until=24h'],
  words: [0, 0],
  flags: {
    filter: filters('Filter the containers to remove, such as until=24h or label=temporary'),
    force: toggle('Do not ask for confirmation', { short: 'f' }),
  },
  run: async (context, { flags: { filter, force } }) => {
    if (!(await confirmPrune(context, force, 'This will remove all stopped containers.'))) return
    printReclaimed(context, await prune(context, 'containers', { filters: filterQuery(filter) }))
  },
})
