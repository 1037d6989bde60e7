import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { refuseTrust } from '../../registry/content-trust.ts'
import { pluginPath } from './plugin-path.ts'
import { PULL_FLAGS, pullPlugin } from './pull-plugin.ts'

export const PLUGIN_INSTALL = command({
  usage: '[OPTIONS] PLUGIN [KEY=VALUE...]',
  examples: ['shoal plugin install vieux/sshfs'],
  words: [1],
  flags: { alias: text('Local name of the plugin'), disable: toggle('Do not enable the plugin'), ...PULL_FLAGS },
  run: async (context, { words: [remote = '', ...settings], flags, given }) => {
    refuseTrust(context, flags['disable-content-trust'], given)
    const api = context.api()
    const query = { remote, name: flags.alias }
    const path = pluginPath(await pullPlugin(context, '/plugins/pull', query, flags['grant-all-permissions']))
    try {
      if (settings.length > 0) await api.post(`${path}/set`, settings)
      if (!flags.disable) await api.post(`${path}/enable`, undefined, { timeout: 0 })
    } catch (error) {
      // Remove the plugin, so that the command can be repeated with corrected settings.
      await api.delete(path).catch(() => undefined)
      throw error
    }
    print(context, `Installed plugin ${remote}`)
  },
})
