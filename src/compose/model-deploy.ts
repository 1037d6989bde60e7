import type { Duration, Size, TextMap, Texts } from './model-parts.ts'

/** `deploy` of a service. Enumerated values are typed as strings, because only the managers validate them. */
export interface DeployModel {
  /** `replicated`, `global`, `replicated-job` or `global-job`. */
  readonly mode?: string
  readonly replicas?: number
  readonly endpoint_mode?: string
  /** Labels of the service; container labels are in the service's own `labels`. */
  readonly labels?: TextMap
  readonly placement?: PlacementModel
  readonly resources?: ResourcesModel
  readonly restart_policy?: RestartPolicyModel
  readonly update_config?: RolloutModel
  readonly rollback_config?: RolloutModel
}

export interface PlacementModel {
  readonly constraints?: Texts
  readonly preferences?: readonly { readonly spread?: string }[]
  readonly max_replicas_per_node?: number
}

export interface ResourcesModel {
  readonly limits?: { readonly cpus?: number; readonly memory?: Size; readonly pids?: number }
  readonly reservations?: {
    readonly cpus?: number
    readonly memory?: Size
    readonly generic_resources?: readonly GenericResourceModel[]
    readonly devices?: readonly DeviceRequestModel[]
  }
}
export interface GenericResourceModel {
  readonly discrete_resource_spec?: { readonly kind?: string; readonly value?: number }
}

/** Devices that a driver selects, such as GPUs. */
export interface DeviceRequestModel {
  readonly capabilities?: Texts
  /** -1: all. */
  readonly count?: number
  readonly device_ids?: Texts
  readonly driver?: string
  readonly options?: TextMap
}

export interface RestartPolicyModel {
  readonly condition?: string
  readonly delay?: Duration
  readonly max_attempts?: number
  readonly window?: Duration
}

export interface RolloutModel {
  readonly parallelism?: number
  readonly delay?: Duration
  readonly failure_action?: string
  readonly monitor?: Duration
  readonly max_failure_ratio?: number
  readonly order?: string
}
