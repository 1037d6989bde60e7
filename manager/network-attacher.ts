import { make } from '../src/api/codec/codec.ts'
import type {
  AttachNetworkRequest,
  AttachNetworkResponse,
  FindNetworkRequest,
  FindNetworkResponse,
} from '../src/api/generated/dispatcher.ts'
import type { Network, Task } from '../src/api/generated/objects.ts'
import { isComposeService, stackOf } from '../src/api/swarm/stack.ts'
import { isTaskLive, isTerminal, stateOf } from '../src/api/swarm/task-state.ts'
import type { Clock } from '../src/base/clock.ts'
import { ShoalError } from '../src/base/errors.ts'
import { createId } from '../src/base/ids.ts'
import type { Logger } from '../src/base/logger.ts'
import type { Random } from '../src/base/random.ts'
import type { RpcContext } from '../src/base/rpc.ts'
import { callerOf } from './feature/rpc.ts'
import { findObject } from './store/find-object.ts'
import type { ObjectStore, StoreCommit, StoreTx, StoreView } from './store/object-store.ts'

/** Limit for the allocator, which needs milliseconds unless the network is full. Below the callers' timeout of 20 s. */
const ALLOCATION_TIMEOUT_MS = 15_000

/**
 * Attaches containers without a service to the cluster's networks. Each gets a task of its own, bound to its node, for
 * which the allocator provides an address. The task ends when the node reports that the container has left, and is then
 * deleted (D-155).
 */
export class NetworkAttacher {
  readonly #parts: {
    readonly store: ObjectStore
    readonly clock: Clock
    readonly random: Random
    readonly logger: Logger
  }

  constructor(parts: {
    readonly store: ObjectStore
    readonly clock: Clock
    readonly random: Random
    readonly logger: Logger
  }) {
    this.#parts = parts
  }

  /** @throws ShoalError `object-not-found` (not-found), `network-not-attachable` (permission-denied) */
  find(request: FindNetworkRequest, context: RpcContext): FindNetworkResponse {
    const { id, spec } = findAttachable(this.#parts.store.view(), request.networkRef, callerOf(context))
    return { networkId: id, networkName: spec?.annotations?.name ?? '' }
  }

  /**
   * Resolves when the address is allocated. Replaces an earlier attachment of the same container to the network.
   * @throws ShoalError as find(), `attachment-address-taken` (failed-precondition), `attachment-not-allocated`
   * (deadline-exceeded)
   */
  async attach(request: AttachNetworkRequest, context: RpcContext): Promise<AttachNetworkResponse> {
    const nodeId = callerOf(context)
    const { store, clock, random } = this.#parts
    const taskId = createId(random)
    const end = new AbortController()
    const timer = clock.after(ALLOCATION_TIMEOUT_MS, () => {
      end.abort(
        new ShoalError(
          'deadline-exceeded',
          'attachment-not-allocated',
          store.view().get('task', taskId)?.status?.err || 'no address was given in time; try again',
        ),
      )
    })
    // Watch before the write: a refused task is deleted soon after.
    const commits = store.watch(AbortSignal.any([context.signal, end.signal]))
    try {
      const network = await store.update(
        tx => createAttachment(tx, { ...request, nodeId, taskId, nowMs: clock.nowMs() }),
        context.signal,
      )
      const task = await untilAllocated(commits, taskId)
      if (isTerminal(stateOf(task)))
        throw new ShoalError(
          'failed-precondition',
          'attachment-address-taken',
          `${task.status?.err ?? ''}: ${wantedOf(request).join(' ')} on network ${request.networkRef}`,
        )
      const { addresses = [], address6 = '' } = task.networks[0] ?? {}
      return { attachmentId: taskId, networkId: network.id, address: addresses[0] ?? '', address6 }
    } catch (error) {
      await this.#forget(taskId)
      throw error
    } finally {
      timer.cancel()
      end.abort(new Error('done'))
    }
  }

  /** Best effort: a task that stays behind is assigned to its node, which reports that there is no such container. */
  async #forget(taskId: string): Promise<void> {
    try {
      await this.#parts.store.update(tx => {
        if (tx.get('task', taskId) !== undefined) tx.remove('task', taskId)
      })
    } catch (err) {
      this.#parts.logger.info('an attachment is left for its node to end', { taskId, err })
    }
  }
}

/** The task once the allocator has allocated or refused it. */
async function untilAllocated(commits: AsyncIterable<StoreCommit>, taskId: string): Promise<Task> {
  let isThere = false
  for await (const { view } of commits) {
    const task = view.get('task', taskId)
    if (task !== undefined && stateOf(task) !== 'new') return task
    if (task === undefined && isThere) break
    isThere = task !== undefined
  }
  throw new ShoalError('unavailable', 'attachment-gone', 'the attachment was removed while it was made; try again')
}

/**
 * Under Compose, any container may join a project's network. Here only those of nodes that have access anyway may, so
 * that the socket of one worker does not open the networks of all projects.
 */
function findAttachable(view: StoreView, ref: string, nodeId: string): Network {
  const network = findObject(view, 'network', ref)
  if (network.spec?.attachable === true) return network
  const isOfProject = isProjectNetwork(view, network)
  if (isOfProject && hasAccess(view, nodeId, network)) return network
  const where = isOfProject ? ' on a worker that runs none of its tasks' : ''
  throw new ShoalError(
    'permission-denied',
    'network-not-attachable',
    `network ${network.spec?.annotations?.name ?? ref} not manually attachable${where}`,
  )
}

function isProjectNetwork(view: StoreView, { id, spec }: Network): boolean {
  const stack = stackOf(spec?.annotations)
  const users = [...view.servicesOnNetwork(id)].map(service => service.spec?.annotations)
  return stack !== undefined && users.some(user => isComposeService(user) && stackOf(user) === stack)
}

function hasAccess(view: StoreView, nodeId: string, { id }: Network): boolean {
  const isOnNetwork = (task: Task): boolean => isTaskLive(task) && task.networks.some(each => each.networkId === id)
  return view.get('node', nodeId)?.role === 'manager' || [...view.tasksOfNode(nodeId)].some(isOnNetwork)
}

/** The requested addresses, IPv4 first. */
function wantedOf({ address, address6 = '' }: AttachNetworkRequest): readonly string[] {
  return [address, address6].filter(each => each !== '')
}

function createAttachment(
  tx: StoreTx,
  request: AttachNetworkRequest & { readonly nodeId: string; readonly taskId: string; readonly nowMs: number },
): Network {
  const { containerId, nodeId, taskId, nowMs, names, hostname } = request
  const network = findAttachable(tx, request.networkRef, nodeId)
  for (const old of tx.tasksOfNode(nodeId)) {
    if (
      old.spec?.attachment?.containerId === containerId &&
      old.spec.networks.some(config => config.target === network.id)
    )
      tx.remove('task', old.id)
  }
  tx.create(
    'task',
    make('Task', {
      id: taskId,
      nodeId,
      desiredState: 'running',
      status: { state: 'new', message: 'created', timestampMs: nowMs, appliedAtMs: nowMs },
      spec: {
        attachment: { containerId, names, ...(hostname === undefined ? {} : { hostname }) },
        networks: [{ target: network.id, addresses: wantedOf(request) }],
      },
    }),
  )
  return network
}
