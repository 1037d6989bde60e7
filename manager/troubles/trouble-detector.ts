import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import type { ClusterCounts, TroubleNote } from '../../src/api/generated/troubles.ts'
import { heartbeatPeriodMsOf } from '../../src/api/swarm/defaults.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { openPortsNote } from '../../src/api/swarm/labels/closed-ports.ts'
import { isTaskLive } from '../../src/api/swarm/task-state.ts'
import { readSlice } from '../store/follow-store.ts'
import type { StoreCommit, StoreView } from '../store/object-store.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import { CertificateFinder } from './certificate-findings.ts'
import { CrashHistory, endedMs, isReportedCrash, lastEnded } from './crash-history.ts'
import { clockFindings } from './clock-findings.ts'
import { dataFindings } from './data-findings.ts'
import type { Finding, DetectionContext, TroubleHooks } from './finding.ts'
import { nodeFindings, restartNote, type ManagerReachability } from './node-findings.ts'
import type { NodeReportCache } from './node-report-cache.ts'
import { replicaFindings } from './replica-findings.ts'
import { responseFindings } from './response-findings.ts'
import { routeFindings } from './route-findings.ts'
import { cpuNotes, memoryKillFindings, withLargestUsers } from './shortage-findings.ts'
import { siteFindings } from './site-findings.ts'
import { withTaskDisks } from './task-disk-findings.ts'
import { taskFindings } from './task-findings.ts'
import { summarizeServiceTasks, type ServiceTaskSummary } from './task-summary.ts'
import { updateFindings } from './update-findings.ts'
import { volumeFindings } from './volume-findings.ts'

/** Runs all trouble detectors. Follows the store's commits, and rereads only the tasks of changed services. */
export class TroubleDetector {
  readonly #crashes = new CrashHistory()
  readonly #summaries = new Map<string, ServiceTaskSummary>()
  readonly #routeCache = new ServiceRoutes()
  readonly #certificates = new CertificateFinder(this.#routeCache)
  readonly #features: readonly TroubleHooks[]
  /** Ids of the services whose stored tasks have yet to be searched for crashes. */
  #unread = new Set<string>()
  #notes: readonly TroubleNote[] = []

  constructor(features: readonly TroubleHooks[]) {
    this.#features = features
  }

  /** Whether a finding may appear without a store change, because recent crashes or restart delays are tracked. */
  get hasRecentCrashes(): boolean {
    return !this.#crashes.isEmpty
  }

  /** The notes of the last find(). */
  get notes(): readonly TroubleNote[] {
    return this.#notes
  }

  follow({ view, changes }: StoreCommit): void {
    if (changes === 'all') {
      this.#summaries.clear()
      this.#unread = new Set(view.servicesWithTasks())
      return
    }
    for (const change of changes) {
      if (change.kind === 'service') this.#summaries.delete(change.object.id)
      if (change.kind !== 'task' || this.#unread.has(change.object.serviceId)) continue
      const { object: task, old, action } = change
      this.#summaries.delete(task.serviceId)
      const isNews = action === 'update' && old !== undefined && (isTaskLive(old) || old.isExcused !== task.isExcused)
      const service = isNews && !isTaskLive(task) ? view.get('service', task.serviceId) : undefined
      if (service !== undefined && isReportedCrash(service, task)) this.#crashes.record(task)
    }
  }

  /** Reads the tasks of some more services. @returns whether all are read, which find() and count() need */
  catchUp(view: StoreView, nowMs: number): boolean {
    return readSlice(this.#unread, id => {
      const [service, tasks] = [view.get('service', id), view.tasksOfService(id)]
      const crashed = tasks.filter(task => service !== undefined && isReportedCrash(service, task))
      for (const task of crashed.sort((a, b) => endedMs(a) - endedMs(b))) this.#crashes.record(task)
      this.#crashes.prune(nowMs, [id])
      if (service !== undefined) this.#summaryOf(view, service)
      return tasks.length
    })
  }

  /** Returns all current findings, causes before effects. @param context has the view last passed to follow() */
  find(
    context: DetectionContext,
    managers: readonly ManagerReachability[],
    cache: NodeReportCache,
    inventories: VolumeInventories,
  ): readonly Finding[] {
    const watchedServices = [...context.open.values()].flatMap(({ kind, subject }) =>
      (kind === 'http-errors' || kind === 'slow-responses') && subject ? subject.name : [],
    )
    const { responses, reports } = cache.read(heartbeatPeriodMsOf(context.view.cluster()), watchedServices)
    this.#crashes.prune(context.nowMs)
    this.#notes = cpuNotes(context.view, reports)
    const summaries = this.#summariesOf(context.view)
    const found: readonly Finding[] = [
      ...nodeFindings(context, managers, reports),
      ...clockFindings(context, reports),
      ...dataFindings(context, inventories, reports),
      ...updateFindings(context, summaries, (serviceId, sinceMs) => this.#lastFailure(serviceId, sinceMs)),
      ...summaries.flatMap(summary => taskFindings(context, summary, this.#crashes.of(summary.service.id))),
      ...summaries.flatMap(summary => replicaFindings(context, summary, this.#lastFailure(summary.service.id, 0))),
      ...memoryKillFindings(context, summaries, reports),
      ...routeFindings(context, summaries, this.#routeCache),
      ...siteFindings(context, reports),
      ...responseFindings(context, responses, this.#routeCache),
      ...this.#certificates.find(context),
      ...volumeFindings(context),
      ...this.#features.flatMap(feature => feature.findTroubles?.(context) ?? []),
    ]
    return this.#features.reduce(
      (all, feature) => feature.adjustTroubles?.(context, all, this.#routeCache) ?? all,
      withTaskDisks(context.view, withLargestUsers(context.view, found, reports), reports),
    )
  }

  count(view: StoreView, managers: readonly ManagerReachability[], leaderId: string): ClusterCounts {
    const [nodes, summaries, leader] = [view.list('node'), this.#summariesOf(view), view.get('node', leaderId)]
    const note = restartNote(nodes) ?? openPortsNote(view.cluster(), nodes)
    const [backupNote] = this.#features.flatMap(feature => feature.protectionNote?.(view) ?? [])
    return {
      ...(note !== undefined && { note }),
      ...(backupNote !== undefined && { backupNote }),
      nodes: nodes.length,
      readyNodes: nodes.filter(({ status }) => status?.state === 'ready').length,
      managers: managers.length,
      reachableManagers: managers.filter(({ isReachable }) => isReachable).length,
      services: summaries.length,
      runningTasks: summaries.reduce((sum, { running }) => sum + running, 0),
      leader: leader === undefined ? leaderId : nodeName(leader),
    }
  }

  #summariesOf(view: StoreView): readonly ServiceTaskSummary[] {
    return view.list('service').map(service => this.#summaryOf(view, service))
  }

  #summaryOf(view: StoreView, service: Service): ServiceTaskSummary {
    const summary =
      this.#summaries.get(service.id) ??
      summarizeServiceTasks(service, view.tasksOfService(service.id), this.#crashes.of(service.id)?.keys() ?? [])
    this.#summaries.set(service.id, summary)
    return summary
  }

  #lastFailure(serviceId: string, sinceMs: number): Task | undefined {
    const tasks = [...(this.#crashes.of(serviceId)?.values() ?? [])].map(({ last }) => last)
    return lastEnded(tasks.filter(task => endedMs(task) >= sinceMs))
  }
}
