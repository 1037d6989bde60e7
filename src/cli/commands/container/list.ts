import { print, printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { integer, text, texts, toggle } from '../../command/flag.ts'
import { readUserSettings } from '../../container/user-settings.ts'
import { listContainers } from '../../output/container-list.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { filtersOf } from '../../command/flag-lists.ts'

export const CONTAINER_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal ps', 'shoal ps -a --filter status=exited', "shoal ps --format 'table {{.Names}}\\t{{.Status}}'"],
  words: [0, 0],
  flags: {
    all: toggle('Show all containers, not only running ones', { short: 'a' }),
    filter: texts('Filter the list, such as name=web or status=exited', { short: 'f', value: 'filter' }),
    format: text(FORMAT_HELP),
    last: integer('Show the N most recently created containers, running or not', { short: 'n' }),
    latest: toggle('Show the most recently created container, running or not', { short: 'l' }),
    'no-trunc': toggle('Do not truncate IDs and commands'),
    quiet: toggle('Only show IDs', { short: 'q' }),
    size: toggle('Show the size of containers on disk', { short: 's' }),
  },
  run: async (context, { flags }) => {
    const containers = await context.api().get('/containers/json', {
      all: flags.all,
      limit: flags.latest ? 1 : flags.last,
      size: flags.size || flags.format?.includes('.Size'),
      filters: filtersOf(flags.filter),
    })
    const listing = listContainers(containers, context.clock.nowMs(), {
      noTrunc: flags['no-trunc'],
      hasSize: flags.size,
    })
    print(
      context,
      renderList(listing, {
        quiet: flags.quiet,
        format: flags.format ?? readUserSettings(context.environment).psFormat,
      }),
    )
    if (context.stdout.isTTY !== true || flags.quiet || flags.format !== undefined) return
    if (containers.some(({ Labels }) => Labels?.['com.docker.swarm.task.id'] !== undefined))
      printError(
        context,
        'These are the containers of one node. For the cluster: shoal service ls, shoal stack ps STACK',
      )
  },
})
