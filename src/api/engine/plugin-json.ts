import { ShoalError } from '../../base/errors.ts'
import { familiarRepository, parseReference } from './image-reference.ts'

/** dockerd sends null for a list that config.json leaves out. */
type List<T> = readonly T[] | null

/** An entry of config.json that `plugin set` may change. */
export interface PluginSettable {
  readonly Description: string
  readonly Name: string
  readonly Settable: List<string>
}
export interface PluginMount extends PluginSettable {
  readonly Destination: string
  readonly Options: List<string>
  readonly Source: string | null
  readonly Type: string
}
export interface PluginDevice extends PluginSettable {
  readonly Path: string | null
}
export interface PluginEnv extends PluginSettable {
  readonly Value: string | null
}

/** config.json of a managed plugin, version 1. */
export interface PluginConfig {
  readonly Args: PluginSettable & { readonly Value: List<string> }
  readonly Description: string
  readonly Documentation: string
  readonly Entrypoint: List<string>
  readonly Env: List<PluginEnv>
  readonly Interface: { readonly ProtocolScheme?: string; readonly Socket: string; readonly Types: List<string> }
  readonly IpcHost: boolean
  readonly Linux: {
    readonly AllowAllDevices: boolean
    readonly Capabilities: List<string>
    readonly Devices: List<PluginDevice>
  }
  readonly Mounts: List<PluginMount>
  readonly Network: { readonly Type: string }
  readonly PidHost: boolean
  readonly PropagatedMount: string
  readonly User: { readonly GID?: number; readonly UID?: number }
  readonly WorkDir: string
  readonly rootfs?: { readonly diff_ids: List<string>; readonly type: string }
}

export interface PluginSettings {
  readonly Args: readonly string[]
  readonly Devices: readonly PluginDevice[]
  readonly Env: readonly string[]
  readonly Mounts: readonly PluginMount[]
}

export interface Plugin {
  readonly Config: PluginConfig
  readonly Enabled: boolean
  readonly Id: string
  readonly Name: string
  readonly PluginReference: string
  readonly Settings: PluginSettings
}

export interface PluginPrivilege {
  readonly Name?: string
  readonly Description?: string
  readonly Value?: readonly string[]
}

/** A request to install or upgrade a plugin. */
export interface PluginPull {
  readonly remote: string
  /** The local name; for an upgrade also an id. */
  readonly name: string
  /** What the user has granted. */
  readonly privileges: readonly PluginPrivilege[]
  readonly registryAuth?: string | undefined
}

/** The local name of a plugin: a short image name with a tag. @throws `invalid-reference` */
export function pluginName(text: string): string {
  const { repository, tag = 'latest', digest } = parseReference(text)
  if (digest !== undefined)
    throw new ShoalError('invalid-argument', 'invalid-reference', 'cannot use digest in plugin tag')
  return `${familiarRepository(repository)}:${tag}`
}
