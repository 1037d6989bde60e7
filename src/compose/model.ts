import type { Named, Size, TextMap, Texts } from './model-parts.ts'
import type { ServiceModel } from './model-service.ts'

/** Position in a file; line and column count from 1. */
export interface Place {
  readonly file: string
  readonly line: number
  readonly column: number
}
/** Path to a value in the model: `['services', 'web', 'ports', 0, 'target']`. */
export type KeyPath = readonly (string | number)[]

/**
 * The merged content of stack files, in the long form of the Compose specification. Includes, extensions, variables,
 * profiles, `env_file` and `label_file` are resolved, and paths on the client are absolute. Keys that no file has are
 * absent; there are no defaults. Unknown `x-` keys are dropped.
 */
export interface StackModel {
  /**
   * `stack`: `docker stack deploy` accepts the files, so its interpretation applies. `compose`: they require the
   * Compose specification, which applies.
   */
  readonly dialect: 'stack' | 'compose'
  readonly version?: string
  /** The project name, if a file sets one. */
  readonly name?: string
  readonly services: Named<ServiceModel>
  /** `default` is present only if a file has it; services without `networks` join it anyway. */
  readonly networks: Named<NetworkModel>
  readonly volumes: Named<VolumeModel>
  readonly secrets: Named<SecretModel>
  readonly configs: Named<ConfigModel>
  readonly models: Named<AiModel>
  /** The key paths of values that come from encrypted files, and must not be shown. */
  readonly decrypted?: readonly Texts[]
  /** Warnings about valid files, with their positions. */
  readonly warnings: Texts
  /** The warnings about variables that are not set and have no default; absent if there are none. */
  readonly unsetVariables?: readonly UnsetVariable[]
  /** The position of a value, or of the nearest known parent. */
  readonly placeOf: (path: KeyPath) => Place | undefined
}

export interface UnsetVariable {
  readonly warning: string
  /** The kind of file that uses the variable. In an env file, an apparent variable is often a "$" in a password. */
  readonly usedIn: 'stack-file' | 'env-file'
}

/**
 * Common fields of networks, volumes, secrets and configs. With `external`, the object exists already, and `name` is
 * its name in the cluster.
 */
export interface ExternalModel {
  readonly name?: string
  readonly external?: boolean
  readonly labels?: TextMap
}

export interface NetworkModel extends ExternalModel {
  readonly driver?: string
  readonly driver_opts?: TextMap
  readonly attachable?: boolean
  readonly internal?: boolean
  readonly enable_ipv4?: boolean
  readonly enable_ipv6?: boolean
  readonly ipam?: IpamModel
}
export interface IpamModel {
  readonly driver?: string
  readonly options?: TextMap
  readonly config?: readonly IpamPoolModel[]
}
export interface IpamPoolModel {
  readonly subnet?: string
  readonly ip_range?: string
  readonly gateway?: string
  readonly aux_addresses?: TextMap
}

export interface VolumeModel extends ExternalModel {
  readonly driver?: string
  readonly driver_opts?: TextMap
  readonly 'x-cluster-spec'?: ClusterVolumeModel
}
/** Settings of a cluster volume. `docker stack deploy` ignores them, `shoal stack deploy` creates the volume. */
export interface ClusterVolumeModel {
  readonly group?: string
  readonly availability?: string
  readonly access_mode?: {
    readonly scope?: string
    readonly sharing?: string
    readonly mount_volume?: { readonly fs_type?: string; readonly mount_flags?: Texts }
    readonly block_volume?: Readonly<Record<string, never>>
  }
  readonly accessibility_requirements?: {
    readonly requisite?: readonly { readonly segments?: TextMap }[]
    readonly preferred?: readonly { readonly segments?: TextMap }[]
  }
  readonly capacity_range?: { readonly required_bytes?: Size; readonly limit_bytes?: Size }
}

/** Exactly one of `file`, `environment`, `content`, `x-command` and `driver` gives the data, unless it is external. */
export interface SecretModel extends ExternalModel {
  /** Absolute path on the client. The loader has checked that it is readable. */
  readonly file?: string
  /** Name of a variable in the client's environment. */
  readonly environment?: string
  /**
   * A program and its arguments, run on the client; its output is the secret's data. Overrides `file` and
   * `environment`, one of which Compose requires.
   */
  readonly 'x-command'?: Texts
  /** Whether data in sops format is decrypted. The loader sets it when it has done so. */
  readonly 'x-sops'?: boolean
  readonly driver?: string
  readonly driver_opts?: TextMap
  readonly template_driver?: string
  /** The data that the loader read from `file`, `environment`, `content` or `x-command`. writeStack() omits it. */
  readonly data?: Uint8Array
}
export interface ConfigModel extends ExternalModel {
  readonly file?: string
  readonly environment?: string
  readonly content?: string
  readonly 'x-sops'?: boolean
  readonly template_driver?: string
  readonly data?: Uint8Array
}

export interface AiModel {
  readonly name?: string
  readonly model?: string
  readonly context_size?: number
  readonly runtime_flags?: Texts
}
