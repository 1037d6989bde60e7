import { familiarKey, parseReference, referenceKey } from '../../../api/engine/image-reference.ts'
import { ShoalError } from '../../../base/errors.ts'
import { confirm } from '../../ask.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { printProgress } from '../../output/progress-lines.ts'
import { refuseContentTrust, TRUST_FLAGS } from '../../registry/content-trust.ts'
import { encodeCredentials } from '../../registry/credential-store.ts'
import { storedCredentials } from '../../registry/pull-image.ts'
import { pluginPath } from './plugin-path.ts'

const PULL_FLAGS = {
  ...TRUST_FLAGS,
  'grant-all-permissions': toggle('Grant the privileges that the plugin requests, without asking'),
}

export const PLUGIN_INSTALL = command({
  usage: '[OPTIONS] PLUGIN [KEY=VALUE...]',
  examples: ['shoal plugin install vieux/sshfs'],
  words: [1],
  flags: { alias: text('Local name of the plugin'), disable: toggle('Do not enable the plugin'), ...PULL_FLAGS },
  run: async (context, { words: [remote = '', ...settings], flags, given }) => {
    refuseContentTrust(context, flags['disable-content-trust'], given)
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
    refuseContentTrust(context, flags['disable-content-trust'], given)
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

/**
 * Asks the user to grant a plugin's privileges, then pulls it through `path`, the install or upgrade route.
 * @returns the plugin's local name
 * @throws ShoalError `privileges-denied`, `api-error`
 */
async function pullPlugin(
  context: CliContext,
  path: string,
  query: { readonly remote: string; readonly name?: string | undefined },
  isGranted: boolean,
): Promise<string> {
  const { remote } = query
  const headers = { 'x-registry-auth': encodeCredentials(await storedCredentials(context, remote)) }
  const [api, request] = [context.api(), { headers, signal: context.signal }]
  const privileges =
    (await api.json('GET', '/plugins/privileges', {
      ...request,
      query: { remote },
    })) ?? []
  if (!isGranted && privileges.length > 0) {
    print(context, `Plugin "${remote}" is requesting the following privileges:`)
    for (const { Name = '', Value = [] } of privileges) print(context, ` - ${Name}: [${Value.join(' ')}]`)
    if (!(await confirm(context, 'Do you grant the above permissions?')))
      throw new ShoalError(
        'permission-denied',
        'privileges-denied',
        `permission denied while installing plugin ${remote}; answer y, or use --grant-all-permissions`,
      )
  }
  const response = await api.stream('POST', path, { ...request, query, body: privileges })
  await printProgress(context, response)
  return String(response.headers['docker-plugin-name'] ?? query.name ?? remote)
}
