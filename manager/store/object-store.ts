import type {
  Cluster,
  ClusterVolume,
  Config,
  Network,
  Node,
  Resource,
  Secret,
  Service,
  Stack,
  Task,
  Volume,
} from '../../src/api/generated/objects.ts'
import type { Cancellation } from '../../src/base/async/abort.ts'
import type { AdmissionHooks } from './admission-hooks.ts'

/**
 * The kinds of object the store holds. Names are unique per kind in lower case (services, networks, secrets, configs).
 */
export interface ObjectTypes {
  readonly node: Node
  readonly service: Service
  readonly task: Task
  readonly network: Network
  readonly secret: Secret
  readonly config: Config
  readonly cluster: Cluster
  /** Stored only while all managers know this kind. Its id is its name. */
  readonly stack: Stack
  /** Stored only while all managers know this kind. Its name is unique on its node. */
  readonly volume: Volume
  /** Stored only while all managers know this kind. */
  readonly clustervolume: ClusterVolume
  /** Objects of features, which use them through a ResourceKind. The Control service does not show them. */
  readonly resource: Resource
}
export type ObjectKind = keyof ObjectTypes

/** States of tasks that wait for the allocator or for a node. */
export type WaitingState = 'new' | 'pending'

/** How many of the tasks that occupy a node are attached to a network. */
export interface NetworkUse {
  readonly networkId: string
  readonly tasks: number
}

/** An immutable view of all objects at one version. Cheap to take and to keep. */
export interface StoreView {
  /** Raft index of the last applied entry. */
  readonly version: number
  get<K extends ObjectKind>(kind: K, id: string): ObjectTypes[K] | undefined
  /** In order of id. */
  list<K extends ObjectKind>(kind: K): readonly ObjectTypes[K][]
  /** Finds by exact name, compared in lower case. Nodes: by hostname, the first in order of id. */
  findByName<K extends ObjectKind>(kind: K, name: string): ObjectTypes[K] | undefined
  /** The volumes with exactly this name, one for each node that has it. */
  volumesNamed(name: string): readonly Volume[]
  /** In order of name. */
  resourcesOfType(type: string): readonly Resource[]
  tasksOfService(serviceId: string): readonly Task[]
  tasksOfNode(nodeId: string): readonly Task[]
  /** In order of id. */
  tasksWithoutService(): readonly Task[]
  /** The live tasks that are attached to the network, in order of id. */
  tasksOnNetwork(networkId: string): readonly Task[]
  /** The nodes that are attached to the network, in order of id. */
  nodesOnNetwork(networkId: string): readonly Node[]
  /** The services that name the network or have a virtual IP on it, in order of id. */
  servicesOnNetwork(networkId: string): readonly Service[]
  /** The networks that the node's tasks use, in order of id. */
  networksOfNode(nodeId: string): readonly NetworkUse[]
  /** In order of id. */
  tasksOfClusterVolume(volumeId: string): readonly Task[]
  /** Ids of the cluster volumes that tasks mount, also of removed ones. */
  clusterVolumesWithTasks(): readonly string[]
  /** Ids of the services that have tasks, also of removed ones. */
  servicesWithTasks(): readonly string[]
  /** Waiting tasks in this state, service by service. Lazy, because a million may wait. */
  waitingTasks(state: WaitingState): Iterable<Task>
  /** The one cluster object; absent only before bootstrap. */
  cluster(): Cluster | undefined
}

/**
 * A write to the store, as data. For an update, object.meta.version is the version that was read; for a removal, only
 * kind and id count.
 */
export type StoreWrite = {
  readonly [K in ObjectKind]:
    | { readonly action: 'create' | 'update'; readonly kind: K; readonly object: ObjectTypes[K] }
    | { readonly action: 'remove'; readonly kind: K; readonly id: string }
}[ObjectKind]

/** A view that is being changed. Reads see the transaction's own writes. */
export interface StoreTx extends StoreView {
  readonly hooks: readonly AdmissionHooks[]
  /**
   * @throws ShoalError `exists` (already-exists) on a taken id, `name-conflict` (already-exists) on a taken name,
   * `managers-outdated` (failed-precondition) for a resource
   */
  create<K extends ObjectKind>(kind: K, object: ObjectTypes[K]): void
  /**
   * @throws ShoalError `out-of-sequence` (unknown: "update out of sequence") when meta.version is not the stored one;
   * `no-such-object` (not-found); `name-conflict`
   */
  update<K extends ObjectKind>(kind: K, object: ObjectTypes[K]): void
  /** @throws ShoalError `no-such-object` (not-found) */
  remove(kind: ObjectKind, id: string): void
  /**
   * Stores the result of a client's request along with the writes, so that a repeated request finds it, also at another
   * leader.
   * @param requestId '' for a request without an id
   * @param result id of the object that the request is answered with; without blanks
   * @returns the stored result if the request was answered before, in which case nothing may be changed; otherwise
   * undefined
   */
  claim(requestId: string, result: string): string | undefined
}

/** One applied change. */
export type StoreChange = {
  readonly [K in ObjectKind]: {
    readonly kind: K
    readonly action: 'create' | 'update' | 'remove'
    readonly object: ObjectTypes[K]
    readonly old?: ObjectTypes[K]
  }
}[ObjectKind]

/** The changes of one log entry, with the view right after it. A restored snapshot comes as `changes: 'all'`. */
export interface StoreCommit {
  readonly view: StoreView
  readonly changes: readonly StoreChange[] | 'all'
  /** The entry only raised the versions of services, as an unchanged `docker stack deploy` does. */
  readonly isVersionOnly?: boolean
}

/** The changes of one log entry, the same on every manager. atMs: the proposer's time. */
export interface StoreChanges {
  readonly version: number
  readonly atMs: number
  readonly changes: readonly StoreChange[]
}

/** The replicated store as every manager component sees it. */
export interface ObjectStore {
  readonly hooks: readonly AdmissionHooks[]
  view(): StoreView
  /**
   * Runs `change` on the newest state and commits what it wrote through consensus: all of it or nothing. Resolves after
   * it is applied here. Updates are serialised (grouped into one log entry where possible), so `change` may run later
   * than the call, and must be pure: it can run twice.
   * @returns what `change` returned. Nothing written: no log entry, resolves at once.
   * @throws what `change` throws; ShoalError `no-leader` / `not-leader` (unavailable), `proposal-lost` (unavailable:
   * outcome unknown)
   */
  update<T>(change: (tx: StoreTx) => T, signal?: Cancellation): Promise<T>
  /** Runs `change` on the applied state and drops its writes. @returns its result @throws its errors */
  rehearse<T>(change: (tx: StoreTx) => T): T
  /** Commits from now on, in order. A slow reader gets `lagged` (resource-exhausted) and starts again from view(). */
  watch(signal: AbortSignal): AsyncIterable<StoreCommit>
  /**
   * Streams the changes after `version`, in order and without a gap: those held, then new ones. Versions are the same
   * on every manager of a cluster.
   * @param kinds that the reader needs; by default all. Changes of others may be missing
   * @throws ShoalError `lagged` (resource-exhausted) when some changes are no longer held: list again, and watch from
   * the version of that view
   */
  watchAfter(version: number, signal: AbortSignal, kinds?: readonly ObjectKind[]): AsyncIterable<StoreChanges>
  /** As watchAfter(), only the held changes; undefined when some are no longer held. */
  changesSince(version: number, kinds?: readonly ObjectKind[]): readonly StoreChanges[] | undefined
}
