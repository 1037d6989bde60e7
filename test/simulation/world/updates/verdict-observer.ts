import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Service } from '../../../../src/api/generated/objects.ts'
import { isTaskHealthy } from '../../../../src/api/swarm/task-state.ts'
import { cannotServe, isGoodImage } from '../behaviour.ts'
import { isExcused } from '../excuses.ts'
import type { Commit, Observer } from '../feature.ts'
import { imageOf, nameOf, rolloutOf, taskImageOf } from '../services.ts'
import { REPORT_MS, type World } from '../world.ts'

/** Compares how each update ends, and where an automatic rollback leads, with what its version really does. */
export class VerdictObserver implements Observer {
  readonly #world: World
  /** By service id: the last image whose update has completed. */
  readonly #lastGood = new Map<string, string>()
  /** By service id. */
  readonly #firstImages = new Map<string, string>()
  /** "service id/image": the versions that have followed a good one, and whose update has not completed. */
  readonly #unproven = new Set<string>()
  /** Likewise: the versions that have had a task. */
  readonly #tried = new Set<string>()
  /** The versions that a service has had without replicas. */
  readonly #stopped = new Set<string>()

  constructor(world: World) {
    this.#world = world
  }

  onCommit({ view, changes }: Commit): void {
    for (const change of changes) {
      if (change.kind === 'task') this.#tried.add(`${change.object.serviceId}/${taskImageOf(change.object)}`)
      if (change.kind !== 'service' || change.action === 'remove') continue
      const [service, status, old] = [change.object, change.object.updateStatus, change.old?.updateStatus]
      if (status?.state !== old?.state || status?.message !== old?.message)
        this.#world.log(`  ${nameOf(service)} (${imageOf(service.spec)}): ${status?.message ?? 'no update'}`)
      if (imageOf(service.spec) !== imageOf(change.old?.spec)) this.#onImage(service, change.old)
      if (service.spec?.replicated?.replicas === 0) this.#stopped.add(`${service.id}/${imageOf(service.spec)}`)
      if (status === undefined || status.state === old?.state) continue
      this.#world.count(`update: ${status.state}`)
      if (status.state.endsWith('completed')) this.#onCompleted(view, service)
      if (status.message.startsWith('update rolled back') && status.state === 'rollback-started')
        this.#onRollback(service)
      const blamed = /termination of task (\w+)/.exec(status.message)?.[1]
      if (blamed !== undefined) this.#onFailure(view, service, blamed)
    }
  }

  #onImage(service: Service, old: Service | undefined): void {
    const image = imageOf(service.spec)
    if (old === undefined) this.#firstImages.set(service.id, image)
    else if (!this.#lastGood.has(service.id)) this.#judgeFirstImage(service)
    const isStackRollback = old !== undefined && service.restoredSpecVersion !== old.restoredSpecVersion
    const staysStopped = isExcused('DeploysWhole', {
      'A service without replicas may return to a version that never ran well':
        service.spec?.replicated?.replicas === 0 &&
        (old?.spec?.replicated?.replicas === 0 ||
          this.#stopped.has(`${service.id}/${image}`) ||
          !this.#tried.has(`${service.id}/${image}`)),
    })
    if (isStackRollback && !staysStopped && this.#unproven.has(`${service.id}/${image}`))
      this.#world.violate(
        'DeploysWhole',
        `the rollback of its stack returns ${nameOf(service)} to ${image}, which failed`,
      )
    const good = this.#lastGood.get(service.id)
    if (good !== undefined && isGoodImage(good) && cannotServe(image, rolloutOf(service).monitorMs))
      this.#unproven.add(`${service.id}/${image}`)
  }

  #onCompleted(view: StoreView, service: Service): void {
    const image = imageOf(service.spec)
    this.#unproven.delete(`${service.id}/${image}`)
    if (view.tasksOfService(service.id).some(task => isTaskHealthy(task) && taskImageOf(task) === image))
      this.#lastGood.set(service.id, image)
  }

  #onRollback(service: Service): void {
    const [image, good] = [imageOf(service.spec), this.#lastGood.get(service.id)]
    if (good !== undefined && isGoodImage(good) && cannotServe(image, rolloutOf(service).monitorMs))
      this.#world.violate('DeploysWhole', `${nameOf(service)} rolls back to ${image}, although ${good} has run well`)
  }

  /** Without faults, no task of a good version fails. */
  #onFailure(view: StoreView, service: Service, taskId: string): void {
    const task = view.get('task', taskId)
    if (task === undefined || !isGoodImage(taskImageOf(task)) || !this.#world.isCalm()) return
    const why = `${task.status?.state}: ${task.status?.err}`
    this.#world.violate('StatusIsTrue', `the update of ${nameOf(service)} blames a task of a good version (${why})`)
  }

  /** A service's first image has had no update. It is good if it has served, unless a fault has just ended its task. */
  #judgeFirstImage(service: Service): void {
    const first = this.#world.containers.find(
      ({ task, image }) => task.serviceId === service.id && image === this.#firstImages.get(service.id),
    )
    const hasServed = (first?.servedMs ?? 0) > rolloutOf(service).monitorMs + REPORT_MS
    if (first !== undefined && hasServed && (first.state === 'healthy' || this.#world.isCalm()))
      this.#lastGood.set(service.id, first.image)
  }
}
