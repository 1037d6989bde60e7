import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { size, toggle } from '../../command/flag.ts'
import { confirmPrune, printReclaimed, prune } from '../../prune.ts'

export const BUILDER_PRUNE = command({
  usage: '[OPTIONS]',
  examples: ['shoal builder prune --keep-storage 10g'],
  words: [0, 0],
  flags: {
    all: toggle('Accepted for compatibility: all unused build cache is removed anyway', { short: 'a' }),
    filter: filters('Filter the cache to remove, such as until=24h'),
    force: toggle('Do not ask for confirmation', { short: 'f' }),
    'keep-storage': size('Disk space to keep for the most recently used cache, such as 10g'),
  },
  run: async (context, { flags: { all, filter, force, 'keep-storage': kept } }) => {
    if (!(await confirmPrune(context, force, `This will remove all ${all ? '' : 'dangling '}build cache.`))) return
    const query = { all: all || undefined, 'keep-storage': kept || undefined, filters: filterQuery(filter) }
    printReclaimed(context, await prune(context, 'builds', query))
  },
})
