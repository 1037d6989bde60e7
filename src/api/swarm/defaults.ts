/**
 * Defaults for absent fields of specs, which are stored as the user wrote them. The values are swarmkit's
 * (api/defaults, agent).
 */
import type { Cluster } from '../generated/objects.ts'
import type {
  ClusterSpec,
  FailureAction,
  NetworkAttachmentConfig,
  ReplicatedJob,
  RestartCondition,
  RestartPolicy,
  ServiceSpec,
  TaskSpec,
  UpdateConfig,
  UpdateOrder,
} from '../generated/specs.ts'

/** Cluster label: when true, the data of secrets and configs is immutable (D-831). */
export const IMMUTABLE_SECRETS = 'shoal.secrets.immutable'

/** Cluster labels: when true, new overlays are encrypted; Unix milliseconds before which keys must be replaced. */
export const ENCRYPTED_NETWORKS = 'shoal.networks.encrypted'
/** Network option: the MTU of its containers. */
export const MTU_OPTION = 'com.docker.network.driver.mtu'
export const KEYS_RENEWED = 'shoal.networks.keys-renewed'

/** Durations on the wire are nanoseconds, as in the Engine API. */
export const NS_PER_MS = 1_000_000

export const DEFAULT_RESTART_DELAY_MS = 5_000
export const DEFAULT_UPDATE_PARALLELISM = 1
export const DEFAULT_UPDATE_MONITOR_MS = 5_000
export const DEFAULT_STOP_GRACE_PERIOD_MS = 10_000
const DEFAULT_REPLICAS = 1
export const DEFAULT_TASK_HISTORY_LIMIT = 5
export const DEFAULT_HEARTBEAT_PERIOD_MS = 5_000
export const DEFAULT_NODE_CERT_EXPIRY_MS = 90 * 24 * 3_600_000
/** Longest wait of a replacement task for its predecessor to stop. */
export const PREDECESSOR_STOP_LIMIT_MS = 60_000
/** Longest wait of a task on a drained node for its successor: to be placed, and to be healthy. */
export const DRAIN_PLACE_LIMIT_MS = 60_000
export const DRAIN_HEALTH_LIMIT_MS = 300_000
/** Longest wait of a drain for a migration to finish, or for a server to initialise its data. */
export const DRAIN_FINISH_LIMIT_MS = 3_600_000

/** A complete restart policy. attemptsMax 0: no limit. windowMs 0: the whole history counts. */
export interface EffectiveRestartPolicy {
  readonly condition: RestartCondition
  readonly delayMs: number
  readonly attemptsMax: number
  readonly windowMs: number
}

/** Defaults to always, after 5 s. A negative delay falls back to 5 s. */
export function restartPolicyOf(policy: RestartPolicy | undefined): EffectiveRestartPolicy {
  const delayNs = policy?.delayNs
  return {
    condition: policy?.condition ?? 'any',
    delayMs: delayNs === undefined || delayNs < 0 ? DEFAULT_RESTART_DELAY_MS : delayNs / NS_PER_MS,
    attemptsMax: policy?.attemptsMax ?? 0,
    windowMs: (policy?.windowNs ?? 0) / NS_PER_MS,
  }
}

/** A complete update or rollback config. parallelism 0: all slots at once. */
export interface EffectiveUpdateConfig {
  readonly parallelism: number
  readonly delayMs: number
  readonly failureAction: FailureAction
  readonly monitorMs: number
  readonly maxFailureRatio: number
  readonly order: UpdateOrder
}

/**
 * The parallelism defaults to 1 only without any config; an explicit 0 means all at once. A monitor of 0 means no
 * monitoring, as in Docker.
 */
export function updateConfigOf(config: UpdateConfig | undefined): EffectiveUpdateConfig {
  return {
    parallelism: config?.parallelism ?? DEFAULT_UPDATE_PARALLELISM,
    delayMs: (config?.delayNs ?? 0) / NS_PER_MS,
    failureAction: config?.failureAction ?? 'pause',
    monitorMs: (config?.monitorNs ?? 0) === 0 ? DEFAULT_UPDATE_MONITOR_MS : (config?.monitorNs ?? 0) / NS_PER_MS,
    maxFailureRatio: config?.maxFailureRatio ?? 0,
    order: config?.order ?? 'stop-first',
  }
}

/** Replicas of a replicated service. */
export function replicasOf(spec: ServiceSpec | undefined): number {
  return spec?.replicated?.replicas ?? DEFAULT_REPLICAS
}

/** How many tasks of a replicated job run at once at most, and how many must complete. */
export function jobSizeOf(job: ReplicatedJob | undefined): {
  readonly maxConcurrent: number
  readonly totalCompletions: number
} {
  const maxConcurrent = job?.maxConcurrent ?? 1
  return { maxConcurrent, totalCompletions: job?.totalCompletions ?? maxConcurrent }
}

/** Tasks kept per slot, including the running one; negative: all. */
export function taskHistoryLimitOf(cluster: Cluster | undefined): number {
  return cluster?.spec?.taskHistoryRetentionLimit ?? DEFAULT_TASK_HISTORY_LIMIT
}

/** The agents' heartbeat period; 5 s by default. */
export function heartbeatPeriodMsOf(cluster: Cluster | undefined): number {
  const periodNs = cluster?.spec?.heartbeatPeriodNs ?? 0
  return periodNs > 0 ? periodNs / NS_PER_MS : DEFAULT_HEARTBEAT_PERIOD_MS
}

/** Validity of node certificates. */
export function nodeCertExpiryMsOf(cluster: Cluster | undefined): number {
  return nodeCertExpiryMs(cluster?.spec)
}

/** Validity of new node certificates; 90 days by default. */
export function nodeCertExpiryMs(spec: ClusterSpec | undefined): number {
  const expiryNs = spec?.nodeCertExpiryNs ?? 0
  return expiryNs > 0 ? expiryNs / NS_PER_MS : DEFAULT_NODE_CERT_EXPIRY_MS
}

/** The networks of a service. The deprecated field ServiceSpec.networks counts only if the current one is empty. */
export function networksOf(spec: ServiceSpec | undefined): readonly NetworkAttachmentConfig[] {
  const current = spec?.task?.networks ?? []
  return current.length > 0 ? current : (spec?.networks ?? [])
}

/** The time between a task's stop signal and its kill. */
export function stopGraceMsOf(spec: TaskSpec | undefined): number {
  return (spec?.container?.stopGracePeriodNs ?? 10e9) / 1e6
}

/** Label in an update of the cluster: a subnet to add to the ingress network. The cluster does not keep the label. */
export const INGRESS_SUBNET_ADD = 'shoal.ingress-subnet-add'
