import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { listFormat } from '../../container/user-settings.ts'
import { FORMAT_HELP, renderListOf } from '../../output/list.ts'
import { listNetworks } from '../../output/network-list.ts'

export const NETWORK_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal network ls', 'shoal network ls --filter driver=overlay'],
  words: [0, 0],
  flags: {
    filter: filters('Filter the list, such as driver=overlay or name=shop', { short: 'f' }),
    format: text(FORMAT_HELP),
    'no-trunc': toggle('Print IDs and long columns in full'),
    quiet: toggle('Only show IDs', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const query = { filters: filterQuery(flags.filter) }
    const networks = await context.api().get('/networks', query)
    const format = listFormat(context.environment, flags, 'networksFormat')
    print(context, renderListOf(listNetworks(networks, { noTrunc: flags['no-trunc'] }), { ...flags, format }))
  },
})
