import type { PluginConfig, PluginSettable, PluginSettings } from '../../../src/api/engine/plugin-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'

/** The one field that can be set in each kind of entry. */
const FIELDS = { env: 'value', mount: 'source', device: 'path', args: 'value' } as const
type Kind = keyof typeof FIELDS

/** A value that the user has set. Kept apart from the defaults, so that an upgrade brings new defaults. */
export interface Assignment {
  readonly kind: Kind
  readonly name: string
  readonly value: string
}

/**
 * Merges the arguments of `plugin set`, NAME[.FIELD][=VALUE], into the earlier assignments.
 * @throws `invalid-plugin-setting` (invalid-argument), with dockerd's messages
 */
export function assign(
  config: PluginConfig,
  earlier: readonly Assignment[],
  words: readonly string[],
): readonly Assignment[] {
  const all = [...earlier, ...words.map(word => parseAssignment(config, word))]
  return [...new Map(all.map(each => [`${each.kind} ${each.name}`, each])).values()]
}

/** The assignments that another version of the plugin accepts. */
export function stillSettable(config: PluginConfig, assignments: readonly Assignment[]): readonly Assignment[] {
  return assignments.filter(({ kind, name }) =>
    entriesOf(config).some(
      ([each, entry]) => each === kind && entry.Name === name && entry.Settable?.includes(FIELDS[kind]) === true,
    ),
  )
}

/** The defaults of config.json with the assignments applied. */
export function settingsOf(config: PluginConfig, assignments: readonly Assignment[]): PluginSettings {
  const assigned = (kind: Kind, name: string): string | undefined =>
    assignments.find(each => each.kind === kind && each.name === name)?.value
  return {
    Args: assigned('args', config.Args.Name)?.split(' ') ?? config.Args.Value ?? [],
    Devices: (config.Linux.Devices ?? []).map(each => ({ ...each, Path: assigned('device', each.Name) ?? each.Path })),
    Env: (config.Env ?? []).flatMap(({ Name, Value }) => {
      const value = assigned('env', Name) ?? Value
      return value === null ? [] : `${Name}=${value}`
    }),
    Mounts: (config.Mounts ?? []).map(each => ({ ...each, Source: assigned('mount', each.Name) ?? each.Source })),
  }
}

function parseAssignment(config: PluginConfig, word: string): Assignment {
  const [key = '', ...rest] = word.split('=')
  if (key === '') throw invalid('invalid format, must be <name>[.<field>][=<value>]')
  const dot = key.lastIndexOf('.')
  const [name, asked] = dot > 0 ? [key.slice(0, dot), key.slice(dot + 1)] : [key, '']
  const found = entriesOf(config).find(([, entry]) => entry.Name === name)
  if (found === undefined) throw invalid(`setting ${JSON.stringify(name)} not found in the plugin configuration`)
  const [kind, { Settable }] = found
  const settable = Settable ?? []
  if (asked === '' && settable.length > 1) throw invalid('multiple fields are settable, one must be specified')
  const field = asked === '' ? (settable[0] ?? '') : asked
  if (field !== FIELDS[kind] || !settable.includes(field))
    throw invalid(`${JSON.stringify(field === '' ? name : `${name}.${field}`)} is not settable`)
  // A mount or device without a default was not among the privileges that the user granted.
  if (kind === 'mount' && config.Mounts?.find(each => each.Name === name)?.Source === null)
    throw invalid('plugin config has no mount source')
  if (kind === 'device' && config.Linux.Devices?.find(each => each.Name === name)?.Path === null)
    throw invalid('plugin config has no device path')
  return { kind, name, value: rest.join('=') }
}

/** All entries of the configuration, in the order in which a name is looked up. */
function entriesOf({ Env, Mounts, Linux, Args }: PluginConfig): readonly (readonly [Kind, PluginSettable])[] {
  return [
    ...(Env ?? []).map(entry => ['env', entry] as const),
    ...(Mounts ?? []).map(entry => ['mount', entry] as const),
    ...(Linux.Devices ?? []).map(entry => ['device', entry] as const),
    ['args', Args],
  ]
}

function invalid(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'invalid-plugin-setting', message)
}
