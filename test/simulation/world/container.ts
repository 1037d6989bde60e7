import type { Task } from '../../../src/api/generated/objects.ts'
import type { Timer } from '../../../src/base/clock.ts'
import { behaviourOf, type Behaviour } from './behaviour.ts'
import type { Host } from './host.ts'
import type { World } from './world.ts'

/** `healthy`: it serves, also to clients outside. `stopping`: Shoal has sent the stop signal. */
export type ContainerEvent = 'started' | 'healthy' | 'unhealthy' | 'stopping' | 'exited'

const HEALTHY_MS_MAX = 3_000
const UNHEALTHY_MS = 6_000
const STOP_MS_MAX = 1_500
const SLOW_START_MS = 11 * 60_000
/** Longer than the progress timeout of most stories, with its additions. */
const IMPORT_MS = 4 * 60_000
const SLOW_STOP_MS = 70_000

/** A task's container. It is the truth that invariants compare the cluster's state with, and it outlives the daemon. */
export class Container {
  readonly task: Task
  readonly host: Host
  readonly image: string
  readonly behaviour: Behaviour
  state: 'created' | ContainerEvent = 'created'
  exitCode = 0
  /** The cause of its exit, as the engine records it. */
  error = ''
  #healthyAtMs: number | undefined
  #servedUntilMs: number | undefined
  readonly #world: World
  readonly #timers: Timer[] = []
  readonly #waiters = new Set<() => void>()

  constructor(world: World, host: Host, task: Task) {
    this.#world = world
    this.host = host
    this.task = task
    this.image = task.spec?.container?.image ?? ''
    this.behaviour = behaviourOf(this.image)
  }

  /** Such as `shop_web.2 (app:7) on h3`. */
  get name(): string {
    const { serviceAnnotations, slot } = this.task
    return `${serviceAnnotations?.name}${slot === 0 ? '' : `.${slot}`} (${this.image}) on ${this.host.name}`
  }
  get isRunning(): boolean {
    return this.state !== 'created' && this.state !== 'exited'
  }
  /** Whether it works on its data, and fails its health check meanwhile. */
  get isImporting(): boolean {
    return this.state === 'started' && this.image.startsWith('imports')
  }
  /** Whether it has restarted while its database was away, and waits for ever. The next start finds the database. */
  get isHanging(): boolean {
    const { restart, hungStarts } = this.task
    return this.state === 'started' && this.image.startsWith('hangs') && restart?.byUpdate === false && hungStarts === 0
  }
  /** How long it has been healthy, or was. Undefined if it never was. */
  get servedMs(): number | undefined {
    return this.#healthyAtMs === undefined ? undefined : (this.#servedUntilMs ?? this.#world.nowMs) - this.#healthyAtMs
  }

  start(): void {
    const { behaviour } = this
    this.#become('started')
    if (behaviour.kind === 'crashes' || behaviour.kind === 'exits')
      this.#after(behaviour.afterMs, () => this.exit(behaviour.kind === 'crashes' ? 1 : 0))
    if (behaviour.kind === 'unhealthy') this.#after(UNHEALTHY_MS, () => this.#become('unhealthy'))
    else if (['stuck', 'idles', 'unreachable'].includes(behaviour.kind) || this.isHanging) return
    else if (this.isImporting) this.#after(IMPORT_MS, () => this.#become('healthy'))
    else if (this.image.startsWith('slow')) this.#after(SLOW_START_MS, () => this.#become('healthy'))
    else if (this.task.spec?.container?.healthcheck === undefined) this.#become('healthy')
    else this.#after(this.#world.dice.between(100, HEALTHY_MS_MAX), () => this.#become('healthy'))
  }

  /** Sends the stop signal. */
  stop(): void {
    if (!this.isRunning || this.state === 'stopping') return
    this.#become('stopping')
    this.#cancelTimers()
    const stopMs = this.image.startsWith('lingering') ? SLOW_STOP_MS : this.#world.dice.between(10, STOP_MS_MAX)
    this.#after(stopMs, () => this.exit(143))
  }

  exit(exitCode: number, error = ''): void {
    if (!this.isRunning) return
    this.exitCode = exitCode
    this.error = error
    this.#cancelTimers()
    this.#become('exited')
  }

  /** Calls back at each change of state. Returns the function that unsubscribes. */
  watch(callback: () => void): () => void {
    this.#waiters.add(callback)
    return () => this.#waiters.delete(callback)
  }

  #become(state: ContainerEvent): void {
    if (state === 'healthy') this.#healthyAtMs = this.#world.nowMs
    else if (this.state === 'healthy') this.#servedUntilMs = this.#world.nowMs
    this.state = state
    this.#world.report(this, state)
    for (const waiter of [...this.#waiters]) waiter()
  }

  #after(delayMs: number, callback: () => void): void {
    this.#timers.push(this.#world.clock.after(delayMs, callback))
  }

  #cancelTimers(): void {
    for (const timer of this.#timers.splice(0)) timer.cancel()
  }
}
