import type { Clock } from '../../../../src/base/clock.ts'
import { createDeferred } from '../../runtime/deferred.ts'
import { hasCode, ShoalError } from '../../../../src/base/errors.ts'
import type { Logger } from '../../../../src/base/logger.ts'
import type { TaskGroup } from '../../../../src/base/async/task-group.ts'
import type { Kernel } from '../../../kernel/kernel.ts'
import type { EventLog } from '../../event-log.ts'
import { StartLimiter } from '../../start-limiter.ts'
import type { Launched } from '../../runtime/launcher.ts'
import type { ExitStatus } from '../../runtime/monitor-process.ts'
import type { Snapshotter } from '../../snapshot/snapshotter.ts'
import type { LocalVolumes } from '../../volume/local-volumes.ts'
import type { DatabaseGuard } from '../database-guard.ts'
import type { Container } from '../record/container.ts'
import type { ContainerLogs } from './container-logs.ts'
import { isActive, isUp } from '../record/container-record.ts'
import type { ContainerRunner } from './container-runner.ts'
import type { ContainerTable } from '../record/container-table.ts'
import { freeze, thaw } from './freezer.ts'
import type { HealthMonitor } from './health-monitor.ts'
import type { MemoryKills } from './memory-kills.ts'
import { restartDelay } from '../record/restart-policy.ts'
import { parseSignal } from '../../../kernel/signals.ts'

const DISK_RETRY_MS = 5_000

const SIGKILL = 9
const STOP_TIMEOUT_SECONDS = 10
/** A process that survives SIGKILL for this long is stuck in the kernel. */
const KILL_WAIT_MS = 30_000
/** Limit on exits handled at once. It is high because the kernel removes many network links as fast as one (D-380). */
const ENDINGS_AT_ONCE = 32

export interface LifecycleOptions {
  readonly table: ContainerTable
  readonly logs: ContainerLogs
  readonly volumes: LocalVolumes
  readonly snapshotter: Snapshotter
  readonly kernel: Kernel
  readonly runner: ContainerRunner
  readonly health: HealthMonitor
  readonly memoryKills: MemoryKills
  readonly databases: DatabaseGuard
  readonly events: EventLog
  readonly clock: Clock
  readonly logger: Logger
  readonly tasks: TaskGroup
  readonly onRemoved: (container: Container) => void
}

/** State changes of containers: start, stop, pause and removal by users, exits, restart policies and health checks. */
export class Lifecycle {
  readonly runner: ContainerRunner
  readonly #options: LifecycleOptions
  readonly #endings: StartLimiter
  #stopping = false
  #isGoingDown = false
  /** Containers that endWithMachine() is stopping. */
  readonly #endingWithMachine = new Set<Container>()

  constructor(options: LifecycleOptions) {
    this.runner = options.runner
    this.#options = options
    this.#endings = new StartLimiter(options.clock, ENDINGS_AT_ONCE)
  }

  publish(container: Container, action: string, more: Readonly<Record<string, string>> = {}): void {
    this.runner.publish(container, action, more)
  }
  publishPrune(bytes: number): void {
    this.#options.events.publish('container', 'prune', '', { reclaimed: String(bytes) })
  }

  /** Stops handling exits and restarts when the daemon ends. Containers keep running. */
  stopWatching(): void {
    this.#stopping = true
    for (const container of this.#options.table.all()) {
      container.cancelRestart?.()
      container.runAbort?.abort(new Error('the daemon stops'))
      container.launched?.monitor.disconnect()
    }
  }

  /** Whether all containers are being stopped with the daemon. */
  get isGoingDown(): boolean {
    return this.#isGoingDown
  }

  /**
   * Begins a shutdown of the machine or the node: no container starts any more, and restart policies apply at the
   * daemon's next start.
   */
  goDown(): void {
    this.#isGoingDown = true
    for (const container of this.#options.table.all()) container.cancelRestart?.()
  }

  async start(container: Container): Promise<void> {
    await container.lock.run(async () => {
      if (this.#isGoingDown)
        throw new ShoalError(
          'unavailable',
          'machine-going-down',
          `cannot start container ${container.record.name}: the daemon is ending all containers`,
        )
      const { status } = container.state
      if (status === 'paused')
        throw new ShoalError('conflict', 'paused', 'cannot start a paused container, try unpause instead')
      if (isUp(container.state))
        throw new ShoalError('not-modified', 'already-started', `container ${container.record.name} is already running`)
      if (status === 'removing' || status === 'dead')
        throw new ShoalError('conflict', 'being-removed', 'container is marked for removal and cannot be started')
      container.cancelRestart?.()
      container.restartDelayMs = 0
      if (container.record.restartCount > 0) await container.update({ restartCount: 0 })
      await this.#startLocked(container)
    })
  }

  /**
   * Starts a container when the daemon starts, unless a user has started it already. After a failure its restart policy
   * applies.
   */
  async startWithDaemon(container: Container): Promise<void> {
    await container.lock.run(async () => {
      const { status } = container.state
      if (this.#stopping || this.#isGoingDown || isActive(container.state) || status === 'removing') return
      container.restartDelayMs = 0
      // The `always` policy also starts containers that the user stopped. This clears the stop.
      if (container.record.restartCount > 0 || container.record.stoppedByUser)
        await container.observe({ restartCount: 0, stoppedByUser: false })
      await this.#startByPolicy(container)
    })
  }

  async stop(
    container: Container,
    options: { readonly signal?: string; readonly timeoutSeconds?: number },
  ): Promise<void> {
    if (!isActive(container.state))
      throw new ShoalError('not-modified', 'already-stopped', `container ${container.record.name} is already stopped`)
    await this.#stop(container, options)
    this.publish(container, 'stop')
  }

  /**
   * Stops a container for a shutdown of the machine or the node, with its own signal and timeout. It does not count as
   * stopped by the user, so its restart policy applies at the daemon's next start.
   */
  async endWithMachine(container: Container, timeoutSeconds = stopTimeoutSeconds(container)): Promise<void> {
    // Waits for a start in progress.
    await container.lock.run(async () => undefined)
    if (!isUp(container.state)) return
    this.#endingWithMachine.add(container)
    await this.#end(container, parseSignal(stopSignal(container)), timeoutSeconds)
    this.publish(container, 'stop')
    // Waits for the removal of a --rm container.
    await container.lock.run(async () => undefined)
  }

  async restart(
    container: Container,
    options: { readonly signal?: string; readonly timeoutSeconds?: number },
  ): Promise<void> {
    const restarted = createDeferred<void>()
    container.userRestarts.add(restarted.promise)
    try {
      if (isActive(container.state)) {
        await this.#stop(container, options)
        this.publish(container, 'stop')
      }
      await this.start(container)
    } finally {
      container.userRestarts.delete(restarted.promise)
      restarted.resolve()
    }
    this.publish(container, 'restart')
  }

  async kill(container: Container, signal: number): Promise<void> {
    // A client may see output before the start is recorded. Waits for the record instead of refusing the signal.
    if (!isUp(container.state)) await container.lock.run(async () => undefined)
    if (!isUp(container.state) || container.launched === undefined) throw notRunning(container)
    // SIGKILL and the stop signal count as a stop by the user; the program handles other signals.
    if (signal === SIGKILL || signal === parseSignal(stopSignal(container)))
      await container.lock.run(() => container.observe({ stoppedByUser: true }))
    if (!this.#signal(container, signal, signal === SIGKILL)) throw notRunning(container)
    this.publish(container, 'kill', { signal: String(signal) })
    if (signal === SIGKILL) await this.#settled(container, KILL_WAIT_MS)
  }

  /** @param options.isBrief the caller will unpause; if the daemon dies first, its next start does */
  async pause(container: Container, options: { readonly isBrief?: boolean } = {}): Promise<void> {
    await container.lock.run(async () => {
      if (container.state.status === 'paused')
        throw new ShoalError('conflict', 'already-paused', `Container ${container.id} is already paused`)
      if (container.state.status !== 'running') throw notRunning(container)
      await freeze(this.#options.kernel, this.runner.cgroupPath(container), this.#options.clock)
      await container.updateState({ status: 'paused', isBriefPause: options.isBrief }).catch((error: unknown) => {
        // A frozen container that is recorded as running could not be unpaused or stopped.
        thaw(this.#options.kernel, this.runner.cgroupPath(container))
        throw error
      })
      this.publish(container, 'pause')
    })
  }

  async unpause(container: Container): Promise<void> {
    await container.lock.run(async () => {
      if (container.state.status !== 'paused')
        throw new ShoalError('conflict', 'not-paused', `Container ${container.id} is not paused`)
      thaw(this.#options.kernel, this.runner.cgroupPath(container))
      await container.observe({ state: { ...container.state, status: 'running', isBriefPause: undefined } })
      this.publish(container, 'unpause')
    })
  }

  async remove(container: Container, options: { readonly force?: boolean; readonly volumes?: boolean }): Promise<void> {
    // Waits for a start in progress.
    if (options.force === true) await container.lock.run(async () => undefined)
    if (isActive(container.state)) {
      const what =
        container.state.status === 'paused'
          ? 'container is paused and must be unpaused first'
          : 'container is running: stop the container before removing or force remove'
      if (options.force !== true) throw new ShoalError('conflict', 'container-running', what)
      await this.#stop(container, { timeoutSeconds: 0 })
    }
    await container.lock.run(() => this.#removeLocked(container, options.volumes === true))
  }

  /** Takes over a container that is already running. */
  adopt(container: Container, launched: Launched): void {
    container.launched = launched
    container.startedAtMs = this.#options.clock.monotonicMs()
    this.#watch(container, launched)
  }

  /**
   * Records an exit, then restarts or removes the container as configured.
   * @param options.isLeft skips the restart; the caller decides about it
   */
  async exited(container: Container, exit: ExitStatus, options: { readonly isLeft?: boolean } = {}): Promise<void> {
    await container.lock.run(async () => {
      const removes = container.record.hostConfig.AutoRemove === true && container.userRestarts.size === 0
      const ranMs = this.#options.clock.monotonicMs() - container.startedAtMs
      const withMachine = this.#endingWithMachine.delete(container) || this.#isGoingDown
      const delayMs =
        removes || withMachine || options.isLeft === true
          ? undefined
          : this.#restartDelay(container, { exitCode: exit.code, ranMs })
      await this.#options.memoryKills.record(container, Number(exit.oomKilled))
      // A single write records the exit and the restart, so that a crash cannot lose one of them.
      await this.runner.finish(container, exit, { comesBack: delayMs !== undefined, withMachine })
      if (delayMs !== undefined) this.#restartIn(container, delayMs)
      container.notifyExit()
      if (removes) await this.#removeLocked(container, true)
    })
  }

  /** Applies the restart policy after a daemon died before it could. */
  async retry(container: Container): Promise<void> {
    await container.lock.run(() => this.#maybeRestart(container))
  }

  /** Starts a container without a waiting client. After a failure its restart policy applies. */
  async #startByPolicy(container: Container): Promise<void> {
    await this.#startLocked(container).catch(async (err: unknown) => {
      if (hasCode(err, 'disk-missing')) return this.#awaitDisk(container)
      this.#options.logger.warn('a container could not be started by its restart policy', {
        container: container.id,
        err,
      })
      await this.#maybeRestart(container)
      container.notifyExit()
    })
  }

  /** Tries the start again. A missing disk is no failure of the program, so it uses no attempt. */
  async #awaitDisk(container: Container): Promise<void> {
    if (container.state.status !== 'exited') return
    await container.observe({ state: { ...container.state, status: 'restarting' } })
    this.#restartIn(container, DISK_RETRY_MS)
  }

  async #startLocked(container: Container): Promise<void> {
    try {
      const launched = await this.#options.databases.admit(container.record, () => this.runner.start(container))
      this.#watch(container, launched)
    } catch (error) {
      // A failed first start has no exit to report; its caller gets the error.
      if (container.state.status !== 'created') container.notifyExit()
      if (container.record.hostConfig.AutoRemove === true) await this.#removeLocked(container, true)
      throw error
    }
  }

  #watch(container: Container, launched: Launched): void {
    container.runAbort = new AbortController()
    const { signal } = container.runAbort
    const { tasks, health, logs } = this.#options
    logs.follow(container, launched)
    tasks.run('health check', () => health.run(container, signal))
    tasks.run('container exit', async () => {
      const exit = await launched.exit
      if (this.#stopping) return
      container.runAbort?.abort(new Error('the container has ended'))
      await this.#endings.run(() => this.exited(container, exit))
    })
  }

  /** Applies the restart policy to a container that has not run since the last decision. */
  async #maybeRestart(container: Container): Promise<void> {
    const delayMs = this.#restartDelay(container, { exitCode: container.state.exitCode, ranMs: 0 })
    if (delayMs === undefined) return
    await container.observe({
      restartCount: container.record.restartCount + 1,
      state: { ...container.state, status: 'restarting' },
    })
    this.#restartIn(container, delayMs)
  }

  #restartDelay(container: Container, run: { readonly exitCode: number; readonly ranMs: number }): number | undefined {
    if (this.#stopping || this.#isGoingDown) return undefined
    const delayMs = restartDelay(container.record, { ...run, lastDelayMs: container.restartDelayMs })
    if (delayMs !== undefined) container.restartDelayMs = delayMs
    return delayMs
  }

  /** Continues a restart that an earlier daemon scheduled and counted. */
  resumeRestart(container: Container): void {
    this.#restartIn(container, 0)
  }

  /**
   * Schedules a restart. The record stays `restarting` until the start, so that the next daemon can continue after a
   * crash.
   */
  #restartIn(container: Container, delayMs: number): void {
    const { clock, tasks } = this.#options
    const timer = clock.after(delayMs, () => {
      container.cancelRestart = undefined
      tasks.run('restart', () =>
        container.lock.run(async () => {
          if (container.state.status !== 'restarting' || this.#stopping || this.#isGoingDown) return
          await this.#startByPolicy(container)
        }),
      )
    })
    container.cancelRestart = () => timer.cancel()
  }

  async #stop(
    container: Container,
    options: { readonly signal?: string; readonly timeoutSeconds?: number },
  ): Promise<void> {
    const signal = parseSignal(
      options.signal === undefined || options.signal === '' ? stopSignal(container) : options.signal,
    )
    await container.lock.run(async () => {
      container.cancelRestart?.()
      await container.observe({
        stoppedByUser: true,
        ...(container.state.status === 'restarting'
          ? { state: { ...container.state, status: 'exited' as const } }
          : {}),
      })
    })
    if (isUp(container.state))
      await this.#end(container, signal, options.timeoutSeconds ?? stopTimeoutSeconds(container))
    else container.notifyExit()
  }

  /** Signals the process and escalates to SIGKILL. Resolves when its exit is recorded. */
  async #end(container: Container, signal: number, timeoutSeconds: number): Promise<void> {
    const { clock } = this.#options
    if (timeoutSeconds !== 0) {
      this.#signal(container, signal, true)
      this.publish(container, 'kill', { signal: String(signal) })
      if (await this.#settled(container, timeoutSeconds < 0 ? Infinity : timeoutSeconds * 1000)) return
    }
    this.#signal(container, SIGKILL, true)
    this.publish(container, 'kill', { signal: String(SIGKILL) })
    if (await this.#settled(container, KILL_WAIT_MS)) return
    throw new ShoalError(
      'deadline-exceeded',
      'stop-timeout',
      `container ${container.record.name} did not end ${KILL_WAIT_MS / 1000} s after SIGKILL (at ` +
        `${new Date(clock.nowMs()).toISOString()}); a process of it is stuck in the kernel`,
    )
  }

  /**
   * Sends a signal. Returns false during the cleanup after an exit, when the container still counts as running but has
   * no process or cgroup.
   */
  #signal(container: Container, signal: number, thaws: boolean): boolean {
    if (container.launched === undefined) return false
    container.launched.monitor.signal(signal)
    if (thaws && container.state.status === 'paused') thaw(this.#options.kernel, this.runner.cgroupPath(container))
    return true
  }

  /** Waits for the exit. Returns false after a timeout. */
  async #settled(container: Container, withinMs: number): Promise<boolean> {
    const exited = container.inactive().then(() => true)
    if (withinMs === Infinity) return exited
    const timer = new AbortController()
    const timeout = this.#options.clock.sleep(withinMs, timer.signal).then(
      () => false,
      () => false,
    )
    const result = await Promise.race([exited, timeout])
    timer.abort(new Error('settled'))
    return result
  }

  /**
   * Removes a container. Writes `removing` first, so that the daemon's next start finishes an interrupted removal. On a
   * full disk it continues without that write, since it frees space.
   */
  async #removeLocked(container: Container, volumes: boolean): Promise<void> {
    const { table, snapshotter, volumes: store } = this.#options
    if (table.find(container.id) !== container) return
    if (isActive(container.state))
      throw new ShoalError(
        'conflict',
        'container-running',
        `cannot remove container "${container.record.name}": container is running: stop the container before ` +
          'removing or force remove',
      )
    // Also written first: after a crash, volumes that should stay must not be deleted.
    if (!volumes) await store.disown(container.id)
    await container.observe({ state: { ...container.state, status: 'removing' } })
    await this.runner.takeDown(container)
    this.runner.forget(container)
    await snapshotter.remove(container.id)
    await this.#options.logs.keep(container)
    await table.remove(container)
    this.#options.onRemoved(container)
    this.#options.logs.forget(container)
    this.publish(container, 'destroy')
    container.notifyRemoved()
    await store.removeOwned(container.id)
  }
}

export function notRunning(container: Container): ShoalError {
  return new ShoalError('conflict', 'not-running', `container ${container.id} is not running`)
}

/** Seconds between the stop signal and SIGKILL; negative for no limit. */
export function stopTimeoutSeconds({ record }: Container): number {
  return record.config.StopTimeout ?? STOP_TIMEOUT_SECONDS
}

function stopSignal(container: Container): string {
  const own = container.record.config.StopSignal
  return own === undefined || own === null || own === '' ? 'SIGTERM' : own
}
