import type { Plugin } from '../../../api/engine/plugin-json.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { inspectEach } from '../../command/inspect.ts'
import { listFormat } from '../../container/user-settings.ts'
import { INSPECT_FORMAT_HELP } from '../../output/format.ts'
import { compareNatural } from '../../output/human.ts'
import { FORMAT_HELP, renderListOf, type Listing } from '../../output/list.ts'
import { pluginPath } from './plugin-path.ts'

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

export const PLUGIN_INSPECT = command({
  usage: '[OPTIONS] PLUGIN [PLUGIN...]',
  examples: ['shoal plugin inspect vieux/sshfs'],
  words: [1],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
  run: async (context, { words, flags }) => {
    await inspectEach(context, words, flags.format, async name => context.api().get(`${pluginPath(name)}/json`))
  },
})

type PluginRow = Readonly<Record<'ID' | 'Name' | 'Description' | 'PluginReference', string>> & {
  readonly Enabled: boolean
}

const DESCRIPTION_WIDTH = 45

function listPlugins(plugins: readonly Plugin[], noTrunc: boolean): Listing<PluginRow> {
  return {
    columns: [
      ['ID', 'ID'],
      ['NAME', 'Name'],
      ['DESCRIPTION', 'Description'],
      ['ENABLED', 'Enabled'],
    ],
    headings: { PluginReference: 'IMAGE' },
    rows: plugins
      .map(({ Id, Name, Config, Enabled, PluginReference }) => {
        const text = Config.Description.replace(/[\r\n]/g, '')
        const isCut = !noTrunc && text.length > DESCRIPTION_WIDTH
        const Description = isCut ? `${text.slice(0, DESCRIPTION_WIDTH - 1)}…` : text
        return { ID: noTrunc ? Id : Id.slice(0, 12), Name, Description, Enabled, PluginReference }
      })
      .sort((a, b) => compareNatural(a.Name, b.Name)),
  }
}
