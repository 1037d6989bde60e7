import type {
  Deployer,
  ExplainPlacementResponse,
  ForecastNodesRequest,
  ForecastNodesResponse,
  Rotation,
  RotationResult,
  ServiceStatus,
  SigningCa,
  StoreEvent,
} from '../../api/generated/control.ts'
import type { SubscribeLogsRequest } from '../../api/generated/logs.ts'
import type { ClusterVolumeSpec } from '../../api/generated/cluster-volumes.ts'
import type {
  Cluster,
  ClusterVolume,
  Config,
  Network,
  Node,
  Secret,
  Service,
  Stack,
  Task,
  Volume,
} from '../../api/generated/objects.ts'
import type {
  ClusterSpec,
  ConfigSpec,
  NetworkSpec,
  NodeSpec,
  SecretSpec,
  ServiceSpec,
} from '../../api/generated/specs.ts'
import type {
  ChangeStackRequest,
  ChangeStackResponse,
  ReportRolloutRequest,
  ReportRolloutResponse,
  StackChange,
} from '../../api/generated/stacks.ts'
import type { Filters } from '../../api/engine/filters.ts'

export interface ControlObjects {
  readonly node: Node
  readonly service: Service
  readonly task: Task
  readonly network: Network
  readonly secret: Secret
  readonly config: Config
  readonly cluster: Cluster
  readonly stack: Stack
  readonly volume: Volume
  readonly clustervolume: ClusterVolume
}
export interface ControlSpecs {
  readonly node: NodeSpec
  readonly service: ServiceSpec
  readonly network: NetworkSpec
  readonly secret: SecretSpec
  readonly config: ConfigSpec
  readonly cluster: ClusterSpec
  readonly clustervolume: ClusterVolumeSpec
}
export type ControlKind = keyof ControlObjects
export type CreatableKind = Exclude<keyof ControlSpecs, 'node' | 'cluster'>

export interface Written<T> {
  readonly object: T
  readonly warnings: readonly string[]
  /** Absent if the update was no rotation, or the leader is too old for one. */
  readonly rotation?: RotationResult | undefined
}

export interface UpdateCall<K extends keyof ControlSpecs> {
  readonly kind: K
  readonly id: string
  readonly version: number
  /** Absent for a rollback. */
  readonly spec?: ControlSpecs[K]
  readonly rollback?: boolean
  /** Instead of `rollback`, which returns to the previous spec. */
  readonly rollBackToLastGood?: boolean
  /** True pauses the service's update, false resumes it; without a spec. */
  readonly pauseUpdate?: boolean
  readonly registryAuthFrom?: '' | 'spec' | 'previous-spec'
  readonly rotateWorkerToken?: boolean
  readonly rotateManagerToken?: boolean
  readonly rotateUnlockKey?: boolean
  /** For a secret or config. */
  readonly rotation?: Rotation | undefined
  /** The new root of the cluster. */
  readonly signingCa?: SigningCa | undefined
}

/** The new content of a stack, or the revision to roll back to. */
export type StackCall = Omit<ChangeStackRequest, 'requestId'>

/** Position in the change stream, from which a watch can resume at any manager. */
export interface WatchPosition {
  readonly clusterId: string
  readonly version: number
}
/** The changes between two positions, with the old objects. */
export interface WatchedChanges extends WatchPosition {
  readonly events: readonly StoreEvent[]
}

/**
 * The control service for the swarm routes: the calls of proto/control.proto one to one, in domain types. Each route
 * file selects its part with Pick. Every method fails with swarmStateError() when this node is no manager, else with
 * the manager's error.
 */
export interface ControlBackend {
  /** @param ref full id, else exact name (nodes: hostname), else id prefix */
  get<K extends ControlKind>(kind: K, ref: string, signal?: AbortSignal): Promise<ControlObjects[K]>
  list<K extends ControlKind>(kind: K, filters: Filters, signal?: AbortSignal): Promise<readonly ControlObjects[K][]>
  /** The services and their task counts, of the same moment. */
  listWithStatuses(
    filters: Filters,
    signal?: AbortSignal,
    withVerdicts?: boolean,
  ): Promise<{ readonly services: readonly Service[]; readonly statuses: readonly ServiceStatus[] }>
  create<K extends CreatableKind>(
    kind: K,
    spec: ControlSpecs[K],
    signal?: AbortSignal,
  ): Promise<Written<ControlObjects[K]>>
  update<K extends keyof ControlSpecs>(call: UpdateCall<K>, signal?: AbortSignal): Promise<Written<ControlObjects[K]>>
  /** @param ref as in get() */
  remove(kind: ControlKind, ref: string, options?: { readonly force?: boolean }, signal?: AbortSignal): Promise<void>
  /** @param ref of a task, as in get() */
  explainPlacement(ref: string, signal?: AbortSignal): Promise<ExplainPlacementResponse>
  forecastNodes(request: ForecastNodesRequest, signal?: AbortSignal): Promise<ForecastNodesResponse>
  serviceStatuses(serviceIds: readonly string[], signal?: AbortSignal): Promise<readonly ServiceStatus[]>
  /** Plans a deployment: what deployStack() would change, and nodes for the new tasks. */
  planStack(request: StackCall, signal?: AbortSignal): Promise<ChangeStackResponse>
  /** Atomic: applies all changes or none. */
  deployStack(request: StackCall, signal?: AbortSignal): Promise<ChangeStackResponse>
  reportRollout(request: ReportRolloutRequest, signal?: AbortSignal): Promise<ReportRolloutResponse>
  /** @returns the removed objects */
  removeStack(name: string, signal?: AbortSignal): Promise<readonly StackChange[]>
  /**
   * Streams changes of the cluster's objects, one version at a time. The first value has the start position: now, or
   * `resume`.
   * @throws ShoalError `lagged` (resource-exhausted) when the changes after `resume` are no longer available
   */
  watch(resume: WatchPosition | undefined, signal: AbortSignal): AsyncIterable<WatchedChanges>
  /** The same backend, whose writes the managers confine. Its reads are not: see deployerControl(). */
  asDeployer(deployer: Deployer): ControlBackend
  /** Encoded SubscribeLogsMessages, for readLogBatch(). */
  subscribeLogs(request: SubscribeLogsRequest, signal: AbortSignal): AsyncIterable<Uint8Array>
}
