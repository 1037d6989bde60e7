import { familiarKey, parseReference, referenceKey } from '../../../api/engine/image-reference.ts'
import { ShoalError } from '../../../base/errors.ts'
import { confirm } from '../../ask.ts'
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

export const PLUGIN_UPGRADE = command({
  usage: '[OPTIONS] PLUGIN [REMOTE]',
  examples: ['shoal plugin upgrade vieux/sshfs'],
  words: [1, 2],
  flags: { ...PULL_FLAGS, 'skip-remote-check': toggle('Do not ask when REMOTE differs from the installed reference') },
  run: async (context, { words: [name = '', asked], flags, given }) => {
    refuseTrust(context, flags['disable-content-trust'], given)
    const { Name, Enabled, PluginReference } = await context.api().get(`${pluginPath(name)}/json`)
    if (Enabled)
      throw new ShoalError(
        'conflict',
        'plugin-enabled',
        `the plugin must be disabled before upgrading: run "shoal plugin disable --force ${name}"`,
      )
    const [old, remote] = [shortReference(PluginReference), shortReference(asked ?? PluginReference)]
    print(context, `Upgrading plugin ${Name} from ${old} to ${remote}`)
    const question = 'Plugin images do not match, are you sure?'
    if (old !== remote && !flags['skip-remote-check'] && !(await confirm(context, question)))
      throw new ShoalError('cancelled', 'upgrade-cancelled', 'plugin upgrade has been cancelled')
    await pullPlugin(context, `${pluginPath(name)}/upgrade`, { remote }, flags['grant-all-permissions'])
    print(context, `Upgraded plugin ${Name} to ${remote}`)
  },
})

function shortReference(text: string): string {
  return familiarKey(referenceKey(parseReference(text)))
}
