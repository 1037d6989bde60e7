import type { WeightedPeer } from '../../src/api/generated/dispatcher.ts'
import type { SubscribeLogsRequest } from '../../src/api/generated/logs.ts'
import type { CertificateAuthority } from '../../src/base/certificate-authority.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import type { RpcDialer } from '../../src/base/rpc.ts'
import type { KvStore } from '../../src/base/storage.ts'
import type { ObjectStore } from '../store/object-store.ts'
import type { Reconciler } from '../store/reconciler.ts'
import type { ResourceKind } from '../store/resource-kind.ts'
import type { Rpc } from './rpc.ts'
import type { SendAlert } from '../../src/features/alerts/manager/send-alert.ts'
import type { TroubleSource } from './trouble-source.ts'

/** Reads a blob from an offset on. @throws ShoalError `no-such-blob` (not-found) */
export type ReadBlob = (digest: string, offset: number) => AsyncIterable<Uint8Array>

/** What a manager lends to its features. */
export interface FeatureParts {
  readonly nodeId: string
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly managers: () => readonly WeightedPeer[]
  /** Absent: nobody looks for troubles. */
  readonly troubles?: TroubleSource | undefined
  /** Absent: the HTTP ingress gets no certificates. */
  readonly certificateAuthority?: CertificateAuthority | undefined
  /** Reads this host's blobs of pushed images; absent: it serves none. */
  readonly readBlob?: ReadBlob | undefined
  /** Absent: no channel can be reached. */
  readonly sendAlert?: SendAlert | undefined
  /** On the leader: logs from the nodes, as encoded SubscribeLogsMessages. */
  readonly readLogs?: (request: SubscribeLogsRequest, signal: AbortSignal) => AsyncIterable<Uint8Array>
}

/** With what a feature needs on a manager that may have no leader. */
export interface ManagerParts extends FeatureParts {
  /** Dials other managers. */
  readonly dialer: RpcDialer
  /** This manager's own disk, which is not replicated. A feature's keys begin with its name and a slash. */
  readonly kv: KvStore
  readonly hasLeader: () => boolean
}

/** A loop with side effects or a memory. Disposal may come without start(). */
export interface LeaderService extends AsyncDisposable {
  start(): void
}

/** What a feature runs on the leader, for one leadership. Services start before reconcilers. */
export interface FeatureWork {
  readonly reconcilers?: readonly Reconciler[]
  readonly services?: readonly LeaderService[]
}

/** All that a manager knows of a feature. src/features/manager.ts lists them. */
export interface ManagerFeature<Work extends FeatureWork = FeatureWork> {
  /** The types that it owns in the store. */
  readonly kinds?: readonly Pick<ResourceKind<unknown>, 'type'>[]
  /**
   * Called once for each manager.
   * @param work what lead() returned for the present leadership; throws if this manager no longer leads
   */
  rpcs?(parts: ManagerParts, work: () => Work): readonly Rpc[]
  /** Called whenever this manager begins to lead. */
  lead?(parts: FeatureParts): Work
  /** Called once for each manager. The service runs for its whole life, whoever leads. */
  attend?(parts: ManagerParts): LeaderService
}
