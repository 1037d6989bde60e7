import { Readable } from 'node:stream'
import type {
  ContainerInspectResponse,
  ContainerSummary,
  ContainerWaitResponse,
  FilesystemChange,
  HostConfig,
} from '../../../src/api/engine/engine-json.ts'
import { abortable } from '../../../src/base/async/abort.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { AttachOptions, LogOptions, WaitCondition } from '../../../src/api/engine/engine-calls.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import type { Attachment, ContainerListOptions, Containers, CreateContainerRequest, PathStat } from '../engine.ts'
import { checkFilters, matchesPruneLabels } from '../filters.ts'
import type { ImageStore } from '../image/image-store.ts'
import type { ContainerNetworks } from '../../network/container-networks.ts'
import { AttachStream } from '../runtime/attach-stream.ts'
import type { Launcher } from '../runtime/launcher.ts'
import type { Snapshotter } from '../snapshot/snapshotter.ts'
import { refuseRemoved, type Container, type ExitNotice } from './record/container.ts'
import type { ContainerFiles } from './container-files.ts'
import { logBytes } from '../log/log-bytes.ts'
import { listContainers } from './list-containers.ts'
import type { ContainerLogs } from './run/container-logs.ts'
import { checkName, detachKeysOf } from './create/container-create.ts'
import type { ContainerCreator } from './create/container-creator.ts'
import { inspectContainer } from './record/container-json.ts'
import { checkResources } from './create/check-resources.ts'
import { updatedHostConfig } from './create/container-update.ts'
import { deviceWrites } from './run/cgroup-limits.ts'
import { isActive, isUp, type KillFacts } from './record/container-record.ts'
import type { ContainerRoots } from './run/container-roots.ts'
import type { ContainerTable } from './record/container-table.ts'
import { notRunning, type Lifecycle } from './run/lifecycle.ts'
import { fatalKillOf } from './run/memory-kills.ts'
import { removeLink } from './run/remove-link.ts'
import { parseSignal } from '../../kernel/signals.ts'
import { standardFilesBytes } from './run/standard-files.ts'
import { containerStats } from './stats.ts'
import { topProcesses } from './top.ts'
import { untilMs, type Filters } from '../../../src/api/engine/filters.ts'

/** How long an inspect waits for the runtime, so that a hung start does not block it. */
const LAUNCH_WAIT_MS = 10_000

export interface LocalContainersOptions {
  readonly table: ContainerTable
  readonly images: ImageStore
  readonly roots: ContainerRoots
  readonly snapshotter: Snapshotter
  readonly launcher: Launcher
  readonly networks: ContainerNetworks
  readonly kernel: Kernel
  readonly clock: Clock
  readonly lifecycle: Lifecycle
  readonly creator: ContainerCreator
  readonly files: ContainerFiles
  readonly logs: ContainerLogs
  readonly tasks: TaskGroup
}

/** The containers API of the engine. Resolves references, answers queries, and passes changes to the lifecycle. */
export class LocalContainers implements Containers {
  readonly #options: LocalContainersOptions

  constructor(options: LocalContainersOptions) {
    this.#options = options
  }

  has(ref: string): boolean {
    try {
      return this.#options.table.find(ref) !== undefined
    } catch {
      return true
    }
  }

  /** Whether a container has exactly this id or name. */
  hasWhole(ref: string): boolean {
    return this.#options.table.all().some(({ id, record }) => id === ref || record.name === ref.replace(/^\//, ''))
  }

  async create(
    request: CreateContainerRequest,
  ): Promise<{ readonly Id: string; readonly Warnings: readonly string[] }> {
    const { container, warnings } = await this.#options.creator.create(request)
    container.secretEnv = request.secretEnv ?? []
    this.#options.lifecycle.publish(container, 'create')
    return { Id: container.id, Warnings: warnings }
  }

  async start(ref: string): Promise<void> {
    await this.#options.lifecycle.start(this.#get(ref))
  }

  async stop(ref: string, options: { readonly signal?: string; readonly timeoutSeconds?: number } = {}): Promise<void> {
    await this.#options.lifecycle.stop(this.#options.table.getOwn(ref), options)
  }

  async restart(
    ref: string,
    options: { readonly signal?: string; readonly timeoutSeconds?: number } = {},
  ): Promise<void> {
    await this.#options.lifecycle.restart(this.#get(ref), options)
  }

  async kill(ref: string, signal?: string): Promise<void> {
    await explained(`cannot kill container: ${ref}`, async () => {
      const number = parseSignal(signal === undefined || signal === '' ? 'KILL' : signal)
      await this.#options.lifecycle.kill(this.#get(ref), number)
    })
  }

  async pause(ref: string): Promise<void> {
    await this.#options.lifecycle.pause(this.#get(ref))
  }
  async unpause(ref: string): Promise<void> {
    await this.#options.lifecycle.unpause(this.#get(ref))
  }

  async rename(ref: string, name: string): Promise<void> {
    const container = this.#options.table.getOwn(ref)
    const { table } = this.#options
    if (name === '') throw new ShoalError('invalid-argument', 'invalid-name', 'Neither old nor new names may be empty')
    const next = await explained(RENAME, () => checkName(name, '/'))
    await container.lock.run(async () => {
      refuseRemoved(container, 'rename')
      const before = container.record.name
      if (next === before)
        throw new ShoalError(
          'invalid-argument',
          'same-name',
          'Renaming a container with the same name as its current name',
        )
      await explained(RENAME, () => table.reserve(next, container.id))
      try {
        await container.update({ name: next }, { sync: true })
      } catch (error) {
        table.release(next)
        throw error
      }
      table.release(before)
      await this.#options.networks.rename(container.id, next)
      this.#options.lifecycle.publish(container, 'rename', { oldName: `/${before}` })
    })
  }

  async resize(ref: string, size: { readonly height: number; readonly width: number }): Promise<void> {
    const container = this.#get(ref)
    if (container.launched === undefined) throw notRunning(container)
    container.launched.monitor.resize(size.height, size.width)
    this.#options.lifecycle.publish(container, 'resize', { height: String(size.height), width: String(size.width) })
  }

  async remove(ref: string, options: { readonly force?: boolean; readonly volumes?: boolean } = {}): Promise<void> {
    const container = this.#options.table.getOwn(ref)
    await explained(`cannot remove container ${JSON.stringify(ref)}`, () =>
      this.#options.lifecycle.remove(container, options),
    )
  }

  async removeLink(ref: string): Promise<void> {
    const { table } = this.#options
    this.#get(ref)
    const link = table.findLink(ref)
    if (link === undefined)
      throw new ShoalError('internal', 'not-a-link', 'Conflict, cannot remove the default link name of the container')
    await removeLink(link, table.directory(link.linker.id))
  }

  async inspect(ref: string, options: { readonly size?: boolean } = {}): Promise<ContainerInspectResponse> {
    const { table, roots, snapshotter } = this.#options
    const container = this.#get(ref)
    if (container.launching !== undefined) await this.#awaitLaunch(container.launching.promise)
    const json = inspectContainer(container.record, {
      directory: table.directory(container.id),
      logPath: this.#options.logs.path(container),
      driver: snapshotter.driver,
      graphData: { ID: container.id, ...snapshotter.directories(container.id, roots.layers(container)) },
      execIds: [...container.execIds],
      nameOf: target => table.find(target)?.record.name ?? target,
    })
    return options.size === true ? { ...json, ...(await this.#sizes(container)) } : json
  }

  async restartsEnded(ref: string): Promise<void> {
    await Promise.all(this.#get(ref).userRestarts)
  }

  fatalKill(ref: string): KillFacts | undefined {
    return fatalKillOf(this.#get(ref).state)
  }

  /** cAdvisor inspects a container as soon as its cgroup appears, and never names it unless it is running by then. */
  async #awaitLaunch(launch: Promise<void>): Promise<void> {
    const launched = new AbortController()
    void launch.then(() => launched.abort())
    await this.#options.clock.sleep(LAUNCH_WAIT_MS, launched.signal).catch(() => undefined)
  }

  async list(options: ContainerListOptions): Promise<readonly ContainerSummary[]> {
    return listContainers(this.#options, options, container => this.#sizes(container, options.withLogs))
  }

  async wait(
    ref: string,
    condition: WaitCondition,
    signal?: AbortSignal,
  ): Promise<{ readonly result: Promise<ContainerWaitResponse> }> {
    const container = this.#get(ref)
    const notice =
      condition === 'next-exit'
        ? container.nextExit()
        : condition === 'removed'
          ? container.removed()
          : container.notRunning()
    // Omits the error of a failed start: dockerd does not return it here, and the docker CLI would print it twice.
    const answer = (exit: ExitNotice): ContainerWaitResponse => ({ StatusCode: exit.exitCode })
    const result = abortable(notice, signal).then(answer)
    result.catch(() => undefined)
    return { result }
  }

  async logs(ref: string, options: LogOptions): Promise<{ readonly tty: boolean; readonly stream: Readable }> {
    const container = this.#get(ref)
    const tty = container.record.config.Tty === true
    if (!options.stdout && !options.stderr)
      throw new ShoalError('invalid-argument', 'no-stream', 'Bad parameters: you must choose at least one stream')
    return { tty, stream: await this.#options.logs.read(container, options) }
  }

  async attach(ref: string, options: AttachOptions): Promise<Attachment> {
    const container = this.#get(ref)
    const { config, state } = container.record
    const tty = config.Tty === true
    if (state.status === 'paused')
      throw new ShoalError('conflict', 'paused', `container ${ref} is paused, unpause the container before attach`)
    if (state.status === 'restarting')
      throw new ShoalError(
        'conflict',
        'restarting',
        `container ${ref} is restarting, wait until the container is running`,
      )
    const detachKeys = tty || options.detachKeys !== undefined ? detachKeysOf(options.detachKeys) : []
    const stream = new AttachStream({
      stdin: options.stdin && config.OpenStdin === true,
      stdout: options.stdout,
      stderr: options.stderr,
      tty,
      endClosesStdin: config.StdinOnce === true && !tty,
      detachKeys,
    })
    stream.once('close', () => container.waitingAttachments.delete(stream))
    if (options.logs)
      for await (const chunk of await this.#options.logs.read(container, {
        stdout: options.stdout,
        stderr: options.stderr,
      }))
        stream.replay(chunk as Buffer)
    this.#options.lifecycle.publish(container, 'attach')
    if (!options.stream) stream.endOutput()
    else await container.lock.run(() => this.#join(container, stream))
    return { tty, stream }
  }

  /**
   * Attaches to the running process, or registers for the next start. Needs the lock, since a start collects waiting
   * attachments only once.
   */
  async #join(container: Container, stream: AttachStream): Promise<void> {
    if (container.launched === undefined) container.waitingAttachments.add(stream)
    else await this.#options.launcher.attach(container.launched.socketPath, stream)
  }

  async top(
    ref: string,
    psArgs?: string,
  ): Promise<{ readonly Titles: readonly string[]; readonly Processes: readonly (readonly string[])[] }> {
    const container = this.#get(ref)
    if (!isUp(container.state)) throw notRunning(container)
    this.#options.lifecycle.publish(container, 'top')
    return topProcesses(
      this.#options.kernel,
      this.#options.kernel.cgroups.pids(this.#options.lifecycle.runner.cgroupPath(container)),
      psArgs,
    )
  }

  async *stats(
    ref: string,
    options: { readonly stream: boolean; readonly oneShot: boolean },
    signal?: AbortSignal,
  ): AsyncIterable<Readonly<Record<string, unknown>>> {
    const container = this.#get(ref)
    const { kernel, clock, lifecycle } = this.#options
    yield* containerStats({ kernel, clock, container, cgroup: lifecycle.runner.cgroupPath(container) }, options, signal)
  }

  async prune(
    filters: Filters,
    signal?: AbortSignal,
    onDeleted?: (id: string) => void,
  ): Promise<{ readonly ContainersDeleted: readonly string[]; readonly SpaceReclaimed: number }> {
    checkFilters(filters, ['label', 'label!', 'until'])
    const { table, clock, lifecycle } = this.#options
    const until = filters['until']?.[0]
    const beforeMs = until === undefined ? Infinity : untilMs(until, clock.nowMs())
    const deleted: string[] = []
    let bytes = 0
    for (const container of table.all()) {
      if (signal?.aborted === true) break
      if (
        isActive(container.state) ||
        Date.parse(container.record.created) > beforeMs ||
        !matchesPruneLabels(filters, container.record.config.Labels)
      )
        continue
      bytes += await this.#writtenBytes(container)
      await lifecycle.remove(container, {})
      deleted.push(container.id)
      onDeleted?.(container.id)
    }
    lifecycle.publishPrune(bytes)
    return { ContainersDeleted: deleted, SpaceReclaimed: bytes }
  }

  async update(ref: string, changes: Partial<HostConfig>): Promise<{ readonly Warnings: readonly string[] }> {
    const { lifecycle, creator } = this.#options
    const container = this.#options.table.getOwn(ref)
    return container.lock.run(async () => {
      refuseRemoved(container, 'update')
      const before = container.record.hostConfig
      const { host: checked, warnings } = checkResources(changes, creator.facts, true)
      const after = updatedHostConfig(container.id, before, checked)
      // Refuses a missing device before anything is written.
      deviceWrites({}, checked, this.#options.kernel.cgroups.version)
      if (isUp(container.state)) {
        await container.update({ updating: after })
        lifecycle.runner.applyLimits(container, before, after)
      }
      await container.update({ hostConfig: after, updating: undefined }, { sync: true })
      lifecycle.publish(container, 'update')
      return { Warnings: warnings }
    })
  }

  async changes(ref: string): Promise<readonly FilesystemChange[]> {
    const changes = await this.#withFiles(ref, container => this.#options.files.changes(container))
    return changes.map(({ path, kind }) => ({ Path: path, Kind: CHANGE_KINDS[kind] }))
  }

  async export(ref: string): Promise<Readable> {
    return this.#withFiles(ref, container => this.#options.files.export(container), 'export')
  }

  async statPath(ref: string, path: string): Promise<PathStat> {
    return this.#withFiles(ref, container => this.#options.files.stat(container, ref, path))
  }

  async readArchive(ref: string, path: string): Promise<{ readonly stat: PathStat; readonly stream: Readable }> {
    return this.#withFiles(ref, container => this.#options.files.read(container, ref, path), 'archive-path')
  }

  async writeArchive(
    ref: string,
    path: string,
    tar: Readable,
    options: { readonly noOverwriteDirNonDir: boolean; readonly copyUidGid: boolean },
  ): Promise<void> {
    await this.#withFiles(
      ref,
      container => this.#options.files.write(container, ref, path, tar, options),
      'extract-to-dir',
    )
  }

  /**
   * Works on a container's files, then publishes the event. A removal at the same time takes the files away: the error
   * is then about the removal. @throws `no-such-container`, `being-removed`
   */
  async #withFiles<T>(ref: string, work: (container: Container) => Promise<T>, event?: string): Promise<T> {
    const container = this.#get(ref)
    try {
      const result = await work(container)
      if (event !== undefined) this.#options.lifecycle.publish(container, event)
      return result
    } catch (error) {
      refuseRemoved(this.#get(container.id), 'access the files of')
      throw error
    }
  }

  async #sizes(
    container: Container,
    withLogs = false,
  ): Promise<{ readonly SizeRw: number; readonly SizeRootFs: number }> {
    const logged = withLogs ? await logBytes(this.#options.logs.path(container)) : 0
    const written = logged + (await this.#writtenBytes(container))
    return {
      SizeRw: written,
      SizeRootFs: written + (this.#options.images.find(container.record.imageId)?.sizeBytes ?? 0),
    }
  }

  async #writtenBytes({ id }: Container): Promise<number> {
    const { snapshotter } = this.#options
    const changes = snapshotter.changesDirectory(id)
    return (await snapshotter.sizeBytes(id)) - (changes === undefined ? 0 : standardFilesBytes(changes))
  }

  #get(ref: string): Container {
    return this.#options.table.get(ref)
  }
}

/** Numbers of the Engine API. */
const CHANGE_KINDS = { modified: 0, added: 1, deleted: 2 } as const

const RENAME = 'Error when allocating new name'

/** Prefixes an error with the operation that failed, as Docker does. */
async function explained<T>(what: string, work: () => T | Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    throw error instanceof ShoalError
      ? new ShoalError(error.kind, error.code, `${what}: ${error.message}`, { cause: error })
      : error
  }
}
