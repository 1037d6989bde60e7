import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import type { NextImages, Node, Task } from '../../src/api/generated/objects.ts'
import { ASSETS_LABEL } from '../../src/api/swarm/http/own-assets.ts'
import { isComposeReplica } from '../../src/api/swarm/stack.ts'
import { UNHEALTHY } from '../../src/api/swarm/status-messages.ts'
import { taskContext } from '../../src/api/swarm/task-context.ts'
import { taskName } from '../../src/api/swarm/task-name.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { ErrorCode } from '../../src/base/error-code.ts'
import { hasCode, messageOf, ShoalError } from '../../src/base/errors.ts'
import type { KeyedMutex } from '../../src/base/async/keyed-mutex.ts'
import type { Logger } from '../../src/base/logger.ts'
import { DatabaseInUse, serverIn } from '../engine/container/database-guard.ts'
import { hasHealthCheck } from '../engine/container/run/health.ts'
import { NO_SOCKETS } from '../engine/container/tcp-sockets.ts'
import type { CreateContainerRequest, Engine } from '../engine/engine.ts'
import { linkLayoutIn } from './link-layout.ts'
import { anonymousVolumeWarning } from './anonymous-volumes.ts'
import { awaitStop } from './await-stop.ts'
import { checkNetworks } from './check-networks.ts'
import { verdictOf, waitForVerdict, type Verdict } from './container-health.ts'
import { runHooks } from './container-hooks.ts'
import { readContainerLogs } from './container-logs.ts'
import { volumeLabelsOf } from './container-mounts.ts'
import { containerRequest, hostPorts, portKey, stopGraceSeconds } from './container-request.ts'
import type { Controller, Observation, TaskClients, TaskLogEntry, TaskLogOptions } from './controller.ts'
import { failedCheckOutput } from './health-output.ts'
import { awaitInitialization, type Initialization } from './initialization.ts'
import type { NetworkProgrammer } from './network-programmer.ts'
import { awaitOpening, isOpening } from './opening.ts'
import { awaitPorts, notListening, PortCheck, type PortProbe } from './port-check.ts'
import type { PullFailure, TaskImages } from './pull-image.ts'
import { causeOf, taskExit } from './task-exit.ts'
import { taskSecrets, type TaskFileStore, type TaskSecretSource } from './task-files.ts'
import { NO_WORK, type Watched, type WorkProbes } from './work-watch.ts'
import type { AssetReport, TaskAssets, VolumeGate } from './feature-hooks.ts'
import type { StartLimiter } from '../engine/start-limiter.ts'

/** Drain time: open connections may finish, and DNS answers with the address expire. */
const GRACE_MS = 2_000
/** Most health checks fail at first, and each report is a write to the managers' log. */
const SLOW_START_MS = 20_000
const NEVER_STARTED = /^(0001-01-01T|$)/

export interface ContainerSurroundings {
  readonly engine: Engine
  readonly networks: NetworkProgrammer
  readonly files: TaskFileStore
  readonly secrets: TaskSecretSource
  /** Absent: images are not pulled. */
  readonly images?: TaskImages
  /** Absent: no task has sticky volumes. */
  readonly volumes?: VolumeGate | undefined
  /** Absent: no task waits for its ports. */
  readonly ports?: PortProbe | undefined
  /** Absent: no HTTP ingress. */
  readonly assets?: TaskAssets | undefined
  /** Absent: no task is seen to work on its data. */
  readonly work?: WorkProbes | undefined
  /** Shared by all tasks of this node. */
  readonly turns: StartLimiter
  /** Shared too; by a task's slot and sticky volumes. */
  readonly volumeStarts: KeyedMutex
  /** Shared too: the ids of the containers that are being stopped. */
  readonly stopping: Set<string>
  readonly node: () => Node | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/** Runs a task as a container with the task's name. */
export class ContainerController implements Controller {
  readonly #around: ContainerSurroundings
  readonly #adjust: (request: CreateContainerRequest) => CreateContainerRequest
  #task: Task
  #volumeWarning: string | undefined
  #healthOutput: string | undefined
  /** Known not to have run, so a new container would repeat nothing. */
  #isUnstarted = false
  /** False for a container from an earlier daemon. */
  #hasCreated = false

  /** @param adjust changes the request for each container that is created */
  constructor(task: Task, around: ContainerSurroundings, adjust = (request: CreateContainerRequest) => request) {
    this.#adjust = adjust
    this.#task = task
    this.#around = around
  }

  update(task: Task): void {
    this.#task = task
  }

  async fetchNext(next: NextImages, signal: AbortSignal): Promise<boolean> {
    return this.#around.images?.prefetch(this.#task.serviceId, next, signal) ?? false
  }

  async prepare(signal: AbortSignal): Promise<void> {
    if ((await this.#find()) !== undefined) return
    checkNetworks(this.#task, this.#around.networks)
    const { files, secretEnv } = taskSecrets(
      this.#task,
      this.#around.secrets,
      taskContext(this.#task, this.#around.node()),
    )
    const failure = await this.#around.images?.bring(this.#task, signal)
    signal.throwIfAborted()
    await this.#gate?.prepare(this.#task, volumeLabelsOf(this.#task, this.#around.node()), signal)
    const paths = await this.#around.files.write(this.#task.id, files)
    const mounts = files.map((file, i) => ({ source: paths[i] ?? '', target: file.target }))
    await this.#around.turns.run(() => this.#create(mounts, secretEnv, failure), signal)
    this.#hasCreated = true
    this.#isUnstarted = true
  }

  async start(signal: AbortSignal, clients: TaskClients): Promise<void> {
    await this.#resumePrepared()
    // A prune removes containers that wait for their start.
    if (this.#isUnstarted) await this.prepare(signal)
    this.#isUnstarted = false
    const container = await this.#require()
    const id = container.Id ?? this.#name
    // A container that has run before is not started again; wait() returns its exit status.
    if (hasNeverStarted(container)) {
      // Hosts cannot answer an address that they do not know yet, and a command may not try again.
      if (this.#task.oneOff !== undefined && this.#task.networks.length > 0) await clients.settled('reachable', signal)
      await this.#admitAndStart(id, signal)
      await this.#runPostStart(id, signal)
    }
    const isCompose = isComposeReplica(this.#task)
    const verdict = isCompose
      ? await this.#awaitInitialization(id, clients, signal)
      : await this.#firstVerdict(container, clients, signal)
    if (verdict === 'healthy' && !isCompose) await this.#awaitPorts(id, signal)
    if (verdict === 'healthy' && this.#hasClients()) await this.#becomeReachable(clients, signal)
    if (verdict === 'unhealthy') await this.#failUnhealthy(id)
    if (verdict === 'ended' && (isCompose || hasHealthCheck((await this.#require()).Config))) await this.#hasEnded()
  }

  async wait(signal: AbortSignal, clients: TaskClients): Promise<void> {
    const container = await this.#require()
    const id = container.Id ?? this.#name
    using _opening = this.#reportOpening(container, clients)
    using _assets = this.#reportAssets(container, clients)
    for (;;) {
      const verdict = await waitForVerdict(this.#around.engine, id, ['unhealthy', 'ended'], signal)
      if (verdict === 'unhealthy' && (await this.#mustStop(clients, signal))) {
        await clients.leave()
        await this.#handOver(clients, signal)
        await this.#failUnhealthy(id)
      }
      // A user may have restarted the container: it keeps running.
      if (await this.#hasEnded()) return
    }
  }

  async shutdown(signal: AbortSignal, clients: TaskClients): Promise<void> {
    const container = await this.#find()
    if (container === undefined) return
    const id = container.Id ?? this.#name
    this.#around.stopping.add(id)
    try {
      if (container.State?.Running === true) {
        await this.#handOver(clients, signal)
        await this.#runPreStop(id, signal)
      }
      await this.#stop(id)
    } finally {
      this.#around.stopping.delete(id)
    }
  }

  async remove(): Promise<void> {
    const container = await this.#find()
    if (container !== undefined)
      await this.#around.turns.run(() =>
        ignoring(
          ['no-such-container'],
          this.#around.engine.containers.remove(container.Id ?? this.#name, { force: true, volumes: true }),
        ),
      )
    await this.#around.files.remove(this.#task.id)
  }

  async observe(): Promise<Observation> {
    const container = await this.#find()
    if (container === undefined) return { hostPorts: [] }
    const { State: state, NetworkSettings: network } = container
    const warning =
      state?.Running === true ? (anonymousVolumeWarning(this.#task, container) ?? this.#volumeWarning) : undefined
    const database = serverIn(container, this.#task.spec?.container)?.name
    return {
      ...(state?.Running === true && (await isOpening(this.#watched, container)) && { isOpening: true }),
      ...(database !== undefined && { database }),
      ...(warning !== undefined && { warning }),
      ...(this.#healthOutput !== undefined && { healthOutput: this.#healthOutput }),
      container: { containerId: container.Id ?? '', pid: state?.Pid ?? 0, exitCode: state?.ExitCode ?? 0 },
      // The host network has no published ports.
      hostPorts:
        state?.Running === true
          ? hostPorts(this.#task).flatMap(port => {
              const bound = network?.Ports?.[portKey(port)]?.find(
                binding => port.publishedPort === 0 || Number(binding.HostPort) === port.publishedPort,
              )
              return bound === undefined ? [] : { ...port, publishedPort: Number(bound.HostPort ?? port.publishedPort) }
            })
          : [],
    }
  }

  async *logs(options: TaskLogOptions, signal: AbortSignal): AsyncIterable<readonly TaskLogEntry[]> {
    try {
      yield* readContainerLogs(this.#around.engine.containers, this.#name, options, signal)
    } catch (error) {
      // The task ended before it had a container, or that was pruned. The other tasks' lines are still wanted.
      if (!hasCode(error, 'no-such-container')) throw error
    }
  }

  get #gate(): VolumeGate | undefined {
    return this.#task.volumes === undefined ? undefined : this.#around.volumes
  }

  get #watched(): Watched {
    const { ports, clock, work: probes = NO_WORK } = this.#around
    return { task: this.#task, probes, clock, readSockets: async pid => ports?.sockets(pid) ?? NO_SOCKETS }
  }

  get #name(): string {
    return this.#task.annotations?.name ?? this.#task.id
  }

  /**
   * Gets a container ready that an earlier daemon has created, but not started. It has lost its secret variables, and
   * after a power failure also its networks and the files of its secrets and configs.
   */
  async #resumePrepared(): Promise<void> {
    if (this.#hasCreated) return
    const container = await this.#find()
    if (container === undefined || !hasNeverStarted(container)) return
    checkNetworks(this.#task, this.#around.networks)
    const { secrets = [], configs = [] } = this.#task.spec?.container ?? {}
    if (secrets.length + configs.length === 0) return
    await this.remove()
    this.#isUnstarted = true
  }

  async #create(
    files: readonly { readonly source: string; readonly target: string }[],
    secretEnv: readonly string[],
    failure: PullFailure | undefined,
  ): Promise<void> {
    const { engine, node } = this.#around
    try {
      const request = containerRequest(await this.#withLinksOfPredecessor(), taskContext(this.#task, node()), files)
      await engine.containers.create(this.#adjust({ ...request, secretEnv }))
    } catch (error) {
      // An earlier attempt has already created this task's container.
      if (hasCode(error, 'name-in-use') && (await this.#find()) !== undefined) return
      if (hasCode(error, 'no-such-image'))
        throw new ShoalError(
          'not-found',
          'no-such-image',
          failure === undefined
            ? `No such image: ${this.#task.spec?.container?.image ?? ''}`
            : `No such image: ${failure.image} (${failure.reason})`,
          { cause: error },
        )
      throw error
    }
  }

  /** A leader before 0.6.0 does not say how interfaces are named, so a restart keeps the names of its predecessor. */
  async #withLinksOfPredecessor(): Promise<Task> {
    const task = this.#task
    if (task.linkLayout !== undefined || !isComposeReplica(task) || task.restart?.byUpdate !== false) return task
    const [id, serviceName] = [task.restart.predecessorId, task.serviceAnnotations?.name ?? '']
    const before = await this.#find(taskName({ ...task, id, serviceName }), id)
    return before === undefined ? task : { ...task, linkLayout: linkLayoutIn(before.Config?.Labels ?? {}) }
  }

  /** A task and a one-off task of its slot take turns, or the guard for one writer could admit both. */
  async #admitAndStart(id: string, signal: AbortSignal): Promise<void> {
    const start = async (): Promise<void> => {
      this.#volumeWarning = await this.#gate?.admit(this.#task, id, signal)
      await this.#around.turns.run(() => this.#startContainer(id), signal)
    }
    const { slot, volumes } = this.#task
    await (volumes === undefined ? start() : this.#around.volumeStarts.run([slot, ...volumes.ids].join(), start))
  }

  async #startContainer(id: string): Promise<void> {
    try {
      await ignoring(['already-started'], this.#around.engine.containers.start(id))
    } catch (error) {
      if (error instanceof DatabaseInUse && this.#around.stopping.has(error.containerId))
        throw new ShoalError('unavailable', 'volume-not-ready', 'the previous server of its data has not stopped yet')
      throw startError(error)
    }
  }

  /** @throws `task-not-listening`; `task-exited` at a crash, since a task reported as running retires the old one */
  async #awaitPorts(id: string, signal: AbortSignal): Promise<void> {
    const check = this.#portCheck()
    if (check === undefined) return
    const running = async (): Promise<ContainerInspectResponse | undefined> =>
      (await this.#hasEnded()) ? undefined : this.#require()
    const closed = await awaitPorts(check, running, this.#around.clock, signal)
    if (closed === undefined) return
    await this.#stop(id)
    throw notListening(closed)
  }

  #portCheck(): PortCheck | undefined {
    const { ports, networks } = this.#around
    return ports && new PortCheck(this.#task, ports, () => networks.tables())
  }

  /** Fails the task if a hook fails. */
  async #runPostStart(id: string, signal: AbortSignal): Promise<void> {
    try {
      await runHooks(this.#around.engine.execs, id, this.#task.spec?.container?.host?.postStart ?? [], signal)
    } catch (error) {
      signal.throwIfAborted()
      // The container has exited; its own status is more useful.
      if ((await this.#require()).State?.Running !== true) return
      await this.#stop(id)
      throw error
    }
  }

  /** Pre-stop hooks have the same grace period as the container, and cannot prevent the stop. */
  async #runPreStop(id: string, signal: AbortSignal): Promise<void> {
    const hooks = this.#task.spec?.container?.host?.preStop ?? []
    if (hooks.length === 0) return
    const limit = new AbortController()
    const timer = this.#around.clock.after(stopGraceSeconds(this.#task) * 1000, () => {
      limit.abort(new ShoalError('deadline-exceeded', 'hook-failed', 'it took longer than the stop grace period'))
    })
    try {
      await runHooks(this.#around.engine.execs, id, hooks, AbortSignal.any([signal, limit.signal]))
    } catch (error) {
      signal.throwIfAborted()
      this.#around.logger.warn('a pre-stop hook failed', { task: this.#task.id, err: messageOf(error) })
    } finally {
      timer.cancel()
    }
  }

  /** Finds a task's container by name, if its label confirms that it belongs to the task. */
  async #find(name = this.#name, taskId = this.#task.id): Promise<ContainerInspectResponse | undefined> {
    try {
      const container = await this.#around.engine.containers.inspect(name)
      return container.Config?.Labels?.['com.docker.swarm.task.id'] === taskId ? container : undefined
    } catch (error) {
      if (hasCode(error, 'no-such-container')) return undefined
      throw error
    }
  }

  async #require(): Promise<ContainerInspectResponse> {
    const container = await this.#find()
    if (container === undefined)
      throw new ShoalError('not-found', 'no-such-container', `No such container: ${this.#name}`)
    return container
  }

  /**
   * Whether other nodes may send traffic to the task: only cluster networks have load balancing and DNS names there.
   */
  #hasClients(): boolean {
    if (this.#task.oneOff !== undefined) return false
    return this.#task.networks.some(({ addresses, address6 }) => addresses.length > 0 || address6 !== undefined)
  }

  /** Drains the task: resolves when no node sends new clients and existing ones had time to finish (D-930). */
  async #handOver(clients: TaskClients, signal: AbortSignal): Promise<void> {
    if (!clients.mayHaveSome || !this.#hasClients()) return
    await clients.settled('withdrawn', signal)
    await this.#around.clock.sleep(GRACE_MS, signal)
  }

  /** `docker restart` starts the container again after its exit. It would then outlive a task that ended meanwhile. */
  async #awaitRestarts(): Promise<void> {
    await ignoring(['no-such-container'], this.#around.engine.containers.restartsEnded?.(this.#name))
  }

  async #stop(id: string): Promise<void> {
    await this.#awaitRestarts()
    await ignoring(
      ['already-stopped', 'no-such-container'],
      this.#around.engine.containers.stop(id, { timeoutSeconds: stopGraceSeconds(this.#task) }),
    )
  }

  /** Waits for the health check to decide. If that takes long, reports once what the failing check prints. */
  async #firstVerdict(
    container: ContainerInspectResponse,
    clients: TaskClients,
    signal: AbortSignal,
  ): Promise<Verdict> {
    const { engine, clock, secrets } = this.#around
    const decided = new AbortController()
    const reportSlowStart = async (): Promise<void> => {
      while (this.#healthOutput === undefined) {
        await clock.sleep(SLOW_START_MS, decided.signal)
        const output = failedCheckOutput(await this.#require(), this.#task, secrets)
        decided.signal.throwIfAborted()
        this.#healthOutput = output
      }
      await clients.reportStart?.({ healthOutput: this.#healthOutput })
    }
    // The report is optional, and usually ends by the abort.
    if (hasHealthCheck(container.Config)) reportSlowStart().catch(() => undefined)
    try {
      const verdict = await waitForVerdict(
        engine,
        container.Id ?? this.#name,
        ['healthy', 'unhealthy', 'ended'],
        signal,
      )
      if (verdict === 'healthy') this.#healthOutput = undefined
      return verdict
    } finally {
      decided.abort()
    }
  }

  /**
   * Waits until a replica of `shoal up` serves, and reports its progress.
   * @throws `task-not-listening` for an update's task, which has been healthy by then
   */
  async #awaitInitialization(id: string, clients: TaskClients, signal: AbortSignal): Promise<Verdict> {
    const { secrets } = this.#around
    const check = this.#portCheck()
    let reported: boolean | undefined
    const report: Initialization['report'] = async ({ initializing, closed }, container) => {
      const error = closed && initializing === false ? notListening(closed) : undefined
      if (error !== undefined && this.#task.restart?.byUpdate === true) {
        await this.#stop(id)
        throw error
      }
      // The output may differ each time, and each report is a write to the managers' log.
      if (this.#healthOutput === undefined || initializing !== reported || closed !== undefined)
        this.#healthOutput = failedCheckOutput(container, this.#task, secrets)
      reported = initializing
      const message = closed?.ports.length ? `waiting for it to listen on 0.0.0.0:${closed.ports[0]}` : 'starting'
      await clients.reportStart?.({
        initializing,
        healthOutput: this.#healthOutput,
        message,
        err: error?.message ?? '',
      })
    }
    const verdict = await awaitInitialization(
      {
        ...this.#watched,
        report,
        inspect: () => this.#require(),
        closedPorts: async container => check?.closed(container, signal),
      },
      signal,
    )
    this.#healthOutput = undefined
    return verdict
  }

  /** Tells the managers when a container that was reported as opening no longer is. */
  #reportOpening(container: ContainerInspectResponse, clients: TaskClients): Disposable {
    const ended = new AbortController()
    const report = async (): Promise<void> => {
      await awaitOpening(this.#watched, container, ended.signal)
      if (!ended.signal.aborted) await clients.reportStart?.({ isOpening: undefined })
    }
    report().catch((err: unknown) => {
      if (!ended.signal.aborted) this.#around.logger.debug('cannot report that a task listens', { err })
    })
    return { [Symbol.dispose]: () => ended.abort() }
  }

  /** Resolves when all nodes know the task, and have the files that its pages will ask for. */
  async #becomeReachable(clients: TaskClients, signal: AbortSignal): Promise<void> {
    const assets = await this.#around.assets?.beforeServing(this.#task, await this.#require(), signal)
    if (assets !== undefined) await clients.reportStart?.({ assets })
    await clients.settled('reachable', signal)
  }

  #reportAssets(container: ContainerInspectResponse, clients: TaskClients): Disposable {
    const ended = new AbortController()
    const stored = this.#task.status?.warning
    let lastWarning = stored?.includes(ASSETS_LABEL) === true ? stored : undefined
    const report = async ({ assets, warning }: AssetReport): Promise<void> => {
      const other = anonymousVolumeWarning(this.#task, container) ?? this.#volumeWarning
      // A restarted daemon has forgotten the volumes' warning, so the status keeps it unless there is a change.
      const isChanged = warning !== lastWarning
      lastWarning = warning
      await clients.reportStart?.({ assets, ...(isChanged && { warning: other ?? warning }) })
    }
    if (this.#hasClients())
      this.#around.assets?.whileRunning(this.#task, container, report, ended.signal).catch((err: unknown) => {
        if (!ended.signal.aborted) this.#around.logger.warn('cannot report the assets of a task', { err })
      })
    return { [Symbol.dispose]: () => ended.abort() }
  }

  /** Whether the container is still unhealthy once the leader lets it stop. */
  async #mustStop(clients: TaskClients, signal: AbortSignal): Promise<boolean> {
    if (clients.reportUnhealthy === undefined || this.#task.oneOff !== undefined) return true
    await clients.reportUnhealthy(true)
    const isUnhealthy = async (): Promise<boolean> => verdictOf(await this.#require()) === 'unhealthy'
    const task = { isSpared: () => this.#task.isSpared, isUnhealthy, clock: this.#around.clock }
    if (await awaitStop(task, signal)) return true
    await clients.reportUnhealthy(false)
    return false
  }

  async #failUnhealthy(id: string): Promise<never> {
    this.#healthOutput = failedCheckOutput(await this.#require(), this.#task, this.#around.secrets)
    await this.#stop(id)
    const exitCode = (await this.#require()).State?.ExitCode ?? 0
    throw taskExit(exitCode, UNHEALTHY)
  }

  /** Returns false while the container runs. @throws `task-exited` unless it ended with 0 */
  async #hasEnded(): Promise<boolean> {
    await this.#awaitRestarts()
    const container = await this.#require()
    const { State: state } = container
    if (verdictOf(container) !== 'ended') return false
    const kill = this.#around.engine.containers.fatalKill?.(container.Id ?? this.#name)
    if ((state?.ExitCode ?? 0) !== 0) throw taskExit(state?.ExitCode ?? 0, causeOf(state?.Error, kill))
    if (state?.Error) throw new ShoalError('unknown', 'task-exited', `task: ${state.Error}`)
    return true
  }
}

export function hasNeverStarted({ State }: ContainerInspectResponse): boolean {
  return NEVER_STARTED.test(State?.StartedAt ?? '')
}

async function ignoring(codes: readonly ErrorCode[], promise: Promise<void> | undefined): Promise<void> {
  try {
    await promise
  } catch (error) {
    if (!codes.some(code => hasCode(error, code))) throw error
  }
}

/** Adds Docker's prefix, which distinguishes a failed start from an exited program. */
function startError(error: unknown): unknown {
  return error instanceof ShoalError
    ? new ShoalError(error.kind, error.code, `starting container failed: ${error.message}`, { cause: error })
    : error
}
