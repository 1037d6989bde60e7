import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { listFormat } from '../../container/user-settings.ts'
import { FORMAT_HELP, renderListOf } from '../../output/list.ts'
import { listPlugins } from '../../output/plugin-list.ts'

export const PLUGIN_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal plugin ls'],
  words: [0, 0],
  flags: {
    filter: filters('Filter the list, such as enabled=true or capability=volumedriver', { short: 'f' }),
    format: text(FORMAT_HELP),
    'no-trunc': toggle('Do not truncate IDs and descriptions'),
    quiet: toggle('Only show IDs', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const plugins = await context.api().get('/plugins', { filters: filterQuery(flags.filter) })
    const format = listFormat(context.environment, flags, 'pluginsFormat')
    print(context, renderListOf(listPlugins(plugins, flags['no-trunc']), { ...flags, format }))
  },
})
