import { RESOURCE_ALLOCATOR_RPC } from '../../src/api/generated/methods.ts'
import type { AttachNetworkResponse } from '../../src/api/generated/dispatcher.ts'
import { abortable } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import { hasCode, messageOf, ShoalError } from '../../src/base/errors.ts'
import type { Identified } from '../../src/base/find-by-reference.ts'
import { createLatch, type Latch } from '../../src/base/async/latch.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { RpcCallOptions, RpcMethod } from '../../src/base/rpc.ts'
import type { Containers } from '../engine/engine.ts'
import type { AttachRequest, OverlayAttachments } from '../network/overlay/overlay-attachments.ts'

/** Time for a manager to assign the attachment task. */
const ATTACH_TIMEOUT_MS = 20_000
const FIND_TIMEOUT_MS = 5_000
const TASK_LABEL = 'com.docker.swarm.task.id'

/** Calls to a manager. */
export interface ManagerCalls {
  /** Waits for a session while there is none. */
  call<Req, Res>(method: RpcMethod<Req, Res>, request: Req, options: RpcCallOptions): Promise<Res>
}

/** A container on a cluster network. `taskId` is empty until a manager has answered. */
interface Hold {
  readonly containerId: string
  taskId: string
  networkId: string
  readonly answered: Latch
  readonly released: Latch
}

/**
 * Attaches plain containers to cluster networks: requests an attachment task from a manager, waits until the task and
 * its network have arrived, and removes it when the container leaves. It lives as long as the daemon, while the host
 * may join and leave clusters (D-263).
 */
export class PlainAttachments implements OverlayAttachments {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #containers: () => Pick<Containers, 'inspect'>
  readonly #holds = new Set<Hold>()
  readonly #started = new Map<string, Latch>()
  /** Errors of networks that this host cannot create, by task. */
  readonly #refusals = new Map<string, unknown>()
  #managers: ManagerCalls | undefined

  constructor(options: {
    readonly clock: Clock
    readonly logger: Logger
    readonly containers: () => Pick<Containers, 'inspect'>
  }) {
    this.#clock = options.clock
    this.#logger = options.logger
    this.#containers = options.containers
  }

  /** Call it when the host joins a cluster, or leaves it. */
  connect(managers: ManagerCalls | undefined): void {
    this.#managers = managers
  }

  async find(networkRef: string): Promise<Identified | undefined> {
    if (this.#managers === undefined) return undefined
    try {
      const { networkId, networkName } = await this.#managers.call(
        RESOURCE_ALLOCATOR_RPC.findNetwork,
        { networkRef },
        { timeoutMs: FIND_TIMEOUT_MS },
      )
      // Older managers do not return the name.
      return { id: networkId, name: networkName ?? networkRef }
    } catch (error) {
      if (hasCode(error, 'object-not-found')) return undefined
      throw couldNotAttach(networkRef, error)
    }
  }

  async acquire(
    request: AttachRequest,
    signal?: AbortSignal,
  ): Promise<{ readonly networkId: string; readonly address: string; readonly address6?: string }> {
    const { networkRef, containerId, address, address6 = '', names, hostname, isOwn = false } = request
    if ((address !== '' || address6 !== '' || isOwn) && (await this.#isTask(containerId)))
      return { networkId: networkRef, address, address6 }
    const hold: Hold = { containerId, taskId: '', networkId: '', answered: createLatch(), released: createLatch() }
    this.#holds.add(hold)
    const timeout = new AbortController()
    const timer = this.#clock.after(ATTACH_TIMEOUT_MS, () =>
      timeout.abort(
        new ShoalError(
          'deadline-exceeded',
          'attachment-timeout',
          `the cluster did not bring it to this host within ${ATTACH_TIMEOUT_MS / 1000} s`,
        ),
      ),
    )
    const either = signal === undefined ? timeout.signal : AbortSignal.any([signal, timeout.signal])
    try {
      const answer = await this.#ask(
        { networkRef, containerId, address, address6, names, ...(hostname === undefined ? {} : { hostname }) },
        either,
      )
      hold.taskId = answer.attachmentId
      hold.networkId = answer.networkId
      hold.answered.open()
      await abortable(this.#startOf(hold.taskId).opened, either)
      if (this.#refusals.has(hold.taskId)) throw this.#refusals.get(hold.taskId)
      return { networkId: answer.networkId, address: answer.address, address6: answer.address6 ?? '' }
    } catch (error) {
      this.#release(hold)
      throw couldNotAttach(networkRef, error)
    } finally {
      timer.cancel()
    }
  }

  async release(containerId: string, networkId?: string): Promise<void> {
    for (const hold of this.#holds)
      if (hold.containerId === containerId && (networkId === undefined || hold.networkId === networkId))
        this.#release(hold)
  }

  /** The attachment task runs, so its network is ready. */
  started(taskId: string): void {
    this.#startOf(taskId).open()
  }

  /** The attachment task cannot run on this host: fails the container's pending request. */
  refused(taskId: string, reason: unknown): void {
    this.#refusals.set(taskId, reason)
    this.#startOf(taskId).open()
  }

  isHeld(taskId: string): boolean {
    return this.#holdOf(taskId) !== undefined
  }

  /** Whether the container has the attachment, or waits for it. The task may arrive before the manager's answer. */
  isWanted(taskId: string, containerId: string): boolean {
    return [...this.#holds].some(hold => hold.containerId === containerId && [taskId, ''].includes(hold.taskId))
  }

  /** The attachment task was removed. */
  ended(taskId: string): void {
    this.#started.delete(taskId)
    this.#refusals.delete(taskId)
  }

  /**
   * Resolves when the container is not on the network. After a restart of the daemon the container's endpoints decide.
   */
  async untilReleased(
    attachment: { readonly taskId: string; readonly containerId: string; readonly networkId: string },
    isThere: () => Promise<boolean>,
    signal: AbortSignal,
  ): Promise<void> {
    const { taskId, containerId, networkId } = attachment
    for (const hold of [...this.#holds])
      if (hold.containerId === containerId && hold.taskId === '') await abortable(hold.answered.opened, signal)
    if (
      !this.isHeld(taskId) &&
      (await isThere()) &&
      ![...this.#holds].some(hold => hold.containerId === containerId && hold.networkId === networkId)
    ) {
      this.#holds.add({ containerId, taskId, networkId, answered: createLatch(), released: createLatch() })
    }
    const hold = this.#holdOf(taskId)
    if (hold !== undefined) await abortable(hold.released.opened, signal)
  }

  /** Whether the container belongs to a service task, which already has addresses. */
  async #isTask(containerId: string): Promise<boolean> {
    return TASK_LABEL in ((await this.#containers().inspect(containerId)).Config?.Labels ?? {})
  }

  async #ask(request: AttachRequest, signal: AbortSignal): Promise<AttachNetworkResponse> {
    if (this.#managers === undefined)
      throw new ShoalError('not-found', 'no-such-network', `network ${request.networkRef} not found`)
    return this.#managers.call(RESOURCE_ALLOCATOR_RPC.attachNetwork, request, { signal, timeoutMs: ATTACH_TIMEOUT_MS })
  }

  #release(hold: Hold): void {
    this.#holds.delete(hold)
    hold.answered.open()
    hold.released.open()
    this.#logger.debug('a container left a network of the cluster', {
      container: hold.containerId,
      network: hold.networkId,
      task: hold.taskId,
    })
  }

  #holdOf(taskId: string): Hold | undefined {
    return [...this.#holds].find(hold => hold.taskId === taskId)
  }

  #startOf(taskId: string): Latch {
    let latch = this.#started.get(taskId)
    if (latch === undefined) this.#started.set(taskId, (latch = createLatch()))
    return latch
  }
}

/** Docker's messages for an attachment that failed. */
function couldNotAttach(networkRef: string, error: unknown): unknown {
  if (hasCode(error, 'object-not-found') || hasCode(error, 'no-such-network'))
    return new ShoalError('not-found', 'no-such-network', `network ${networkRef} not found`, { cause: error })
  if (!(error instanceof ShoalError)) return error
  const prefix = error.kind === 'permission-denied' ? 'rpc error: code = PermissionDenied desc = ' : ''
  return new ShoalError(
    error.kind,
    error.code,
    `Could not attach to network ${networkRef}: ${prefix}${messageOf(error)}`,
    { cause: error },
  )
}
