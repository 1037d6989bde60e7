import type { WeightedPeer } from '../src/api/swarm/dispatcher.ts'
import type { CertificateAuthority } from '../src/base/certificate-authority.ts'
import type { Clock } from '../src/base/clock.ts'
import { createId } from '../src/base/ids.ts'
import type { Logger } from '../src/base/logger.ts'
import type { Random } from '../src/base/random.ts'
import type { AskSecretPlugin } from '../src/base/secret-plugin.ts'
import type { QueryMetric } from '../src/base/query-metric.ts'
import { Allocator } from './allocator/allocator.ts'
import { Autoscaler } from './autoscale/autoscaler.ts'
import { CsiController, type CsiAccess } from './csi/csi-controller.ts'
import { PublicationReconciler } from './csi/publication-reconciler.ts'
import { Dispatcher } from './dispatcher/dispatcher.ts'
import { TaskOrphaner } from './dispatcher/orphan-tasks.ts'
import { CertificateKeeper } from './http-ingress/certificate-keeper.ts'
import { LoadBoard } from './load/load-board.ts'
import { LogBroker } from './logs/log-broker.ts'
import { ReconcileLoop } from './loop.ts'
import { ConstraintEnforcer } from './orchestrator/constraint-enforcer.ts'
import { resumeTasks } from './orchestrator/resume-tasks.ts'
import { ServiceReconciler } from './orchestrator/service-reconciler.ts'
import { TaskReaper } from './orchestrator/task-reaper.ts'
import { TaskAccessBroker } from './task-access/task-access-broker.ts'
import { VersionReaper } from './orchestrator/version-reaper.ts'
import { RoleManager, type RoleMembership } from './role-manager.ts'
import { ScheduleReconciler } from './schedule/schedule-reconciler.ts'
import { Rebalancer } from './scheduler/rebalancer.ts'
import { RootRotation } from './root-rotation.ts'
import { Scheduler } from './scheduler/scheduler.ts'
import { StackNoter } from './stack/stack-noter.ts'
import type { ObjectStore } from './store/object-store.ts'
import { BackupService } from './volumes/backup/backup-service.ts'
import { VolumeService } from './volumes/volume-service.ts'

/** Dependencies of the leader's loops and services. */
export interface LeaderComponents {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly nodeId: string
  /** Host part of this manager's address. */
  readonly localAddress: string
  readonly managers: () => readonly WeightedPeer[]
  readonly membership: RoleMembership
  /** Creates a join token for this root certificate; each call returns a new one. */
  readonly joinToken: (rootCertPem: string) => string
  readonly queryMetric?: QueryMetric
  readonly askSecretPlugin?: AskSecretPlugin
  /** Absent: cluster volumes are not created or published. */
  readonly csi?: CsiAccess
  /** Absent: the HTTP ingress gets no certificates. */
  readonly certificateAuthority?: CertificateAuthority
}

/** The control loops and services that run on the leader only, for one leadership. */
export class LeaderWork implements AsyncDisposable {
  readonly dispatcher: Dispatcher
  readonly loadBoard: LoadBoard
  readonly logBroker: LogBroker
  readonly taskAccessBroker: TaskAccessBroker
  readonly volumes: VolumeService
  readonly backups: BackupService
  readonly #loops: readonly ReconcileLoop[]
  readonly #scheduler: Scheduler
  readonly #roleManager: RoleManager
  readonly #csi: CsiController | undefined
  readonly #rootRotation: RootRotation
  readonly #autoscaler: Autoscaler
  readonly #certificates: CertificateKeeper | undefined

  constructor(components: LeaderComponents) {
    const { store, clock, random, logger, nodeId } = components
    this.volumes = new VolumeService(components)
    this.backups = new BackupService(components, () => this.volumes.context())
    const reconcilers = [
      new ServiceReconciler({ createId: () => createId(random) }),
      new Allocator(),
      new TaskReaper(),
      new ConstraintEnforcer(),
      new TaskOrphaner(),
      new PublicationReconciler(),
      new ScheduleReconciler(),
      new Rebalancer(),
      new VersionReaper(),
      new StackNoter(),
      this.volumes.reconciler,
      this.backups.reconciler,
    ]
    this.#loops = reconcilers.map(reconciler => new ReconcileLoop({ store, reconciler, clock, logger }))
    this.#scheduler = new Scheduler({ store, clock, logger, inventories: this.volumes.inventories })
    this.#roleManager = new RoleManager({ store, clock, logger, membership: components.membership })
    this.#rootRotation = new RootRotation({
      store,
      clock,
      logger,
      joinToken: components.joinToken,
      refreshSessions: nodeIds => this.dispatcher.refreshSessions(nodeIds),
    })
    const autoscaler = new Autoscaler(components)
    this.#autoscaler = autoscaler
    const authority = components.certificateAuthority
    if (authority !== undefined)
      this.#certificates = new CertificateKeeper({ store, clock, logger, createId: () => createId(random), authority })
    if (components.csi !== undefined) this.#csi = new CsiController({ ...components, csi: components.csi })
    this.loadBoard = new LoadBoard({ store, clock })
    this.dispatcher = new Dispatcher({
      store,
      clock,
      random,
      logger,
      managerId: nodeId,
      localAddress: components.localAddress,
      managers: components.managers,
      onReturn: resumeTasks,
      ...(components.askSecretPlugin !== undefined && { askSecretPlugin: components.askSecretPlugin }),
      issuerFor: nodeId => this.#rootRotation.issuerFor(nodeId),
      load: this.loadBoard,
      usages: {
        wanted: id => autoscaler.measuredTasks(id),
        record: usages => autoscaler.usages.record(usages, clock.monotonicMs()),
      },
    })
    this.logBroker = new LogBroker({ store, clock, random, logger })
    this.taskAccessBroker = new TaskAccessBroker({ store, managers: components.managers })
  }

  async start(): Promise<void> {
    await this.dispatcher.start()
    this.logBroker.start()
    this.volumes.start()
    this.backups.start()
    for (const loop of this.#loops) loop.start()
    this.#scheduler.start()
    this.#roleManager.start()
    this.#csi?.start()
    this.#rootRotation.start()
    this.#autoscaler.start()
    this.#certificates?.start()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.taskAccessBroker[Symbol.dispose]()
    const parts: readonly AsyncDisposable[] = [
      this.dispatcher,
      this.logBroker,
      this.volumes,
      this.backups,
      this.#roleManager,
      ...(this.#csi === undefined ? [] : [this.#csi]),
      this.#rootRotation,
      this.#autoscaler,
      this.#scheduler,
      ...this.#loops,
      ...(this.#certificates === undefined ? [] : [this.#certificates]),
    ]
    await Promise.all(parts.map(part => part[Symbol.asyncDispose]()))
  }
}
