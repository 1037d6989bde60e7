import { ShoalError } from '../src/base/errors.ts'
import { createId } from '../src/base/ids.ts'
import type { AskSecretPlugin } from '../src/base/secret-plugin.ts'
import type { QueryMetric } from '../src/base/query-metric.ts'
import { Allocator } from './allocator/allocator.ts'
import { Autoscaler } from './autoscale/autoscaler.ts'
import { ClockMender } from './clock/clock-mender.ts'
import { noteLinkLayouts } from './control/link-order.ts'
import { CsiController, type CsiAccess } from './csi/csi-controller.ts'
import { PublicationReconciler } from './csi/publication-reconciler.ts'
import { Dispatcher } from './dispatcher/dispatcher.ts'
import { TaskOrphaner } from './dispatcher/orphan-tasks.ts'
import type { FeatureParts, FeatureWork, LeaderService, ManagerFeature } from './feature/feature.ts'
import { LoadCache } from './load/load-cache.ts'
import { LogBroker } from './logs/log-broker.ts'
import { ReconcileLoop } from './loop.ts'
import { UnhealthyTasks } from './health/unhealthy-tasks.ts'
import { ConstraintEnforcer } from './orchestrator/constraint-enforcer.ts'
import { resumeTasks } from './orchestrator/resume-tasks.ts'
import { ServiceReconciler } from './orchestrator/service-reconciler.ts'
import { TaskReaper } from './orchestrator/task-reaper.ts'
import { AddressObserver } from './stack/address-observer.ts'
import { StackReconciler } from './stack/stack-reconciler.ts'
import type { ObjectStore } from './store/object-store.ts'
import type { Reconciler } from './store/reconciler.ts'
import { NO_INVENTORIES, type VolumeInventories } from './store/volume-inventories.ts'
import { TaskAccessBroker } from './task-access/task-access-broker.ts'
import { VersionReaper } from './orchestrator/version-reaper.ts'
import { RoleManager, type RoleMembership } from './role-manager.ts'
import { ScheduleReconciler } from './schedule/schedule-reconciler.ts'
import { Rebalancer } from './scheduler/rebalancer.ts'
import { RootRotation } from './root-rotation.ts'
import { Scheduler } from './scheduler/scheduler.ts'
import type { TroubleMonitor } from './troubles/trouble-monitor.ts'

/** Dependencies of the leader's loops and services. */
export interface LeaderComponents extends FeatureParts {
  /** Host part of this manager's address. */
  readonly localAddress: string
  readonly membership: RoleMembership
  /** Creates a join token for this root certificate; each call returns a new one. */
  readonly joinToken: (rootCertPem: string) => string
  readonly queryMetric?: QueryMetric
  readonly askSecretPlugin?: AskSecretPlugin
  /** Absent: cluster volumes are not created or published. */
  readonly csi?: CsiAccess
  /** For this leadership. Absent: nobody looks for troubles. */
  readonly troubleMonitor?: TroubleMonitor
  readonly features: readonly ManagerFeature[]
}

/** The control loops and services that run on the leader only, for one leadership. */
export class LeaderWork implements AsyncDisposable {
  readonly dispatcher: Dispatcher
  readonly addressObserver: AddressObserver
  readonly loadCache: LoadCache
  readonly logBroker: LogBroker
  readonly taskAccessBroker: TaskAccessBroker
  /** The volumes that nodes have reported, which decide about placements. */
  readonly inventories: VolumeInventories
  readonly failovers: Reconciler | undefined
  readonly #store: ObjectStore
  readonly #ofFeatures: ReadonlyMap<ManagerFeature, FeatureWork | undefined>
  /** All but the dispatcher, in the order of their start. */
  readonly #services: readonly LeaderService[]

  constructor(components: LeaderComponents) {
    const { store, clock, random, logger, joinToken, csi, features } = components
    this.#store = store
    this.#ofFeatures = new Map(features.map(feature => [feature, feature.lead?.(components)]))
    components.troubleMonitor?.useInventories(() => this.inventories)
    const works = [...this.#ofFeatures.values()]
    this.inventories = works.find(work => work?.inventories)?.inventories ?? NO_INVENTORIES
    this.failovers = works.find(work => work?.failovers)?.failovers
    const reconcilers = [...coreReconcilers(components), ...works.flatMap(work => work?.reconcilers ?? [])]
    const rootRotation = new RootRotation({
      store,
      clock,
      logger,
      joinToken,
      refreshSessions: nodeIds => this.dispatcher.refreshSessions(nodeIds),
    })
    const autoscaler = new Autoscaler(components)
    this.loadCache = new LoadCache({ store, clock })
    this.dispatcher = createDispatcher(components, { rootRotation, autoscaler, load: this.loadCache })
    this.logBroker = new LogBroker({ store, clock, random, logger })
    this.taskAccessBroker = new TaskAccessBroker({ store, clock, managers: components.managers })
    this.addressObserver = new AddressObserver({
      ...{ store, clock, logger },
      askNode: async (nodeId, survey) => (await this.dispatcher.surveyAddresses(nodeId, survey))?.observations,
    })
    const loops = reconcilers.map(reconciler => new ReconcileLoop({ store, reconciler, clock, logger }))
    const onSetForward = (): void => loops.forEach(loop => loop.wakeAll())
    this.#services = [
      new ClockMender(
        { store, clock, logger, onSetForward },
        features.flatMap(({ kinds = [] }) => kinds),
      ),
      this.logBroker,
      ...(components.troubleMonitor === undefined ? [] : [components.troubleMonitor]),
      ...works.flatMap(work => work?.services ?? []),
      ...loops,
      new Scheduler({ store, clock, logger, inventories: this.inventories }),
      new RoleManager({ store, clock, logger, membership: components.membership }),
      ...(csi === undefined ? [] : [new CsiController({ ...components, csi })]),
      rootRotation,
      autoscaler,
      this.addressObserver,
    ]
  }

  /** What the feature's lead() returned. */
  of<Work extends FeatureWork>(feature: ManagerFeature<Work>): Work {
    const work = this.#ofFeatures.get(feature)
    if (work === undefined)
      throw new ShoalError('internal', 'unexpected-value', 'the feature has no work on the leader')
    return work as Work
  }

  async start(): Promise<void> {
    await noteLinkLayouts(this.#store)
    await this.dispatcher.start()
    for (const service of this.#services) service.start()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.taskAccessBroker[Symbol.dispose]()
    const parts: readonly AsyncDisposable[] = [this.dispatcher, ...this.#services]
    await Promise.all(parts.map(part => part[Symbol.asyncDispose]()))
  }
}

function coreReconcilers({ random, store }: LeaderComponents): readonly Reconciler[] {
  return [
    new ServiceReconciler({ createId: () => createId(random), hooks: store.hooks }),
    new Allocator(),
    new TaskReaper(),
    new ConstraintEnforcer(),
    new UnhealthyTasks(),
    new TaskOrphaner(),
    new PublicationReconciler(),
    new ScheduleReconciler(),
    new Rebalancer(),
    new VersionReaper(),
    new StackReconciler({ store, createId: () => createId(random) }),
  ]
}

function createDispatcher(
  { store, clock, random, logger, nodeId, localAddress, managers, askSecretPlugin, troubleMonitor }: LeaderComponents,
  parts: { readonly rootRotation: RootRotation; readonly autoscaler: Autoscaler; readonly load: LoadCache },
): Dispatcher {
  const { rootRotation, autoscaler, load } = parts
  return new Dispatcher({
    store,
    clock,
    random,
    logger,
    managerId: nodeId,
    localAddress,
    managers,
    onReturn: resumeTasks,
    ...(askSecretPlugin !== undefined && { askSecretPlugin }),
    issuerFor: id => rootRotation.issuerFor(id),
    load,
    reports: troubleMonitor?.reports,
    usages: {
      wanted: id => autoscaler.measuredTasks(id),
      record: usages => autoscaler.usages.record(usages, clock.monotonicMs()),
    },
  })
}
