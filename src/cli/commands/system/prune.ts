import type { Filters } from '../../../api/engine/filters.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { size, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { confirmPrune, printReclaimed, prune } from '../../prune.ts'

export const SYSTEM_PRUNE = command({
  usage: '[OPTIONS]',
  examples: ['shoal system prune', 'shoal system prune --all --filter until=168h'],
  words: [0, 0],
  flags: {
    all: toggle('Remove all images without containers, not only untagged (dangling) ones', { short: 'a' }),
    filter: filters('Filter what to remove, such as until=24h or label=tier'),
    force: toggle('Do not ask for confirmation', { short: 'f' }),
    volumes: toggle('Also remove unused anonymous volumes'),
  },
  run: async (context, { flags: { all, filter, force, volumes } }) => {
    if (volumes && filter['until'] !== undefined) throw badUsage('the "until" filter is not supported with --volumes')
    if (!(await confirmPrune(context, force, systemPruneWarning({ all, filter, volumes })))) return
    const query = { filters: filterQuery(filter) }
    let bytes = await prune(context, 'containers', query)
    await prune(context, 'networks', query)
    if (volumes) bytes += await prune(context, 'volumes', query)
    bytes += await prune(context, 'images', { filters: filterQuery({ ...filter, dangling: [String(!all)] }) })
    bytes += await prune(context, 'builds', { ...query, all: all || undefined })
    printReclaimed(context, bytes)
  },
})

function systemPruneWarning({
  all,
  filter,
  volumes,
}: {
  readonly all: boolean
  readonly filter: Filters
  readonly volumes: boolean
}): string {
  const conditions = Object.entries(filter).flatMap(([name, values]) => values.map(value => `  - ${name}=${value}`))
  return [
    'This will remove:',
    '  - all stopped containers',
    '  - all networks not used by at least one container',
    ...(volumes ? ['  - all anonymous volumes not used by at least one container'] : []),
    all ? '  - all images without at least one container associated to them' : '  - all dangling images',
    all ? '  - all build cache' : '  - unused build cache',
    ...(conditions.length === 0 ? [] : ['\n  Only objects that match these filters:', ...conditions]),
    '',
  ].join('\n')
}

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
