import { ShoalError } from '../../../base/errors.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { configFolder, readClientConfig, writeClientConfig } from '../../../client/config-folder.ts'
import { ContextStore, DEFAULT_CONTEXT } from '../../../client/context-store.ts'
import { currentContext } from '../../../client/resolve-endpoint.ts'

export const CONTEXT_REMOVE = command({
  usage: '[OPTIONS] CONTEXT [CONTEXT...]',
  examples: ['shoal context rm tern'],
  words: [1],
  flags: { force: toggle('Also remove the current context, and ignore missing ones', { short: 'f' }) },
  run: async (context, { words, flags: { force } }) => {
    const folder = configFolder(context.environment)
    const store = new ContextStore(folder)
    await forEach(context, words, async name => {
      if (name === DEFAULT_CONTEXT)
        throw new ShoalError('invalid-argument', 'bad-context-name', 'context "default" cannot be removed')
      if (!force) await store.get(name)
      if (name === currentContext(context) && !force)
        throw new ShoalError(
          'failed-precondition',
          'context-in-use',
          `context "${name}" is in use: switch to another one first, or use --force`,
        )
      await store.remove(name)
      const { currentContext: configuredContext, ...config } = readClientConfig(folder)
      if (configuredContext === name) writeClientConfig(folder, config)
      return name
    })
  },
})
