import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { integer, toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { pluginPath } from './plugin-path.ts'

export const PLUGIN_ENABLE = command({
  usage: '[OPTIONS] PLUGIN',
  examples: ['shoal plugin enable vieux/sshfs'],
  words: [1, 1],
  flags: { timeout: integer('Seconds to wait until the plugin listens on its socket (default 30)') },
  run: async (context, { words: [name = ''], flags }) => {
    await context.api().post(`${pluginPath(name)}/enable`, undefined, { timeout: flags.timeout ?? 30 })
    print(context, name)
  },
})

export const PLUGIN_DISABLE = command({
  usage: '[OPTIONS] PLUGIN',
  examples: ['shoal plugin disable vieux/sshfs'],
  words: [1, 1],
  flags: { force: toggle('Disable the plugin even if volumes use it', { short: 'f' }) },
  run: async (context, { words: [name = ''], flags }) => {
    await context.api().post(`${pluginPath(name)}/disable`, undefined, { force: flags.force || undefined })
    print(context, name)
  },
})

export const PLUGIN_SET = command({
  usage: 'PLUGIN KEY=VALUE [KEY=VALUE...]',
  examples: ['shoal plugin set vieux/sshfs DEBUG=1'],
  words: [2],
  flags: {},
  run: async (context, { words: [name = '', ...settings] }) => {
    await context.api().post(`${pluginPath(name)}/set`, settings)
  },
})

export const PLUGIN_REMOVE = command({
  usage: '[OPTIONS] PLUGIN [PLUGIN...]',
  examples: ['shoal plugin rm vieux/sshfs'],
  words: [1],
  flags: { force: toggle('Remove the plugin even if it is enabled or volumes use it', { short: 'f' }) },
  run: async (context, { words, flags }) => {
    await forEach(context, words, async name => {
      await context.api().delete(pluginPath(name), { force: flags.force || undefined })
      return name
    })
  },
})
