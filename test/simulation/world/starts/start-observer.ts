import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Stack, Task } from '../../../../src/api/generated/objects.ts'
import { isTaskDesired } from '../../../../src/api/swarm/task-state.ts'
import { Limiter } from '../../../../src/base/async/limiter.ts'
import { isGoodImage } from '../behaviour.ts'
import type { Container, ContainerEvent } from '../container.ts'
import { isExcused } from '../excuses.ts'
import type { Commit, Observer } from '../feature.ts'
import { describeTasks, imageOf } from '../services.ts'
import type { World } from '../world.ts'

export const STACK = 'clinic'
export const SERVICE = 'web'
const NAME = `${STACK}_${SERVICE}`

/** The leader knows of an import after this time. */
const REPORTED_MS = 5_000
/** A task that never serves has failed its deployment by then: the longest of its deadlines, twice. */
const FAILED_MS = 6 * 60_000

/**
 * Checks that nothing but a user stops a container that works on its data, and that a version which never serves
 * fails, is rolled back, and is not returned to. StopObserver checks that it replaces no last good task.
 * A health check may end the start of a replacement once its version has succeeded, and never in one that cannot serve.
 */
export class StartObserver implements Observer {
  /** Commands follow each other. */
  readonly turns = new Limiter(1)
  readonly #world: World
  /** By task id: when its container started. */
  readonly #startedAtMs = new Map<string, number>()
  /** By image: when its first container started. */
  readonly #triedAtMs = new Map<string, number>()
  #hasSucceeded = false
  /** The last command came after a revision had succeeded, so that its failure has a way back. */
  #isRollbackDue = false
  #isUndoing = false
  /** The image that the last command has asked for. */
  #wanted = ''

  constructor(world: World) {
    this.#world = world
  }

  async rollsBack(command: () => Promise<unknown>): Promise<void> {
    this.#isUndoing = true
    await command().finally(() => (this.#isUndoing = false))
  }

  onContainer({ task, image, isHanging }: Container, event: ContainerEvent): void {
    if (event !== 'started' || task.serviceAnnotations?.name !== NAME) return
    this.#world.count(`a start of ${image.split(':')[0]}`)
    if (isHanging) this.#world.count('a restart that hangs')
    this.#startedAtMs.set(task.id, this.#world.nowMs)
    if (!this.#triedAtMs.has(image)) this.#triedAtMs.set(image, this.#world.nowMs)
  }

  onCommit({ view, changes }: Commit): void {
    for (const change of changes)
      if (change.kind === 'stack' && change.object.id === STACK) this.#onStack(change.object, change.old)
    for (const change of changes) {
      if (change.kind === 'task' && change.old && isTaskDesired(change.old) && !isTaskDesired(change.object))
        this.#onStop(view, change.object)
      if (change.kind === 'task' && change.action === 'create') this.#onCreate(view, change.object)
      if (change.kind !== 'service' || change.object.spec?.annotations?.name !== NAME) continue
      const image = imageOf(change.object.spec)
      const isReturn = image !== imageOf(change.old?.spec) && (this.#isUndoing || image !== this.#wanted)
      if (isReturn && !isGoodImage(image) && this.#isRollbackDue) this.#violate(`a rollback returns to ${image}`)
    }
  }

  pending(): undefined {
    const { view, nowMs } = this.#world
    const service = view.findByName('service', NAME)
    const image = imageOf(service?.spec)
    if (service === undefined || isGoodImage(image) || !this.#world.isCalm(FAILED_MS)) return
    if (nowMs - (this.#triedAtMs.get(image) ?? nowMs) < FAILED_MS) return
    const isOpen = view.get('stack', STACK)?.revisions.at(-1)?.outcome?.state === 'running'
    if (isOpen || this.#isRollbackDue)
      this.#violate(
        `${image} never serves, and ${isOpen ? 'has not failed' : 'stays'}: ${describeTasks(view, service)}`,
      )
  }

  atRest(): void {
    const image = imageOf(this.#world.view.findByName('service', NAME)?.spec)
    if (this.#isRollbackDue && !isGoodImage(image)) this.#violate(`${image} never serves, and is not rolled back`)
  }

  #onStack({ revisions }: Stack, old: Stack | undefined): void {
    for (const { number, outcome, services } of revisions) {
      const image = imageOf(services[0])
      if (outcome?.state !== 'succeeded') continue
      if (!isGoodImage(image)) this.#violate(`revision ${number} has succeeded with ${image}`)
      this.#hasSucceeded = true
    }
    const last = revisions.at(-1)
    if (last === undefined || last.number === old?.revisions.at(-1)?.number) return
    const isRollback = last.message.startsWith('rollback')
    if (isRollback && !this.#isUndoing) return
    this.#wanted = imageOf(last.services[0])
    this.#isRollbackDue = this.#hasSucceeded
  }

  #onCreate(view: StoreView, { serviceAnnotations, spec, hungStarts }: Task): void {
    if (serviceAnnotations?.name !== NAME) return
    const image = spec?.container?.image ?? ''
    const last = view.get('stack', STACK)?.revisions.at(-1)
    const hasSucceeded = last?.outcome?.state === 'succeeded' && imageOf(last.services[0]) === image
    if (hungStarts === undefined && hasSucceeded) this.#violate(`a hung start of ${image} would not be replaced`)
    if (hungStarts !== undefined && !isGoodImage(image)) this.#violate(`${image} counts as having run well`)
  }

  #onStop(view: StoreView, task: Task): void {
    const container = this.#world.containerOf(task.id)
    const startedAtMs = this.#startedAtMs.get(task.id)
    if (container?.isImporting !== true || startedAtMs === undefined) return
    const isSuperseded = view.get('service', task.serviceId) === undefined || this.#wanted !== container.image
    const mayStop = isExcused('VolumeKeepsData', {
      'A later command can stop an initialising server': isSuperseded,
      'so can a deadline before its node has reported it':
        this.#world.nowMs - startedAtMs < REPORTED_MS || this.#world.mayBeDisconnected(container.host),
    })
    if (!mayStop) this.#world.violate('VolumeKeepsData', `${container.name} is stopped while it works on its data`)
  }

  #violate(message: string): void {
    this.#world.violate('DeploysWhole', `${NAME}: ${message}`)
  }
}
