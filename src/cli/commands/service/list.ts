import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filtersOf } from '../../command/filter-query.ts'
import { text, texts, toggle } from '../../command/flag.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { listServices } from '../../output/service-list.ts'

export const SERVICE_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal service ls', 'shoal service ls --filter name=shop'],
  words: [0, 0],
  flags: {
    filter: texts('Filter the list, such as name=web or mode=global', { short: 'f', value: 'filter' }),
    format: text(FORMAT_HELP),
    quiet: toggle('Only show IDs', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const services = await context.api().get('/services', { status: true, filters: filtersOf(flags.filter) })
    print(context, renderList(listServices(services), flags))
  },
})
