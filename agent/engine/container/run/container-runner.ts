import { HOST_FAILURE, HOST_SHUTDOWN } from '../../../../src/api/engine/host-end.ts'
import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { messageOf } from '../../../../src/base/errors.ts'
import type { Logger } from '../../../../src/base/logger.ts'
import type { TaskGroup } from '../../../../src/base/async/task-group.ts'
import type { EventLog } from '../../event-log.ts'
import { createDeferred } from '../../runtime/deferred.ts'
import { RuntimeFailed, type Launched } from '../../runtime/launcher.ts'
import type { ExitStatus } from '../../runtime/monitor-process.ts'
import type { MountedSubpath } from '../../volume/subpath-mounts.ts'
import type { Container } from '../record/container.ts'
import type { ContainerNamespaces } from './container-namespaces.ts'
import type { ContainerProcesses } from './container-processes.ts'
import { isoTime, isTask, ZERO_TIME, type ContainerRecord } from '../record/container-record.ts'
import type { ContainerRoots } from './container-roots.ts'
import { hasHealthCheck, STARTING } from './health.ts'
import type { MountSources } from './mount-sources.ts'

export interface RunnerOptions {
  readonly roots: ContainerRoots
  readonly namespaces: ContainerNamespaces
  readonly mounts: MountSources
  readonly processes: ContainerProcesses
  readonly events: EventLog
  readonly clock: Clock
  readonly logger: Logger
  readonly tasks: TaskGroup
}

/** Starts and tears down a single container. The caller holds the container's lock. */
export class ContainerRunner {
  readonly #options: RunnerOptions

  constructor(options: RunnerOptions) {
    this.#options = options
  }

  get cgroupParent(): string {
    return this.#options.processes.cgroupParent
  }

  cgroupPath(container: Container): string {
    return this.#options.processes.cgroupPath(container)
  }

  /** Changes the limits of a running container. @throws `cgroup-write-failed` */
  applyLimits(container: Container, before: HostConfig, after: HostConfig): void {
    this.#options.processes.applyLimits(container, before, after)
  }

  /**
   * Resolves when the process runs and the record shows it. A failed start is cleaned up, with its reason in the
   * record.
   */
  async start(container: Container): Promise<Launched> {
    const { clock } = this.#options
    try {
      const launched = await this.#bringUp(container)
      container.launched = launched
      container.startedAtMs = clock.monotonicMs()
      container.limitHits = { count: 0, roseAtMs: -Infinity }
      await container.update({
        stoppedByUser: false,
        state: {
          status: 'running',
          pid: launched.pid,
          exitCode: 0,
          error: '',
          oomKilled: false,
          startedAt: isoTime(clock.nowMs()),
          finishedAt: container.state.finishedAt,
          ...(hasHealthCheck(container.record.config) ? { health: STARTING } : {}),
        },
      })
      this.publish(container, 'start')
      return launched
    } catch (error) {
      await this.takeDown(container)
      const failed = error instanceof RuntimeFailed
      const reason = failed ? error.failure : error
      const exitCode = failed ? error.exitCode : 128
      const finished =
        container.state.startedAt === ZERO_TIME && container.state.status === 'created'
          ? {}
          : { finishedAt: isoTime(clock.nowMs()) }
      await container.observe({
        sandbox: undefined,
        state: {
          ...container.state,
          status: container.state.status === 'created' ? 'created' : 'exited',
          pid: 0,
          exitCode,
          error: messageOf(reason),
          ...finished,
        },
      })
      this.forget(container)
      throw reason
    } finally {
      container.launching?.resolve()
      container.launching = undefined
    }
  }

  /** Cleans up after an exit, then records it together with the decision to restart. */
  async finish(
    container: Container,
    exit: ExitStatus,
    { comesBack, withMachine }: { readonly comesBack: boolean; readonly withMachine: boolean },
  ): Promise<void> {
    const { clock, logger } = this.#options
    const endMs = exit.lost === true ? clock.nowMs() : exit.atMs
    const startMs = Date.parse(container.state.startedAt)
    const isClean = await this.takeDown(container).then(
      () => true,
      (err: unknown) => {
        logger.error('a container was not cleaned up', { container: container.id, err })
        return false
      },
    )
    const health =
      container.state.health === undefined
        ? {}
        : { health: { ...container.state.health, Status: 'unhealthy' as const } }
    await container.observe({
      ...(isClean ? { sandbox: undefined } : {}),
      restartCount: container.record.restartCount + (comesBack ? 1 : 0),
      state: {
        ...container.state,
        status: comesBack ? 'restarting' : 'exited',
        pid: 0,
        exitCode: exit.code,
        error: errorOf(exit, container.record, withMachine),
        finishedAt: isoTime(endMs),
        ...(withMachine ? { endedWithMachine: true } : {}),
        ...health,
      },
    })
    // Must come after the record: until then the monitor's file is the only trace of the exit.
    if (isClean) this.forget(container)
    this.publish(container, 'die', {
      exitCode: String(exit.code),
      execDuration: String(Math.max(0, Math.floor((endMs - startMs) / 1000))),
    })
  }

  /**
   * Removes a run's cgroup, mounts and network; idempotent. The record's sandbox and the monitor's folder stay: the
   * caller removes the first with its next write, then the second with forget().
   */
  async takeDown(container: Container): Promise<void> {
    const { roots, namespaces, mounts, processes, tasks } = this.#options
    container.launched?.monitor.disconnect()
    container.launched = undefined
    // Nobody waits for this: the next mount and the removal do so themselves.
    tasks.run('unmount of a root file system', () => roots.unmount(container))
    // In parallel, since each step waits for the kernel and none depends on another (D-257).
    const steps = await Promise.allSettled([
      processes.cleanUp(container),
      namespaces.detach(container),
      ...mounts.release(container),
    ])
    for (const step of steps) if (step.status === 'rejected') throw step.reason
  }

  /** Removes the monitor's folder. The exit status in it must have been recorded. */
  forget(container: Container): void {
    this.#options.processes.forget(container)
  }

  publish(container: Container, action: string, more: Readonly<Record<string, string>> = {}): void {
    this.#options.events.publish('container', action, container.id, { ...eventAttributes(container.record), ...more })
  }

  async #bringUp(container: Container): Promise<Launched> {
    const { roots, namespaces, mounts, processes } = this.#options
    processes.prepare()
    const rootfs = await roots.mount(container)
    const sandbox = await namespaces.attach(container)
    // Records the sandbox before the process starts, so that a restarted daemon can clean it up.
    await container.update({
      sandbox,
      config: namespaces.named(container),
      ids: roots.mapped(container.record)?.ids,
      appArmorProfile: await processes.appArmorProfile(container.record),
    })
    const subpaths: MountedSubpath[] = []
    try {
      const prepared = await mounts.prepare(container, sandbox, subpaths)
      const shm = await mounts.sharedMemory(container.record)
      const userns = namespaces.userNamespace(container.record, sandbox)
      container.launching = createDeferred()
      try {
        return await processes.start(container, { rootfs, sandbox, mounts: prepared, userns, shm })
      } finally {
        userns?.close()
      }
    } finally {
      for (const subpath of subpaths) await subpath[Symbol.asyncDispose]()
    }
  }
}

/** Attributes of every container event: labels, image and name. */
function eventAttributes(record: ContainerRecord): Readonly<Record<string, string>> {
  return { ...record.config.Labels, image: record.config.Image ?? '', name: record.name }
}

/**
 * A task's error says that its host has ended it: a server exits with 0 then and must still be restarted, and the
 * managers must not take the end for a crash. Other containers get no such error, as in dockerd.
 */
function errorOf({ lost, hasBooted }: ExitStatus, record: ContainerRecord, withMachine: boolean): string {
  if (lost === true && hasBooted !== true) return 'the container monitor went away'
  if (!isTask(record)) return ''
  if (lost === true) return HOST_FAILURE
  return withMachine ? HOST_SHUTDOWN : ''
}
