import { isAbsolute } from 'node:path'
import type { PluginConfig, PluginPrivilege, PluginSettable } from '../../../src/api/engine/plugin-json.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'

/** Limit for config.json, which is kept in memory; real ones have a few KiB. */
export const CONFIG_BYTES_MAX = 1024 * 1024

/** Plugin types that Shoal calls, by the middle part of "docker.volumedriver/1.0". */
const CAPABILITIES = ['volumedriver', 'csicontroller', 'csinode'] as const

export type PluginCapability = (typeof CAPABILITIES)[number]

/** Reads config.json as Go does: names in any case, null as absent. @throws `invalid-plugin-config` */
export function parsePluginConfig(bytes: Uint8Array): PluginConfig {
  let document: unknown
  try {
    document = JSON.parse(Buffer.from(bytes).toString())
  } catch (error) {
    throw invalidConfig(`failed to parse config: ${messageOf(error)}`)
  }
  const top = new Fields(document, '')
  const [args, api, linux] = [top.object('Args'), top.object('Interface'), top.object('Linux')]
  const [user, rootfs] = [top.object('User'), top.object('rootfs')]
  const [scheme, uid, gid] = [api.text('ProtocolScheme'), user.number('UID'), user.number('GID')]
  return {
    Args: { ...settable(args), Value: args.texts('Value') },
    Description: top.text('Description'),
    Documentation: top.text('Documentation'),
    Entrypoint: top.texts('Entrypoint'),
    Env: top.objects('Env', env => ({ ...settable(env), Value: env.optionalText('Value') })),
    Interface: {
      ...(scheme === '' ? {} : { ProtocolScheme: scheme }),
      Socket: api.text('Socket'),
      Types: api.texts('Types'),
    },
    IpcHost: top.flag('IpcHost'),
    Linux: {
      AllowAllDevices: linux.flag('AllowAllDevices'),
      Capabilities: linux.texts('Capabilities'),
      Devices: linux.objects('Devices', device => ({ ...settable(device), Path: device.optionalText('Path') })),
    },
    Mounts: top.objects('Mounts', mount => ({
      ...settable(mount),
      Destination: mount.text('Destination'),
      Options: mount.texts('Options'),
      Source: mount.optionalText('Source'),
      Type: mount.text('Type'),
    })),
    Network: { Type: top.object('Network').text('Type') },
    PidHost: top.flag('PidHost'),
    PropagatedMount: top.text('PropagatedMount'),
    User: { ...(gid === 0 ? {} : { GID: gid }), ...(uid === 0 ? {} : { UID: uid }) },
    WorkDir: top.text('WorkDir'),
    rootfs: { diff_ids: rootfs.texts('diff_ids'), type: rootfs.text('type') },
  }
}

/** The capabilities of a plugin's types: "volumedriver" for "docker.volumedriver/1.0". */
export function capabilitiesOf({ Interface }: PluginConfig): readonly string[] {
  return (Interface.Types ?? []).map(capabilityOf)
}

/** @throws `unsupported-plugin-type` (not-implemented), `invalid-plugin-config` */
export function checkRunnable(name: string, config: PluginConfig): void {
  const { Types, Socket } = config.Interface
  const supported = CAPABILITIES.map(capability => `docker.${capability}/1.0`)
  const others = (Types ?? []).filter(type => !supported.includes(type))
  if (others.length > 0)
    throw new ShoalError(
      'not-implemented',
      'unsupported-plugin-type',
      `plugin ${name} has the type ${others.join(', ')}, which is not supported; supported types: ` +
        supported.join(', '),
    )
  const refuse = (fault: string): never => {
    throw invalidConfig(`config.json of plugin ${name}: ${fault}`)
  }
  if ((Types ?? []).length === 0) refuse('interface.types is empty')
  if (Socket === '' || Socket.split('/').includes('..')) refuse('interface.socket must be a file name')
  if ((config.Entrypoint ?? []).length + (config.Args.Value ?? []).length === 0) refuse('entrypoint is empty')
  if (config.PropagatedMount !== '' && !isAbsolute(config.PropagatedMount))
    refuse('propagatedMount must be an absolute path')
}

export function invalidConfig(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'invalid-plugin-config', message)
}

function capabilityOf(type: string): string {
  const [qualified = ''] = type.split('/')
  return qualified.slice(qualified.lastIndexOf('.') + 1)
}

function settable(fields: Fields): PluginSettable {
  return { Description: fields.text('Description'), Name: fields.text('Name'), Settable: fields.texts('Settable') }
}

/** Typed access to a JSON object whose names match in any case. */
class Fields {
  readonly #values: ReadonlyMap<string, unknown>
  readonly #path: string

  constructor(value: unknown, path: string) {
    if (typeof value !== 'object' || Array.isArray(value)) throw mismatch(path.slice(0, -1) || 'it', 'an object')
    this.#values = new Map(Object.entries(value ?? {}).map(([name, each]) => [name.toLowerCase(), each]))
    this.#path = path
  }

  optionalText(name: string): string | null {
    return this.#read<string>(name, 'a string', value => typeof value === 'string')
  }
  text(name: string): string {
    return this.optionalText(name) ?? ''
  }
  flag(name: string): boolean {
    return this.#read<boolean>(name, 'true or false', value => typeof value === 'boolean') ?? false
  }
  number(name: string): number {
    return this.#read<number>(name, 'an integer', Number.isSafeInteger) ?? 0
  }
  texts(name: string): readonly string[] | null {
    const areTexts = (value: unknown): boolean => Array.isArray(value) && value.every(each => typeof each === 'string')
    return this.#read<readonly string[]>(name, 'a list of strings', areTexts)
  }
  object(name: string): Fields {
    return new Fields(this.#values.get(name.toLowerCase()) ?? null, `${this.#path}${name}.`)
  }
  objects<T>(name: string, read: (fields: Fields) => T): readonly T[] | null {
    const list = this.#read<readonly unknown[]>(name, 'a list', Array.isArray)
    return list?.map((each, at) => read(new Fields(each, `${this.#path}${name}[${at}].`))) ?? null
  }

  #read<T>(name: string, wanted: string, isValid: (value: unknown) => boolean): T | null {
    const value = this.#values.get(name.toLowerCase()) ?? null
    if (value !== null && !isValid(value)) throw mismatch(`${this.#path}${name}`, wanted)
    return value as T | null
  }
}

function mismatch(path: string, wanted: string): ShoalError {
  return invalidConfig(`failed to parse config: ${path} must be ${wanted}`)
}

/** What a user must grant to install a plugin. Names, texts and order are dockerd's, since clients show them. */
export function privilegesOf({ Network, IpcHost, PidHost, Mounts, Linux }: PluginConfig): readonly PluginPrivilege[] {
  const privileges: PluginPrivilege[] = []
  const need = (Name: string, Description: string, ...Value: readonly string[]): void => {
    privileges.push({ Name, Description, Value })
  }
  if (!['', 'null', 'bridge'].includes(Network.Type)) need('network', 'permissions to access a network', Network.Type)
  if (IpcHost) need('host ipc namespace', 'allow access to host ipc namespace', 'true')
  if (PidHost) need('host pid namespace', 'allow access to host pid namespace', 'true')
  for (const { Source } of Mounts ?? []) if (Source !== null) need('mount', 'host path to mount', Source)
  for (const { Path } of Linux.Devices ?? []) if (Path !== null) need('device', 'host device to access', Path)
  if (Linux.AllowAllDevices) need('allow-all-devices', "allow 'rwm' access to all devices", 'true')
  const capabilities = Linux.Capabilities ?? []
  if (capabilities.length > 0) need('capabilities', 'list of additional capabilities required', ...capabilities)
  return privileges
}

/**
 * The granted privileges must be exactly the needed ones: the tag may have moved since the user was asked.
 * @throws `incorrect-privileges` (invalid-argument)
 */
export function checkPrivileges(config: PluginConfig, granted: readonly PluginPrivilege[]): void {
  const needed = privilegesOf(config)
  if (normalized(needed) === normalized(granted)) return
  const names = needed.map(({ Name = '', Value = [] }) => `${Name}: [${Value.join(' ')}]`)
  throw new ShoalError(
    'invalid-argument',
    'incorrect-privileges',
    `incorrect privileges: the plugin needs ${names.join(', ') || 'none'}`,
  )
}

function normalized(privileges: readonly PluginPrivilege[]): string {
  return privileges
    .map(({ Name, Value = [] }) => JSON.stringify([Name, Value.toSorted()]))
    .sort()
    .join()
}
