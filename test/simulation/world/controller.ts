import type { Controller, Observation, TaskClients, TaskLogEntry } from '../../../agent/exec/controller.ts'
import { taskExit } from '../../../agent/exec/task-exit.ts'
import type { NextImages, Task } from '../../../src/api/generated/objects.ts'
import { updateLabelsOf } from '../../../src/api/swarm/labels/update-labels.ts'
import { isPredefinedNetwork } from '../../../src/api/swarm/predefined-networks.ts'
import { UNHEALTHY } from '../../../src/api/swarm/status-messages.ts'
import { abortable } from '../../../src/base/async/abort.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { behaviourOf } from './behaviour.ts'
import { Container } from './container.ts'
import type { TaskHooks } from './feature.ts'
import type { Daemon } from './host.ts'

const PULL_MS_MAX = 2_000
const START_MS_MAX = 300
/** As in ContainerController: the time that open connections get before the stop signal. */
const GRACE_MS = 2_000
/** As in agent/exec/initialization.ts: when a start is first reported, and when one without progress is idle. */
const SAMPLE_MS = 2_000
const IDLE_MS = 60_000

/** Takes the steps of agent/exec/container-controller.ts, with a simulated container in place of the engine's. */
export class SimController implements Controller {
  readonly #daemon: Daemon
  readonly #hooks: readonly TaskHooks[]
  #task: Task

  constructor(task: Task, daemon: Daemon, hooks: readonly TaskHooks[]) {
    this.#task = task
    this.#daemon = daemon
    this.#hooks = hooks
  }

  update(task: Task): void {
    this.#task = task
  }

  async fetchNext({ references }: NextImages, signal: AbortSignal): Promise<boolean> {
    await this.#pass(PULL_MS_MAX, signal)
    return references.every(image => behaviourOf(image).kind !== 'missing')
  }

  async prepare(signal: AbortSignal): Promise<void> {
    const { world, host, executor } = this.#daemon
    if (this.#container !== undefined) return
    const { image = '', secrets = [], configs = [] } = this.#task.spec?.container ?? {}
    const missing = [
      ...secrets.map(({ secretId }) => secretId),
      ...configs.map(({ configId }) => configId),
      ...this.#task.networks.map(({ networkId }) => networkId).filter(id => !isPredefinedNetwork(id)),
    ].find(id => !executor.dependencies.has(id) && !executor.dependencies.has(`${id}.${this.#task.id}`))
    if (missing !== undefined) throw new ShoalError('unavailable', 'dependency-missing', `${missing} has not arrived`)
    await this.#pass(PULL_MS_MAX, signal)
    if (behaviourOf(image).kind === 'missing')
      throw new ShoalError('not-found', 'no-such-image', `No such image: ${image}`)
    for (const hooks of this.#hooks) await hooks.prepare?.(this.#task, signal)
    host.containers.set(this.#task.id, new Container(world, host, this.#task))
  }

  async start(signal: AbortSignal, clients: TaskClients): Promise<void> {
    const container = this.#require()
    if (container.state === 'created') {
      await this.#pass(START_MS_MAX, signal)
      for (const hooks of this.#hooks) await hooks.admit?.(this.#task, container, signal)
      container.start()
    }
    if (container.isImporting || container.isHanging || container.behaviour.kind === 'idles')
      await this.#reportStart(container, clients, signal)
    if (container.behaviour.kind === 'unreachable') await this.#failUnreachable(container, signal)
    await this.#until(() => container.state !== 'started', signal)
    // Only a health check, which may be the image's own, keeps a container from counting as healthy.
    const hasCheck =
      this.#task.spec?.container?.healthcheck !== undefined ||
      ['stuck', 'unhealthy', 'idles', 'unreachable'].includes(behaviourOf(container.image).kind)
    if (container.state === 'healthy' && this.#hasClients) await clients.settled('reachable', signal)
    else if (container.state === 'unhealthy') await this.#failUnhealthy(container)
    else if (container.state === 'exited' && hasCheck && container.exitCode !== 0)
      throw taskExit(container.exitCode, container.error)
  }

  async wait(signal: AbortSignal): Promise<void> {
    const container = this.#require()
    await this.#until(() => !container.isRunning, signal)
    if (container.exitCode !== 0) throw taskExit(container.exitCode, container.error)
  }

  async shutdown(signal: AbortSignal, clients: TaskClients): Promise<void> {
    const container = this.#container
    if (container?.isRunning !== true) return
    if (clients.mayHaveSome && this.#hasClients) {
      await clients.settled('withdrawn', signal)
      await this.#daemon.clock.sleep(GRACE_MS, signal)
    }
    await this.#stop(container)
  }

  async remove(): Promise<void> {
    this.#container?.exit(137)
    this.#daemon.host.containers.delete(this.#task.id)
  }

  async observe(): Promise<Observation> {
    const container = this.#container
    if (container === undefined) return { hostPorts: [] }
    const { isRunning, exitCode } = container
    const hostPorts = this.#task.endpoint?.ports.filter(({ publishMode }) => isRunning && publishMode === 'host') ?? []
    return { container: { containerId: this.#task.id, pid: Number(isRunning), exitCode }, hostPorts }
  }

  async *logs(): AsyncIterable<readonly TaskLogEntry[]> {
    const timestamp = new Date(this.#daemon.clock.nowMs()).toISOString()
    yield [{ stream: 'stdout', timestamp, data: Buffer.from(`log of ${this.#task.id}\n`) }]
  }

  get #container(): Container | undefined {
    return this.#daemon.host.containers.get(this.#task.id)
  }

  get #hasClients(): boolean {
    return (
      this.#task.oneOff === undefined &&
      this.#task.networks.some(({ addresses, address6 }) => addresses.length > 0 || address6 !== undefined)
    )
  }

  #require(): Container {
    const container = this.#container
    if (container === undefined)
      throw new ShoalError('not-found', 'no-such-container', `No such container: ${this.#task.id}`)
    return container
  }

  /** As under `shoal up`, where a health check ends a start only if it is idle, in a version that has run well. */
  async #reportStart(container: Container, clients: TaskClients, signal: AbortSignal): Promise<void> {
    const healthOutput = 'not ready'
    if (await this.#staysStarted(container, SAMPLE_MS, signal))
      await clients.reportStart?.({ initializing: true, healthOutput })
    if (container.isImporting || !(await this.#staysStarted(container, IDLE_MS, signal))) return
    if (this.#task.hungStarts !== undefined) await this.#failUnhealthy(container)
    await clients.reportStart?.({ initializing: false, healthOutput })
  }

  /** Stories give such a version only to services with a published port or a route. */
  async #failUnreachable(container: Container, signal: AbortSignal): Promise<void> {
    const { listenTimeoutMs } = updateLabelsOf(this.#task.serviceAnnotations)
    if (!(await this.#staysStarted(container, listenTimeoutMs, signal))) return
    await this.#stop(container)
    throw new ShoalError(
      'failed-precondition',
      'task-not-listening',
      'no connection to port 80: it listens on 127.0.0.1:80',
    )
  }

  async #staysStarted(container: Container, forMs: number, signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#daemon
    const endMs = clock.monotonicMs() + forMs
    while (container.state === 'started' && clock.monotonicMs() < endMs) await clock.sleep(SAMPLE_MS, signal)
    return container.state === 'started'
  }

  async #failUnhealthy(container: Container): Promise<never> {
    await this.#stop(container)
    throw taskExit(container.exitCode, UNHEALTHY)
  }

  async #stop(container: Container): Promise<void> {
    container.stop()
    await this.#until(() => !container.isRunning)
  }

  async #pass(msMax: number, signal: AbortSignal): Promise<void> {
    await this.#daemon.clock.sleep(this.#daemon.world.dice.wide(10, msMax), signal)
  }

  /** Wakes through the daemon's clock, so that a daemon which was killed or is frozen does not continue. */
  async #until(isTrue: () => boolean, signal?: AbortSignal): Promise<void> {
    while (!isTrue()) {
      let unwatch = (): void => {}
      const changed = new Promise<void>(resolve => {
        unwatch = this.#require().watch(() => this.#daemon.clock.after(0, resolve))
      })
      await abortable(changed, signal).finally(unwatch)
    }
  }
}
