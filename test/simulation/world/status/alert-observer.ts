import { findDependencies } from '../../../../manager/start-order/dependencies.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { ALERTS_RPC } from '../../../../src/api/generated/methods.ts'
import type { AlertMessage } from '../../../../src/api/generated/alerts.ts'
import type { Service, Task } from '../../../../src/api/generated/objects.ts'
import { stackOf } from '../../../../src/api/swarm/stack.ts'
import { isTaskDesired, isTaskLive, stateOf } from '../../../../src/api/swarm/task-state.ts'
import type { Trouble } from '../../../../src/api/generated/troubles.ts'
import { FOLLOWED_STACK } from '../../../../src/features/follow/manager/records.ts'
import type { ManagerIo } from '../../../../src/features/manager.ts'
import { behaviourOf, isGoodImage } from '../behaviour.ts'
import { isExcused } from '../excuses.ts'
import type { Commit, Observer } from '../feature.ts'
import {
  alwaysRestarts,
  describeTasks,
  imageOf,
  isServer,
  nameOf,
  nodesFor,
  taskImageOf,
  wantedReplicas,
} from '../services.ts'
import type { World } from '../world.ts'
import { isAbout } from './status-observer.ts'

/** A shortfall is alerted after two minutes; the rest is for a channel that has just come back. */
const ALERTED_MS = 190_000
const ADDRESS = 'ntfy://ops'

/** The channel of alerts. Checks that a lasting problem is told once and resolved once, and routine work not at all. */
export class AlertObserver implements Observer {
  readonly #world: World
  readonly #downForMs: (service: Service) => number
  readonly #messageIds = new Set<string>()
  /** The troubles that were told and not resolved, by id. */
  readonly #open = new Map<string, Trouble>()
  /** Every trouble that was told, also those that only report an event. */
  readonly told: Trouble[] = []
  /** The ids of troubles that have come back. A channel that was down may have missed their first alert. */
  readonly #flapping = new Set<string>()
  #outages = 0
  /** Whether anything has happened that is more than routine. */
  #hadCause = false
  /** The services that were given a version which may raise an alert about them, or about those that wait for them. */
  readonly #suspects = new Map<string, Service>()

  constructor(world: World, downForMs: (service: Service) => number) {
    this.#world = world
    this.#downForMs = downForMs
  }

  /** Lets another feature say that it has caused a problem, which an alert may report. */
  noteCause(): void {
    this.#hadCause = true
  }

  async failFor(forMs: number): Promise<void> {
    this.#outages++
    await this.#world.clock.sleep(forMs)
    this.#outages--
  }

  managerIo(): ManagerIo {
    return {
      sendAlert: async ({ address }, message) => {
        if (address.includes('refuses')) return { error: 'forbidden', isRefusal: true }
        if (address.includes('busy')) return { error: 'too many requests', retryAfterMs: 40_000 }
        if (this.#outages > 0) return { error: 'down' }
        return address === ADDRESS ? this.#receive(message) : undefined
      },
    }
  }

  async setUp(): Promise<void> {
    const channel = make('PutChannelRequest', { name: 'ops', kind: 'ntfy', address: ADDRESS })
    await this.#world.call(ALERTS_RPC.putChannel, channel)
  }

  onCommit({ view, changes }: Commit): void {
    for (const { kind, action, object } of changes) {
      // A rollback or a removal by hand fails the sync that is waiting for the service.
      const isUndone = kind === 'service' && (action === 'remove' || object.updateStatus?.state === 'rollback-started')
      if (isUndone && FOLLOWED_STACK.get(view, stackOf(object.spec?.annotations) ?? '')) this.#hadCause = true
      if (kind === 'service' && action !== 'remove' && !isRoutineChange(view, object))
        this.#suspects.set(object.id, object)
      if (kind === 'task' && !isRoutine(object)) this.#hadCause = true
    }
  }

  atRest(): void {
    const { view } = this.#world
    for (const service of view.list('service').filter(isServer)) {
      const isTold = [...this.#open.values()].some(trouble => isAbout(trouble, service))
      const isStarting = view
        .tasksOfService(service.id)
        .some(task => isTaskDesired(task) && isTaskLive(task) && stateOf(task) === 'starting')
      if (
        this.#downForMs(service) > ALERTED_MS &&
        !isTold &&
        !isExcused('AlertsOnce', { 'A task that is starting gets five minutes': isStarting })
      )
        this.#violate(`${nameOf(service)} is below its replicas, and no alert is open: ${describeTasks(view, service)}`)
    }
  }

  leftover(): string | undefined {
    const isFirst = ({ id }: Trouble): boolean =>
      !isExcused('AlertsOnce', {
        'A trouble that keeps coming back is resolved after ten minutes or more':
          this.#flapping.has(id) || this.told.filter(each => each.id === id).length !== 1,
      })
    const open = [...this.#open.values()].find(trouble => trouble.subject?.type === 'service' && isFirst(trouble))
    return open && `the alert "${open.title}" is not resolved`
  }

  #receive({ id, news }: AlertMessage): undefined {
    if (isExcused('AlertsOnce', { 'a message may arrive twice with the same ID': this.#messageIds.has(id) })) return
    this.#messageIds.add(id)
    for (const { change, trouble, isFlapping } of news) {
      if (trouble === undefined) continue
      this.#world.log(`  alert, ${change}: ${trouble.title}`)
      this.#world.count(`alert: ${change} ${trouble.kind}`)
      if (!this.#hasCause(trouble) && this.#world.isCalm()) this.#violate(`routine work has sent "${trouble.title}"`)
      const mayRepeat = isExcused('AlertsOnce', {
        'Both sides of a partition may report the lost quorum': trouble.kind === 'quorum-lost',
        "A channel that was down gets only each trouble's latest state": this.#world.mentions('channel outage'),
      })
      if (change === 'firing' && this.#open.has(trouble.id) && !mayRepeat)
        this.#violate(`"${trouble.title}" is sent twice`)
      if (change === 'resolved' && !this.#open.has(trouble.id) && !mayRepeat)
        this.#violate(`"${trouble.title}" is resolved, but was not open`)
      if (change === 'resolved') this.#open.delete(trouble.id)
      else if (!isExcused('AlertsOnce', { 'One-time events, such as a rollback, send no resolution': trouble.isEvent }))
        this.#open.set(trouble.id, trouble)
      if (change === 'firing') this.told.push(trouble)
      if (isFlapping) this.#flapping.add(trouble.id)
    }
  }

  #hasCause(trouble: Trouble): boolean {
    const explains = (service: Service): boolean =>
      isAbout(trouble, service) || trouble.subject?.id === stackOf(service.spec?.annotations)
    return this.#hadCause || [...this.#suspects.values()].some(explains)
  }

  #violate(message: string): void {
    this.#world.violate('AlertsOnce', message)
  }
}

/** Not routine: a version that cannot run, starts slowly, or has no node, and a wait for another service. */
function isRoutineChange(view: StoreView, service: Service): boolean {
  const image = imageOf(service.spec)
  const isPlain = isGoodImage(image) && !/^(slow|imports|lingering)/.test(image) && nodesFor(view, service).length > 0
  return (
    !isServer(service) ||
    (isPlain &&
      findDependencies(view, service).every(({ target }) => target !== undefined && wantedReplicas(view, target) > 0))
  )
}

function isRoutine(task: Task): boolean {
  const image = taskImageOf(task)
  const isJobRun = behaviourOf(image).kind === 'exits' && task.restart === undefined && task.jobIteration !== undefined
  const waits =
    ['new', 'pending'].includes(stateOf(task)) && ((task.status?.err ?? '') !== '' || task.waitsFor !== undefined)
  return (isGoodImage(image) || isJobRun) && !waits && alwaysRestarts(task)
}
