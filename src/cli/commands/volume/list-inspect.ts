import { print, printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { inspectEach } from '../../command/inspect.ts'
import { listFormat } from '../../container/user-settings.ts'
import { INSPECT_FORMAT_HELP } from '../../output/format.ts'
import { FORMAT_HELP, renderListOf } from '../../output/list.ts'
import { listClusterVolumes, listVolumes } from '../../output/volume-list.ts'

export const VOLUME_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal volume ls', 'shoal volume ls --filter dangling=true'],
  words: [0, 0],
  flags: {
    cluster: toggle('Only show cluster volumes, with their availability and status'),
    filter: filters('Filter the list, such as dangling=true or name=data', { short: 'f' }),
    format: text(FORMAT_HELP),
    quiet: toggle('Only show names', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const query = { filters: filterQuery(flags.filter) }
    const { Volumes, Warnings } = await context.api().get('/volumes', query)
    for (const warning of Warnings ?? []) printError(context, `WARNING: ${warning}`)
    const format = listFormat(context.environment, flags, 'volumesFormat')
    print(
      context,
      renderListOf((flags.cluster ? listClusterVolumes : listVolumes)(Volumes ?? []), {
        ...flags,
        format,
        idField: 'Name',
      }),
    )
  },
})

export const VOLUME_INSPECT = command({
  usage: '[OPTIONS] VOLUME [VOLUME...]',
  examples: ['shoal volume inspect shop_data'],
  words: [1],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
  run: async (context, { words, flags }) => {
    await inspectEach(context, words, flags.format, async name =>
      context.api().get(`/volumes/${encodeURIComponent(name)}`),
    )
  },
})
