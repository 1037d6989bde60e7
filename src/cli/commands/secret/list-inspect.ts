import type { Config, Secret } from '../../../api/engine/swarm-json.ts'
import { print } from '../../cli-context.ts'
import { command, type Command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { inspectEach } from '../../command/inspect.ts'
import { badUsage } from '../../command/parse.ts'
import { listFormat } from '../../container/user-settings.ts'
import { INSPECT_FORMAT_HELP } from '../../output/format.ts'
import { FORMAT_HELP, renderListOf } from '../../output/list.ts'
import { describeConfig, describeSecret, listConfigs, listSecrets } from '../../output/secret-list.ts'

const LIST_FLAGS = {
  filter: filters('Filter the list, such as name=db or label=tier', { short: 'f' }),
  format: text(FORMAT_HELP),
  quiet: toggle('Only show IDs', { short: 'q' }),
}

export const SECRET_INSPECT = inspectCommand<Secret>('secret', describeSecret)
export const CONFIG_INSPECT = inspectCommand<Config>('config', describeConfig)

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

function inspectCommand<Found>(kind: 'secret' | 'config', describe: (found: Found) => string): Command {
  const word = kind.toUpperCase()
  return command({
    usage: `[OPTIONS] ${word} [${word}...]`,
    examples: [`shoal ${kind} inspect --pretty web_settings`],
    words: [1],
    flags: {
      format: text(INSPECT_FORMAT_HELP, { short: 'f' }),
      pretty: toggle('Print a readable summary instead of JSON'),
    },
    run: async (context, { words, flags: { format, pretty } }) => {
      const get = async (name: string): Promise<Found> =>
        context.api().get(`/${kind}s/${encodeURIComponent(name)}`) as Promise<Found>
      if (pretty && format !== undefined && format !== 'pretty')
        throw badUsage('--pretty and --format are mutually exclusive')
      if (pretty || format === 'pretty') await forEach(context, words, async name => describe(await get(name)))
      else await inspectEach(context, words, format, get)
    },
  })
}
