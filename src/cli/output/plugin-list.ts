import type { Plugin } from '../../api/engine/plugin-json.ts'
import { compareNatural } from './human.ts'
import type { Listing } from './list.ts'

type PluginRow = Readonly<Record<'ID' | 'Name' | 'Description' | 'PluginReference', string>> & {
  readonly Enabled: boolean
}

const DESCRIPTION_WIDTH = 45

/** The table of plugins, sorted by name. */
export function listPlugins(plugins: readonly Plugin[], noTrunc: boolean): Listing<PluginRow> {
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
