import type { ContainerInspectResponse, HostConfig } from '../../src/api/engine/engine-json.ts'
import type { NextImages, Task } from '../../src/api/generated/objects.ts'
import { joinsNetwork, ownersOf, type NamespaceMode, type Owner } from '../../src/api/swarm/host/sidecars.ts'
import { readDependsOnLabel } from '../../src/api/swarm/labels/depends-on.ts'
import { STACK_LABEL, stackOf } from '../../src/api/swarm/stack.ts'
import { OWNER_STOPPED } from '../../src/api/swarm/status-messages.ts'
import { hasCode, ShoalError } from '../../src/base/errors.ts'
import type { CreateContainerRequest } from '../engine/engine.ts'
import { ContainerController, hasNeverStarted, type ContainerSurroundings } from './container-controller.ts'
import { verdictOf, waitForVerdict } from './container-health.ts'
import {
  isRetryable,
  type Controller,
  type Observation,
  type TaskClients,
  type TaskLogEntry,
  type TaskLogOptions,
} from './controller.ts'

const FIELDS = { networkMode: 'NetworkMode', pidMode: 'PidMode', ipcMode: 'IpcMode' } as const satisfies Record<
  NamespaceMode,
  keyof HostConfig
>
/** The end of a PID namespace kills a sidecar just before its owner's exit is recorded. */
const OWNER_EXIT_MS = 1_000

/** The modes of a container that name other containers, as in `container:ID`. */
type JoinedModes = Pick<HostConfig, (typeof FIELDS)[NamespaceMode]>

/**
 * Runs a task in the namespaces of its owners' containers. It starts only while those run on this node, and ends with
 * any of them, since the next container of an owner has new namespaces.
 */
export class SidecarController implements Controller {
  readonly #around: ContainerSurroundings
  readonly #inner: ContainerController
  readonly #task: Task
  readonly #owners: readonly Owner[]
  /** Empty until the start: an update or a drain needs the task to be ready before its owner runs here. */
  #modes: JoinedModes = {}

  constructor(task: Task, around: ContainerSurroundings) {
    this.#around = around
    this.#task = task
    this.#owners = ownersOf(task.spec, task.serviceAnnotations)
    this.#inner = new ContainerController(task, around, request => this.#joined(request))
  }

  update(task: Task): void {
    this.#inner.update(task)
  }

  fetchNext(next: NextImages, signal: AbortSignal): Promise<boolean> {
    return this.#inner.fetchNext(next, signal)
  }

  async prepare(signal: AbortSignal): Promise<void> {
    // The client of a one-off task attaches to this container, so the start must not have to replace it.
    if (this.#task.oneOff !== undefined) this.#modes = await this.#findOwners()
    await this.#inner.prepare(signal)
  }

  async start(signal: AbortSignal, clients: TaskClients): Promise<void> {
    const container = await this.#container()
    if (container === undefined || hasNeverStarted(container)) {
      this.#modes = await this.#findOwners()
      const isOutdated = this.#owners.some(
        ({ mode }) => container?.HostConfig?.[FIELDS[mode]] !== this.#modes[FIELDS[mode]],
      )
      if (isOutdated) await this.#inner.remove()
      await this.#inner.prepare(signal)
    }
    await this.#whileOwnersRun(signal, clients, step => this.#inner.start(step, clients))
  }

  wait(signal: AbortSignal, clients: TaskClients): Promise<void> {
    return this.#whileOwnersRun(signal, clients, step => this.#inner.wait(step, clients))
  }

  shutdown(signal: AbortSignal, clients: TaskClients): Promise<void> {
    return this.#inner.shutdown(signal, clients)
  }

  remove(): Promise<void> {
    return this.#inner.remove()
  }

  observe(): Promise<Observation> {
    return this.#inner.observe()
  }

  logs(options: TaskLogOptions, signal: AbortSignal): AsyncIterable<readonly TaskLogEntry[]> {
    return this.#inner.logs(options, signal)
  }

  /**
   * A container in another's network has no host name, interface or port of its own, also while its owner is unknown.
   */
  #joined(request: CreateContainerRequest): CreateContainerRequest {
    const unknown = this.#owners.map(({ mode }) => [FIELDS[mode], mode === 'networkMode' ? 'none' : ''] as const)
    const hostConfig = { ...request.hostConfig, ...Object.fromEntries(unknown), ...this.#modes }
    if (!joinsNetwork(this.#task.spec)) return { ...request, hostConfig }
    return {
      ...request,
      config: { ...request.config, Hostname: '', ExposedPorts: {} },
      hostConfig,
      networkingConfig: { EndpointsConfig: {} },
    }
  }

  /** @throws `owner-not-ready` (unavailable: retry) */
  async #findOwners(): Promise<JoinedModes> {
    const found = this.#owners.map(
      async owner => [FIELDS[owner.mode], `container:${await this.#findOwner(owner)}`] as const,
    )
    return Object.fromEntries(await Promise.all(found))
  }

  /**
   * Checks the owner's health here if `depends_on` asks for it. The managers cannot: they may see the owner's old task
   * on another node, and its new one may wait for a port that this sidecar opens.
   */
  async #findOwner({ name, fullName }: Owner): Promise<string> {
    const { engine, stopping } = this.#around
    const { serviceAnnotations: service } = this.#task
    const needsHealth = readDependsOnLabel(service?.labels ?? {}).some(
      dependency => dependency.name === name && dependency.condition === 'healthy',
    )
    const label = [`com.docker.swarm.service.name=${fullName}`, `${STACK_LABEL}=${stackOf(service)}`]
    for (const { Id: id = '' } of await engine.containers.list({ filters: { label } })) {
      const owner = await this.#inspect(id)
      if (owner?.State?.Running === true && !stopping.has(id) && (!needsHealth || verdictOf(owner) === 'healthy'))
        return id
    }
    const state = needsHealth ? 'be healthy' : 'run'
    throw new ShoalError('unavailable', 'owner-not-ready', `waits for ${fullName} to ${state} on this node`)
  }

  /** @throws `owner-stopped` after stopping the container, if an owner ends before `work` does */
  async #whileOwnersRun(
    signal: AbortSignal,
    clients: TaskClients,
    work: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const container = await this.#container()
    if (container === undefined) return work(signal)
    const [orphaned, done] = [new AbortController(), new AbortController()]
    const watching = AbortSignal.any([signal, done.signal])
    const ownerEnd = Promise.race(this.#owners.map(owner => this.#awaitEnd(owner, container, watching))).then(
      () => orphaned.abort(new Error(OWNER_STOPPED)),
      () => undefined,
    )
    try {
      return await work(AbortSignal.any([signal, orphaned.signal]))
    } catch (error) {
      if (!isRetryable(error)) await Promise.race([ownerEnd, this.#around.clock.sleep(OWNER_EXIT_MS, watching)])
      if (!orphaned.signal.aborted) throw error
    } finally {
      done.abort(new Error('no longer waiting'))
    }
    await this.#inner.shutdown(signal, clients)
    throw new ShoalError('failed-precondition', 'owner-stopped', OWNER_STOPPED)
  }

  /** Resolves once the run of the owner that the container has joined is over. */
  async #awaitEnd({ mode }: Owner, container: ContainerInspectResponse, signal: AbortSignal): Promise<void> {
    const id = container.HostConfig?.[FIELDS[mode]]?.replace('container:', '') ?? ''
    const owner = await this.#inspect(id)
    const startedAtMs = (each: ContainerInspectResponse): number => Date.parse(each.State?.StartedAt ?? '')
    if (owner === undefined || (!hasNeverStarted(container) && startedAtMs(owner) > startedAtMs(container))) return
    await waitForVerdict(this.#around.engine, id, ['ended'], signal).catch((error: unknown) => {
      if (!hasCode(error, 'no-such-container')) throw error
    })
  }

  async #container(): Promise<ContainerInspectResponse | undefined> {
    const id = (await this.#inner.observe()).container?.containerId
    return id === undefined ? undefined : this.#inspect(id)
  }

  async #inspect(id: string): Promise<ContainerInspectResponse | undefined> {
    try {
      return await this.#around.engine.containers.inspect(id)
    } catch (error) {
      if (hasCode(error, 'no-such-container')) return undefined
      throw error
    }
  }
}
