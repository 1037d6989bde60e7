import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { KnownMachines } from '../../../machine/known-machines.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { badUsage, parseInput } from '../../command/parse.ts'
import { configFolder } from '../../../client/config-folder.ts'
import { ContextStore, DEFAULT_CONTEXT } from '../../../client/context-store.ts'
import { NAME_KINDS, type NameKind } from '../../describe/known-names.ts'
import type { FolderFlags } from '../compose/folder-stack.ts'

/** Time limit: the user is waiting for the completion. */
const TIMEOUT_MS = 1000

interface Named {
  readonly Name?: string
  readonly Names?: readonly string[]
  readonly RepoTags?: readonly string[] | null
  readonly Description?: { readonly Hostname?: string }
  readonly Spec?: { readonly Name?: string; readonly Labels?: Readonly<Record<string, string>> }
}
const namesFromSpec = ({ Spec }: Named): readonly (string | undefined)[] => [Spec?.Name]

/** For each kind of object: the API route that lists it, and a function that extracts the names of one listed item. */
const LISTS: Readonly<
  Record<
    Exclude<NameKind, 'contexts' | 'machines' | 'folder-services'>,
    readonly [path: string, names: (item: Named) => readonly (string | undefined)[]]
  >
> = {
  channels: ['/shoal/alerts', ({ Name }) => [Name]],
  configs: ['/configs', namesFromSpec],
  containers: ['/containers/json?all=true', ({ Names = [] }) => Names.map(name => name.replace(/^\//, ''))],
  images: ['/images/json', ({ RepoTags }) => (RepoTags ?? []).filter(tag => !tag.includes('<none>'))],
  networks: ['/networks', ({ Name }) => [Name]],
  nodes: ['/nodes', ({ Description }) => [Description?.Hostname]],
  secrets: ['/secrets', namesFromSpec],
  services: ['/services', namesFromSpec],
  stacks: ['/services', ({ Spec }) => [Spec?.Labels?.[STACK_LABEL]]],
  tokens: ['/shoal/tokens', ({ Name }) => [Name]],
  trusts: ['/shoal/trusts', ({ Name }) => [Name]],
  volumes: ['/volumes', ({ Name }) => [Name]],
}

/** Prints the names of objects for shell completion, one per line; nothing if the daemon does not answer. */
export const NAMES = command({
  usage: NAME_KINDS.join('|'),
  examples: ['shoal __names services'],
  words: [1, 1],
  flags: {},
  run: async (context, { words: [kind = ''] }) => {
    // For a flag with fixed choices, the completion script passes the choices themselves, as in `words:worker,manager`.
    if (kind.startsWith('words:')) return print(context, kind.slice('words:'.length).replaceAll(',', '\n'))
    if (!NAME_KINDS.some(name => name === kind)) throw badUsage(`unknown kind of names: ${kind}`)
    const timeout = context.clock.sleep(TIMEOUT_MS, context.signal).then(() => [])
    const names = await Promise.race([namesOf(context, kind as NameKind), timeout]).catch(() => [])
    print(context, [...new Set(names)].sort().join('\n'))
  },
})

async function namesOf(context: CliContext, kind: NameKind): Promise<readonly string[]> {
  if (kind === 'contexts')
    return [DEFAULT_CONTEXT, ...new ContextStore(configFolder(context.environment)).list().map(({ Name }) => Name)]
  if (kind === 'machines') return new KnownMachines(context.environment).list().map(({ Name }) => Name)
  if (kind === 'folder-services') {
    const { FOLDER_FLAGS, loadFolder } = await import('../compose/folder-stack.ts')
    const { model } = await loadFolder(
      context,
      parseInput({ flags: FOLDER_FLAGS }, ['--profile=*']).flags as FolderFlags,
    )
    return Object.keys(model.services)
  }
  const [path, read] = LISTS[kind]
  const answer = (await context.api().get(path)) as Named[] | Partial<Record<'Volumes' | 'Channels', Named[] | null>>
  const items = Array.isArray(answer) ? answer : (answer.Volumes ?? answer.Channels ?? [])
  return items.flatMap(read).filter(name => name !== undefined)
}
