import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { badUsage } from '../../command/parse.ts'
import { confirmPrune, printReclaimed, prune } from '../../prune.ts'

export const VOLUME_REMOVE = command({
  usage: '[OPTIONS] VOLUME [VOLUME...]',
  examples: ['shoal volume rm uploads'],
  words: [1],
  flags: { force: toggle('Ignore missing volumes', { short: 'f' }) },
  run: async (context, { words, flags }) => {
    await forEach(context, words, async name => {
      await context.api().delete(`/volumes/${encodeURIComponent(name)}`, { force: flags.force || undefined })
      return name
    })
  },
})

export const VOLUME_PRUNE = command({
  usage: '[OPTIONS]',
  examples: ['shoal volume prune'],
  words: [0, 0],
  flags: {
    all: toggle('Also remove unused named volumes', { short: 'a' }),
    filter: filters('Filter the volumes to remove, such as label=tier'),
    force: toggle('Do not ask for confirmation', { short: 'f' }),
  },
  run: async (context, { flags: { all, filter, force } }) => {
    if (all && filter['all'] !== undefined) throw badUsage('--all and --filter all=… are mutually exclusive')
    const removed = `all ${all ? '' : 'anonymous '}local volumes not used by at least one container`
    if (!(await confirmPrune(context, force, `This will remove ${removed}.`))) return
    const pruneFilters = all ? { ...filter, all: ['true'] } : filter
    printReclaimed(context, await prune(context, 'volumes', { filters: filterQuery(pruneFilters) }))
  },
})
