import type { DeployModel, DeviceRequestModel } from './model-deploy.ts'
import type {
  Duration,
  FileReferenceModel,
  HookModel,
  InitContainerModel,
  Named,
  Size,
  TextMap,
  Texts,
  UlimitModel,
} from './model-parts.ts'
import { secretNamedBy } from '../api/engine/secret-address.ts'

/**
 * A service. `extends`, `env_file`, `label_file` and `profiles` are missing, because the loader resolves them. Empty
 * lists and strings are kept: `entrypoint: []` clears the image's entrypoint.
 */
export interface ServiceModel {
  readonly annotations?: TextMap
  readonly attach?: boolean
  readonly blkio_config?: BlockIoModel
  readonly build?: BuildModel
  readonly cap_add?: Texts
  readonly cap_drop?: Texts
  readonly cgroup?: string
  readonly cgroup_parent?: string
  readonly cgroupns_mode?: string
  readonly command?: Texts
  readonly configs?: readonly FileReferenceModel[]
  readonly container_name?: string
  readonly cpu_count?: number
  readonly cpu_percent?: number
  readonly cpu_period?: Duration
  readonly cpu_quota?: Duration
  readonly cpu_rt_period?: Duration
  readonly cpu_rt_runtime?: Duration
  readonly cpu_shares?: number
  readonly cpus?: number
  readonly cpuset?: string
  readonly credential_spec?: { readonly config?: string; readonly file?: string; readonly registry?: string }
  readonly depends_on?: Named<DependencyModel>
  readonly deploy?: DeployModel
  readonly develop?: DevelopModel
  readonly device_cgroup_rules?: Texts
  readonly devices?: readonly DeviceModel[]
  readonly dns?: Texts
  readonly dns_opt?: Texts
  readonly dns_search?: Texts
  readonly domainname?: string
  readonly entrypoint?: Texts
  /**
   * Merges `env_file` and `environment`, with values from the client's environment. Null marks a name without a value,
   * and is sent as such.
   */
  readonly environment?: Named<string | null>
  readonly expose?: Texts
  readonly external_links?: Texts
  /** `name:address`, in the order of the file. */
  readonly extra_hosts?: Texts
  readonly gpus?: readonly DeviceRequestModel[]
  readonly group_add?: Texts
  readonly healthcheck?: HealthcheckModel
  readonly hostname?: string
  readonly image?: string
  readonly init?: boolean
  readonly ipc?: string
  readonly isolation?: string
  /** Container labels. */
  readonly labels?: TextMap
  readonly links?: Texts
  readonly logging?: { readonly driver?: string; readonly options?: TextMap }
  readonly mac_address?: string
  readonly mem_limit?: Size
  readonly mem_reservation?: Size
  readonly mem_swappiness?: number
  /** -1: no limit. */
  readonly memswap_limit?: Size
  readonly models?: Named<{ readonly endpoint_var?: string; readonly model_var?: string }>
  readonly network_mode?: string
  /** By key of the model's `networks`. Absent or empty: `default`. */
  readonly networks?: Named<AttachmentModel>
  readonly oom_kill_disable?: boolean
  readonly oom_score_adj?: number
  readonly pid?: string
  /** -1: no limit. */
  readonly pids_limit?: number
  readonly platform?: string
  /** Ranges are expanded. */
  readonly ports?: readonly PortModel[]
  readonly post_start?: readonly HookModel[]
  readonly pre_start?: readonly InitContainerModel[]
  readonly pre_stop?: readonly HookModel[]
  readonly privileged?: boolean
  readonly provider?: { readonly type?: string; readonly options?: Named<Texts> }
  readonly pull_policy?: string
  readonly pull_refresh_after?: Duration
  readonly read_only?: boolean
  /** `no`, `always`, `unless-stopped`, `on-failure` or `on-failure:3`. */
  readonly restart?: string
  readonly runtime?: string
  readonly scale?: number
  readonly secrets?: readonly FileReferenceModel[]
  readonly security_opt?: Texts
  readonly shm_size?: Size
  readonly stdin_open?: boolean
  readonly stop_grace_period?: Duration
  readonly stop_signal?: string
  readonly storage_opt?: TextMap
  readonly sysctls?: TextMap
  /** `/run` or `/run:size=64m,mode=755`. */
  readonly tmpfs?: Texts
  readonly tty?: boolean
  /** A single number sets both limits. */
  readonly ulimits?: Named<UlimitModel>
  readonly use_api_socket?: boolean
  readonly user?: string
  readonly userns_mode?: string
  readonly uts?: string
  readonly volumes?: readonly MountModel[]
  readonly volumes_from?: Texts
  readonly working_dir?: string
  readonly 'x-shoal-http'?: HttpModel
}

export interface DependencyModel {
  readonly condition: 'service_started' | 'service_healthy' | 'service_completed_successfully'
  /** False: the service may be missing. Default: true. */
  readonly required?: boolean
  readonly restart?: boolean
}

export interface AttachmentModel {
  readonly aliases?: Texts
  readonly driver_opts?: TextMap
  readonly interface_name?: string
  readonly ipv4_address?: string
  readonly ipv6_address?: string
  readonly link_local_ips?: Texts
  readonly mac_address?: string
  readonly priority?: number
  readonly gw_priority?: number
}

export interface PortModel {
  readonly target?: number
  readonly published?: number
  readonly protocol?: string
  /** `ingress` or `host`. */
  readonly mode?: string
  readonly host_ip?: string
  readonly name?: string
  readonly app_protocol?: string
}

export interface MountModel {
  /** `volume`, `bind`, `tmpfs`, `cluster`, `npipe` or `image`. */
  readonly type?: string
  /** Key in the model's `volumes`, an absolute path on the hosts, an image, or absent for an anonymous volume. */
  readonly source?: string
  readonly target?: string
  readonly read_only?: boolean
  readonly consistency?: string
  readonly bind?: {
    readonly propagation?: string
    readonly create_host_path?: boolean
    readonly recursive?: string
    readonly selinux?: string
  }
  readonly volume?: { readonly nocopy?: boolean; readonly subpath?: string; readonly labels?: TextMap }
  readonly tmpfs?: { readonly size?: Size; readonly mode?: number }
  readonly image?: { readonly subpath?: string }
  /** Set by the loader for a bind mount whose source depends on where the client is. writeStack() omits it. */
  readonly relative?: RelativeSource
}

/** A source such as `./site`, `~/site` or `$PWD/site`. */
export interface RelativeSource {
  /** As the file has it, with variables replaced. */
  readonly path: string
  /** True if the file explicitly says `rw` or `read_only: false`. */
  readonly asksToWrite: boolean
  /** The absolute paths of the data folders in it, which are left out of its copy and mounted from their volumes. */
  readonly without?: readonly string[]
}

export interface HealthcheckModel {
  readonly disable?: boolean
  /** Starts with `CMD`, `CMD-SHELL` or `NONE`. */
  readonly test?: Texts
  readonly interval?: Duration
  readonly timeout?: Duration
  readonly start_period?: Duration
  readonly start_interval?: Duration
  readonly retries?: number
}

export interface DeviceModel {
  readonly source?: string
  readonly target?: string
  readonly permissions?: string
}

export interface BlockIoModel {
  readonly weight?: number
  readonly weight_device?: readonly { readonly path?: string; readonly weight?: number }[]
  readonly device_read_bps?: readonly DeviceRateModel[]
  readonly device_read_iops?: readonly DeviceRateModel[]
  readonly device_write_bps?: readonly DeviceRateModel[]
  readonly device_write_iops?: readonly DeviceRateModel[]
}
/** Bytes or operations per second. */
export interface DeviceRateModel {
  readonly path?: string
  readonly rate?: number
}

/** `x-shoal-http` of a service. Each key is the name of a `shoal.http.*` label without that prefix. */
export interface HttpModel extends HttpRouteModel {
  readonly assets?: Texts
  readonly routes?: Readonly<Record<string, HttpRouteModel>>
}

export interface HttpRouteModel {
  readonly host?: Texts
  readonly port?: string
  readonly path?: Texts
  readonly strip?: Texts
  readonly tls?: string
  readonly redirect?: string
  readonly www?: string
  readonly protocol?: string
  readonly timeout?: string
  readonly 'websocket-timeout'?: string
  readonly retry?: string
  readonly 'server-name'?: string
  readonly verify?: string
  readonly sticky?: string
  readonly weight?: string
  readonly auth?: string
  readonly 'forward-auth'?: string
  readonly 'forward-auth-headers'?: Texts
  readonly allow?: Texts
  readonly rate?: string
  readonly body?: string
  readonly cors?: Texts
  readonly 'cors-methods'?: Texts
  readonly 'cors-headers'?: Texts
  readonly 'cors-expose'?: Texts
  readonly 'cors-credentials'?: string
  readonly 'cors-max-age'?: string
  readonly compress?: Texts
  readonly 'redirect-paths'?: Texts
  readonly maintenance?: string
  readonly 'maintenance-allow'?: Texts
  readonly headers?: TextMap
  readonly 'request-headers'?: TextMap
}

/** `build` of a service. A cluster does not build images: `stack deploy --build` does, before it deploys. */
export interface BuildModel {
  readonly context?: string
  readonly dockerfile?: string
  readonly dockerfile_inline?: string
  readonly additional_contexts?: TextMap
  readonly args?: Named<string | null>
  readonly cache_from?: Texts
  readonly cache_to?: Texts
  readonly entitlements?: Texts
  readonly extra_hosts?: Texts
  readonly isolation?: string
  readonly labels?: TextMap
  readonly network?: string
  readonly no_cache?: boolean
  readonly no_cache_filter?: Texts
  readonly platforms?: Texts
  readonly privileged?: boolean
  readonly provenance?: string
  readonly pull?: boolean
  readonly sbom?: string
  readonly secrets?: readonly FileReferenceModel[]
  readonly shm_size?: Size
  readonly ssh?: TextMap
  readonly tags?: Texts
  readonly target?: string
  readonly ulimits?: Named<UlimitModel>
}

/** `develop` of a service, for development on one host. */
export interface DevelopModel {
  readonly watch?: readonly {
    readonly path?: string
    readonly action?: string
    readonly target?: string
    readonly ignore?: Texts
    readonly include?: Texts
    readonly initial_sync?: boolean
    readonly exec?: HookModel
  }[]
}

/** The variables that are `secret://SOURCE`, sorted by name. */
export function secretVariablesIn({
  environment = {},
}: Pick<ServiceModel, 'environment'>): readonly { variable: string; source: string }[] {
  return Object.keys(environment)
    .sort()
    .flatMap(variable => {
      const source = secretNamedBy(environment[variable])
      return source === undefined ? [] : { variable, source }
    })
}
