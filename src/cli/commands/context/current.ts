import { configFolder, readClientConfig, writeClientConfig } from '../../../client/config-folder.ts'
import { ContextStore, DEFAULT_CONTEXT } from '../../../client/context-store.ts'
import { currentContext, hostVariable } from '../../../client/resolve-endpoint.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'

export const CONTEXT_USE = command({
  usage: 'CONTEXT',
  examples: ['shoal context use tern', 'shoal context use default'],
  words: [1, 1],
  flags: {},
  run: async (context, { words: [name = ''] }) => {
    const folder = configFolder(context.environment)
    if (name !== DEFAULT_CONTEXT) await new ContextStore(folder).get(name)
    const { currentContext: before, ...config } = readClientConfig(folder)
    // Does not create a config file to select the default context.
    if (name !== (before ?? DEFAULT_CONTEXT))
      writeClientConfig(folder, name === DEFAULT_CONTEXT ? config : { ...config, currentContext: name })
    print(context, name)
    context.stderr.write(`Current context is now "${name}"\n`)
    const variable = hostVariable(context.environment)
    if (variable !== undefined)
      context.stderr.write(`Warning: ${variable} overrides the current context. Unset it, or use --context.\n`)
  },
})

export const CONTEXT_SHOW = command({
  usage: '',
  examples: ['shoal context show'],
  words: [0, 0],
  flags: {},
  run: async context => print(context, currentContext(context)),
})
