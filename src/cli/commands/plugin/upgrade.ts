import { familiarKey, parseReference, referenceKey } from '../../../api/engine/image-reference.ts'
import { ShoalError } from '../../../base/errors.ts'
import { confirm } from '../../ask.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { refuseTrust } from '../../registry/content-trust.ts'
import { pluginPath } from './plugin-path.ts'
import { PULL_FLAGS, pullPlugin } from './pull-plugin.ts'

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
