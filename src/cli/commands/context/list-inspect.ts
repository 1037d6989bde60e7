import { configFolder } from '../../../client/config-folder.ts'
import { ContextStore, DEFAULT_CONTEXT } from '../../../client/context-store.ts'
import { currentContext, defaultHost, hostVariable } from '../../../client/resolve-endpoint.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { inspectPretty } from '../../command/inspect.ts'
import { INSPECT_FORMAT_HELP } from '../../output/format.ts'
import { truncate } from '../../output/human.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'

const ERROR_LENGTH = 45

export const CONTEXT_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal context ls'],
  words: [0, 0],
  flags: { format: text(FORMAT_HELP), quiet: toggle('Only show names', { short: 'q' }) },
  run: async (context, { flags }) => {
    const current = currentContext(context)
    const stored = new ContextStore(configFolder(context.environment)).list()
    const isCurrentMissing = current !== DEFAULT_CONTEXT && !stored.some(({ Name }) => Name === current)
    const rows = [
      rowOf(DEFAULT_CONTEXT, 'From -H, DOCKER_HOST, or the default socket', defaultHost(context)),
      ...[
        ...stored.map(({ Name, Metadata, Endpoints }) =>
          rowOf(Name, Metadata.Description ?? '', Endpoints['docker']?.Host ?? ''),
        ),
        ...(isCurrentMissing ? [rowOf(current, '', '', `context "${current}" not found`)] : []),
      ].sort((one, other) => (one.Name < other.Name ? -1 : 1)),
    ].map(row => ({ ...row, Current: row.Name === current }))
    const columns = [
      ['NAME', (row: (typeof rows)[number]) => `${row.Name}${row.Current ? ' *' : ''}`],
      ['DESCRIPTION', 'Description'],
      ['DOCKER ENDPOINT', 'DockerEndpoint'],
      ['ERROR', (row: (typeof rows)[number]) => truncate(row.Error, ERROR_LENGTH)],
    ] as const
    print(context, renderList({ columns, rows }, { ...flags, idField: 'Name' }))
    const variable = hostVariable(context.environment)
    if (!flags.quiet && current === DEFAULT_CONTEXT && variable !== undefined && stored.length > 0)
      context.stderr.write(`Warning: ${variable} overrides the current context. Unset it, or use --context.\n`)
  },
})

function rowOf(Name: string, Description: string, DockerEndpoint: string, Error = '') {
  return { Name, Description, DockerEndpoint, Error }
}

export const CONTEXT_INSPECT = command({
  usage: '[OPTIONS] [CONTEXT...]',
  examples: ['shoal context inspect tern'],
  words: [0],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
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
