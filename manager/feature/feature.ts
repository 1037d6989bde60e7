import type { WeightedPeer } from '../../src/api/generated/dispatcher.ts'
import type { SubscribeLogsRequest } from '../../src/api/generated/logs.ts'
import type { Trouble, TroubleList } from '../../src/api/generated/troubles.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import type { RpcDialer } from '../../src/base/rpc.ts'
import type { KvStore } from '../../src/base/storage.ts'
import type { AdmissionHooks } from '../store/admission-hooks.ts'
import type { ObjectStore } from '../store/object-store.ts'
import type { Reconciler } from '../store/reconciler.ts'
import type { ResourceKind } from '../store/resource-kind.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import type { TroubleHooks } from '../troubles/finding.ts'
import type { Rpc } from './rpc.ts'

export interface FeatureParts {
  readonly nodeId: string
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly managers: () => readonly WeightedPeer[]
  /** Absent if trouble detection does not run. */
  readonly troubles?: TroubleSource | undefined
  /** On the leader: the volumes that nodes have reported. */
  readonly inventories?: () => VolumeInventories
  /** On the leader: see FeatureWork.failovers. */
  readonly failovers?: () => Reconciler | undefined
  /** On the leader: logs from the nodes, as encoded SubscribeLogsMessages. */
  readonly readLogs?: (request: SubscribeLogsRequest, signal: AbortSignal) => AsyncIterable<Uint8Array>
}

/** Adds the dependencies of feature code that runs on every manager, even without a leader. */
export interface ManagerParts extends FeatureParts {
  /** Dials other managers. */
  readonly dialer: RpcDialer
  /** This manager's own disk, which is not replicated. A feature's keys begin with its name and a slash. */
  readonly kv: KvStore
  readonly hasLeader: () => boolean
}

/**
 * A background loop with side effects or in-memory state, on the leader or (see runOnEveryManager) on each manager. It
 * may be disposed without having been started.
 */
export interface LeaderService extends AsyncDisposable {
  start(): void
}

/** What a feature runs on the leader, for one leadership. Services start before reconcilers. */
export interface FeatureWork {
  readonly reconcilers?: readonly Reconciler[]
  readonly services?: readonly LeaderService[]
  /** The volumes that nodes have reported, for the scheduler. Only one feature provides them. */
  readonly inventories?: VolumeInventories
  /** The reconciler that fails a node's volumes over, for forecasts. It keeps no state. Its key is the node's id. */
  readonly failovers?: Reconciler
}

/** All that a manager knows of a feature. src/features/manager.ts lists them. */
export interface ManagerFeature<Work extends FeatureWork = FeatureWork> extends AdmissionHooks, TroubleHooks {
  /** The name of the feature's folder. */
  readonly name: string
  /** The resource types that the feature owns in the store. */
  readonly kinds?: readonly ResourceKind<unknown>[]
  /**
   * Called once for each manager.
   * @param work what lead() returned for the present leadership; throws if this manager no longer leads
   */
  rpcs?(parts: ManagerParts, work: () => Work): readonly Rpc[]
  /** Called whenever this manager begins to lead. */
  lead?(deps: FeatureParts): Work
  /** Called once on each manager. The service runs as long as the manager does, whether or not it leads. */
  runOnEveryManager?(parts: ManagerParts): LeaderService
}

/** @throws ShoalError `unexpected-value` (internal) if two kinds have one type, and so would misread objects */
export function checkKinds(features: readonly ManagerFeature[]): void {
  const types = features.flatMap(({ kinds = [] }) => kinds.map(({ type }) => type))
  const duplicate = types.find((type, at) => types.indexOf(type) !== at)
  if (duplicate !== undefined)
    throw new ShoalError('internal', 'unexpected-value', `two stored kinds have the type ${duplicate}`)
}

/** The cluster's troubles, as one manager knows them. */
export interface TroubleSource {
  /** The cached list: at most a few seconds old on the leader, and the last one received on other managers. */
  list(): TroubleList
  /** Whether the leader finds this trouble, also if it has not lasted long enough to be listed. */
  isFound(id: string): boolean
  /** Whether a listed trouble seems to be over, and is kept only in case it comes back. */
  isEnding(id: string): boolean
  /** The lost-quorum trouble while this manager has no leader, dated from the loss. Elections do not count. */
  lostQuorum(): Trouble | undefined
  /** Since when this manager has continuously had a leader. Elections do not count as interruptions. */
  quorumSinceMs(): number
}
