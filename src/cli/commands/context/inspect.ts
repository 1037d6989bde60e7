import type { CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { inspectPretty } from '../../command/inspect.ts'
import { configFolder } from '../../../client/config-folder.ts'
import { ContextStore, DEFAULT_CONTEXT } from '../../../client/context-store.ts'
import { currentContext, defaultHost } from '../../../client/resolve-endpoint.ts'
import { INSPECT_FORMAT } from '../../output/format.ts'

export const CONTEXT_INSPECT = command({
  usage: '[OPTIONS] [CONTEXT...]',
  examples: ['shoal context inspect tern'],
  words: [0],
  flags: { format: text(INSPECT_FORMAT, { short: 'f' }) },
  run: async (context, { words, flags: { format } }) =>
    inspectPretty(
      context,
      words.length === 0 ? [currentContext(context)] : words,
      { format, pretty: false },
      { get: async name => describeContext(context, name), describe: () => '' },
    ),
})

async function describeContext(context: CliContext, name: string): Promise<unknown> {
  if (name === DEFAULT_CONTEXT)
    return {
      Name: name,
      Metadata: {},
      Endpoints: { docker: { Host: defaultHost(context), SkipTLSVerify: false } },
      TLSMaterial: {},
      Storage: { MetadataPath: '<IN MEMORY>', TLSPath: '<IN MEMORY>' },
    }
  const store = new ContextStore(configFolder(context.environment))
  const { Name, Metadata, Endpoints } = await store.get(name)
  const files = Object.keys(await store.tlsOf(name)).sort()
  return {
    Name,
    Metadata,
    Endpoints,
    TLSMaterial: files.length === 0 ? {} : { docker: files },
    Storage: await store.pathsOf(name),
  }
}
