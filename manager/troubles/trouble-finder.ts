import { openPortsNote } from '../../src/api/swarm/labels/closed-ports.ts'
import { nodeName } from '../../src/api/dashboard/rows.ts'
import { heartbeatPeriodMsOf } from '../../src/api/swarm/defaults.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskLive } from '../../src/api/swarm/task-state.ts'
import type { ClusterCounts } from '../../src/api/generated/troubles.ts'
import type { StoreCommit, StoreView } from '../store/object-store.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import { CertificateFinder } from './certificate-findings.ts'
import { CrashRecords, endedMs, isCrash, newest } from './crash-records.ts'
import { dataFindings } from './data-findings.ts'
import type { Finding, Scene, ProblemHooks } from './finding.ts'
import { nodeFindings, type ManagerReach } from './node-findings.ts'
import { replicaFindings } from './replica-findings.ts'
import type { ReportBoard } from './report-board.ts'
import { responseFindings } from './response-findings.ts'
import { routeFindings } from './route-findings.ts'
import { digestService, type ServiceDigest } from './service-digest.ts'
import { taskFindings } from './task-findings.ts'
import { updateFindings } from './update-findings.ts'
import { volumeFindings } from './volume-findings.ts'

/** Finds all that is wrong. It follows the commits, and reads only the tasks of services that have changed. */
export class TroubleFinder {
  readonly #crashes = new CrashRecords()
  readonly #digests = new Map<string, ServiceDigest>()
  readonly #routes = new ServiceRoutes()
  readonly #certificates = new CertificateFinder(this.#routes)
  readonly #features: readonly ProblemHooks[]

  constructor(features: readonly ProblemHooks[]) {
    this.#features = features
  }

  /** Whether time alone can bring a finding soon: a task waits for its restart delay, or crashes are counted. */
  get isWaiting(): boolean {
    return !this.#crashes.isEmpty
  }

  follow({ view, changes }: StoreCommit): void {
    if (changes === 'all') {
      this.#digests.clear()
      const crashed = view.list('task').filter(isCrash)
      for (const task of crashed.sort((a, b) => endedMs(a) - endedMs(b))) this.#crashes.note(task)
      return
    }
    for (const change of changes) {
      if (change.kind === 'service') this.#digests.delete(change.object.id)
      if (change.kind !== 'task') continue
      const { object: task, old, action } = change
      this.#digests.delete(task.serviceId)
      if (action === 'update' && old !== undefined && isTaskLive(old) && isCrash(task)) this.#crashes.note(task)
    }
  }

  /** Causes come before their effects. @param scene with the view of the last commit that was followed */
  find(
    scene: Scene,
    managers: readonly ManagerReach[],
    board: ReportBoard,
    inventories: VolumeInventories,
  ): readonly Finding[] {
    const failing = [...scene.open.values()].flatMap(({ kind, subject }) =>
      kind === 'http-errors' && subject ? subject.name : [],
    )
    const { responses, reports } = board.read(heartbeatPeriodMsOf(scene.view.cluster()), failing)
    this.#crashes.forgetOld(scene.nowMs)
    const digests = this.#digestsOf(scene.view)
    const found: readonly Finding[] = [
      ...nodeFindings(scene, managers, reports),
      ...dataFindings(scene, inventories, reports),
      ...updateFindings(scene, digests, (serviceId, sinceMs) => this.#lastFailure(serviceId, sinceMs)),
      ...digests.flatMap(digest => taskFindings(scene, digest, this.#crashes.of(digest.service.id))),
      ...digests.flatMap(digest => replicaFindings(scene, digest, this.#lastFailure(digest.service.id, 0))),
      ...routeFindings(scene, digests, this.#routes),
      ...responseFindings(scene, responses, this.#routes),
      ...this.#certificates.find(scene),
      ...volumeFindings(scene),
      ...this.#features.flatMap(feature => feature.findProblems?.(scene) ?? []),
    ]
    return this.#features.reduce((all, feature) => feature.adjustProblems?.(scene, all, this.#routes) ?? all, found)
  }

  count(view: StoreView, managers: readonly ManagerReach[], leaderId: string): ClusterCounts {
    const [nodes, digests, leader] = [view.list('node'), this.#digestsOf(view), view.get('node', leaderId)]
    const note = openPortsNote(view.cluster(), nodes)
    return {
      ...(note !== undefined && { note }),
      nodes: nodes.length,
      readyNodes: nodes.filter(({ status }) => status?.state === 'ready').length,
      managers: managers.length,
      reachableManagers: managers.filter(({ isReachable }) => isReachable).length,
      services: digests.length,
      runningTasks: digests.reduce((sum, { running }) => sum + running, 0),
      leader: leader === undefined ? leaderId : nodeName(leader),
    }
  }

  #digestsOf(view: StoreView): readonly ServiceDigest[] {
    return view.list('service').map(service => {
      const digest =
        this.#digests.get(service.id) ??
        digestService(service, view.tasksOfService(service.id), this.#crashes.of(service.id)?.keys() ?? [])
      this.#digests.set(service.id, digest)
      return digest
    })
  }

  #lastFailure(serviceId: string, sinceMs: number): Task | undefined {
    const tasks = [...(this.#crashes.of(serviceId)?.values() ?? [])].map(({ last }) => last)
    return newest(tasks.filter(task => endedMs(task) >= sinceMs))
  }
}
