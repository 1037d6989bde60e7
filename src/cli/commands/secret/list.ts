import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { listFormat } from '../../container/user-settings.ts'
import { FORMAT_HELP, renderListOf } from '../../output/list.ts'
import { listConfigs, listSecrets } from '../../output/secret-list.ts'

const LIST_FLAGS = {
  filter: filters('Filter the list, such as name=db or label=tier', { short: 'f' }),
  format: text(FORMAT_HELP),
  quiet: toggle('Only show IDs', { short: 'q' }),
}

export const SECRET_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal secret ls'],
  words: [0, 0],
  flags: LIST_FLAGS,
  run: async (context, { flags }) => {
    const secrets = await context.api().get('/secrets', { filters: filterQuery(flags.filter) })
    const format = listFormat(context.environment, flags, 'secretFormat')
    print(context, renderListOf(listSecrets(secrets, context.clock.nowMs()), { ...flags, format }))
  },
})

export const CONFIG_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal config ls'],
  words: [0, 0],
  flags: LIST_FLAGS,
  run: async (context, { flags }) => {
    const configs = await context.api().get('/configs', { filters: filterQuery(flags.filter) })
    const format = listFormat(context.environment, flags, 'configFormat')
    print(context, renderListOf(listConfigs(configs, context.clock.nowMs()), { ...flags, format }))
  },
})
