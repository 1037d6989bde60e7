import { command } from '../../command/command.ts'
import { pluginPath } from './plugin-path.ts'

export const PLUGIN_SET = command({
  usage: 'PLUGIN KEY=VALUE [KEY=VALUE...]',
  words: [2],
  flags: {},
  run: async (context, { words: [name = '', ...settings] }) => {
    await context.api().post(`${pluginPath(name)}/set`, settings)
  },
})
