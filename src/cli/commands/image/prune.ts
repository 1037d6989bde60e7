import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { toggle } from '../../command/flag.ts'
import { confirmPrune, printReclaimed, prune } from '../../prune.ts'

export const IMAGE_PRUNE = command({
  usage: '[OPTIONS]',
  examples: ['shoal image prune', 'shoal image prune --all --filter until=168h'],
  words: [0, 0],
  flags: {
    all: toggle('Remove all images without containers, not only untagged (dangling) ones', { short: 'a' }),
    filter: filters('Filter what to remove, such as until=24h or label=tier'),
    force: toggle('Do not ask for confirmation', { short: 'f' }),
  },
  run: async (context, { flags: { all, filter, force } }) => {
    const removed = all ? 'all images without at least one container associated to them' : 'all dangling images'
    if (!(await confirmPrune(context, force, `This will remove ${removed}.`))) return
    const given = { ...filter, dangling: [...(filter['dangling'] ?? []), String(!all)] }
    printReclaimed(context, await prune(context, 'images', { filters: filterQuery(given) }))
  },
})
