import type { DescribedCommand } from './described.ts'

/** The kinds of objects whose names shell completion can offer. */
export const NAME_KINDS = [
  'channels',
  'configs',
  'containers',
  'contexts',
  'folder-services',
  'images',
  'machines',
  'networks',
  'nodes',
  'secrets',
  'services',
  'stacks',
  'tokens',
  'trusts',
  'volumes',
] as const
export type NameKind = (typeof NAME_KINDS)[number]
/** What completes a flag's value: names, or a list of words. Without words, the shell offers files. */
export type ValueKind = NameKind | `words:${string}`

/** The kind of object that each placeholder of a usage line stands for. */
const PLACEHOLDERS: Readonly<Record<string, NameKind>> = {
  CONFIG: 'configs',
  CONTAINER: 'containers',
  CONTEXT: 'contexts',
  IMAGE: 'images',
  SOURCE_IMAGE: 'images',
  MACHINE: 'machines',
  NETWORK: 'networks',
  NODE: 'nodes',
  SECRET: 'secrets',
  SERVICE: 'services',
  STACK: 'stacks',
  VOLUME: 'volumes',
}
/** The kind of name that a command takes, where the placeholder in its usage line does not identify it. */
const KINDS_BY_COMMAND: Readonly<Record<string, NameKind>> = {
  'alert rm': 'channels',
  'alert test': 'channels',
  'task why': 'services',
  'token rm': 'tokens',
  'trust rm': 'trusts',
}

/** Flags whose value is an object's name. A key is a flag name, optionally preceded by a group or a command. */
const KINDS_BY_FLAG: Readonly<Record<string, NameKind>> = {
  network: 'networks',
  'network-add': 'networks',
  'network-rm': 'networks',
  secret: 'secrets',
  'secret-add': 'secrets',
  'secret-rm': 'secrets',
  config: 'configs',
  'config-add': 'configs',
  'config-rm': 'configs',
  'volumes-from': 'containers',
  image: 'images',
  node: 'nodes',
  stack: 'stacks',
  'project-name': 'stacks',
  'context from': 'contexts',
  'machine to': 'contexts',
  'volume from': 'nodes',
  'volume move to': 'nodes',
}

/**
 * The kind of object whose names complete a command's arguments. Undefined if there is none, or if the argument may
 * name a new object, as in `network create` or `stack deploy`.
 */
export function kindOfWords({ names: [name = ''], usage }: DescribedCommand): NameKind | undefined {
  const takesNewName = /^(network|volume|secret|config|context|stack) (create|import|deploy)$/.test(name)
  const [word = ''] = /[A-Z_]{2,}/.exec(usage.replace('[OPTIONS]', '')) ?? []
  if (word === 'SERVICE' && /^(up$|compose )/.test(name)) return 'folder-services'
  return takesNewName ? undefined : (KINDS_BY_COMMAND[name] ?? PLACEHOLDERS[word])
}

/** Pairs such as `--network` and `networks`, for each spelling of the flags that take a value. */
export function kindsOfFlags({
  names: [command = ''],
  flags,
}: DescribedCommand): readonly (readonly [flag: string, kind: ValueKind])[] {
  return flags.flatMap(({ name, short, value, help }) => {
    const kind: ValueKind =
      KINDS_BY_FLAG[`${command} ${name}`] ??
      KINDS_BY_FLAG[`${command.split(' ')[0]} ${name}`] ??
      KINDS_BY_FLAG[name] ??
      `words:${choicesIn(help).join()}`
    return value === ''
      ? []
      : [`--${name}`, ...(short === undefined ? [] : [`-${short}`])].map(flag => [flag, kind] as const)
  })
}

/**
 * The choices that a flag's help text lists, as in "Role: worker or manager". Phrases such as "a Go template" are left
 * out.
 */
function choicesIn(help: string): readonly string[] {
  const [, list = ''] = /: ((?:[a-z-]+, )*[a-z-]+ or [^(;]+)/.exec(help) ?? []
  return list
    .trim()
    .split(/, | or /)
    .filter(word => /^[a-z-]+$/.test(word))
}
