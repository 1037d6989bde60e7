import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { toggle } from '../../command/flag.ts'
import { confirmPrune, prune } from '../../prune.ts'

export const NETWORK_PRUNE = command({
  usage: '[OPTIONS]',
  examples: ['shoal network prune'],
  words: [0, 0],
  flags: {
    filter: filters('Filter what to remove, such as until=24h or label=tier'),
    force: toggle('Do not ask for confirmation', { short: 'f' }),
  },
  run: async (context, { flags: { filter, force } }) => {
    const warning = 'This will remove all custom networks not used by at least one container.'
    if (!(await confirmPrune(context, force, warning))) return
    await prune(context, 'networks', { filters: filterQuery(filter) })
  },
})
