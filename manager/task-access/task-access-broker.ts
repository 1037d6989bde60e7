import type { WeightedPeer } from '../../src/api/generated/dispatcher.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import type { Summons, SummonRequest, SummonResponse } from '../../src/api/generated/relay.ts'
import { Channel } from '../../src/base/async/channel.ts'
import { poll } from '../../src/base/async/poll.ts'
import type { Clock } from '../../src/base/clock.ts'
import { RESTARTING } from '../../src/api/swarm/status-messages.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { RpcContext } from '../../src/base/rpc.ts'
import { callerOf } from '../feature/rpc.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { isReconnecting, isRestarting, RECONNECT_MS, RECONNECT_POLL_MS } from '../store/node-status.ts'
import { findContainer, type FoundContainer } from './find-container.ts'

/** Maximum number of queued summonses (requests to connect to a manager) per node. */
const SUMMONS_PER_NODE_MAX = 1_000
/** How long to wait for a live node that is not listening. Nodes re-register when their description changes. */
const LISTENER_WAIT_MS = 1_000

/**
 * Finds the node that has a task's container, and tells it to connect to the requesting manager. Runs on the leader,
 * where every node listens. The data itself flows through TaskAccessRelay.
 */
export class TaskAccessBroker implements Disposable {
  readonly #store: ObjectStore
  readonly #clock: Clock
  readonly #reconnectEndMs: number
  readonly #managers: () => readonly WeightedPeer[]
  readonly #listeners = new Map<string, Channel<Summons>>()

  constructor(parts: {
    readonly store: ObjectStore
    readonly clock: Clock
    readonly managers: () => readonly WeightedPeer[]
  }) {
    this.#store = parts.store
    this.#clock = parts.clock
    this.#reconnectEndMs = parts.clock.monotonicMs() + RECONNECT_MS
    this.#managers = parts.managers
  }

  /** Streams future summonses to the calling node. A new call replaces the node's previous one. */
  async *listen(context: RpcContext): AsyncIterable<Summons> {
    const nodeId = callerOf(context)
    context.signal.throwIfAborted()
    this.#listeners.get(nodeId)?.close()
    const channel = new Channel<Summons>(SUMMONS_PER_NODE_MAX)
    const onAbort = (): void => channel.close()
    this.#listeners.set(nodeId, channel)
    context.signal.addEventListener('abort', onAbort, { once: true })
    try {
      yield* channel
    } finally {
      context.signal.removeEventListener('abort', onAbort)
      if (this.#listeners.get(nodeId) === channel) this.#listeners.delete(nodeId)
    }
  }

  /** @throws ShoalError `no-such-container` (not-found), `node-unreachable` (unavailable), as findContainer() */
  async summon({ target, relayId }: SummonRequest, context: RpcContext): Promise<SummonResponse> {
    const callerId = callerOf(context)
    const { nodeId, containerId } = this.#locate(target?.ref ?? '', target?.nodeId ?? '')
    const node = this.#store.view().get('node', nodeId)
    const hostname = node?.description?.hostname ?? nodeId
    const found = { nodeId, hostname, containerId }
    if (nodeId === callerId) return { ...found, here: true }
    if ((node?.status?.state ?? 'down') !== 'down') await this.#awaitReconnect(nodeId, context.signal)
    const managerAddr = this.#managers().find(manager => manager.nodeId === callerId)?.addr
    if (managerAddr === undefined)
      throw unreachable(hostname, 'the manager that asks is not known to the others yet; try again')
    if (this.#listeners.get(nodeId)?.push({ relayId, managerAddr }) !== true)
      throw unreachable(hostname, whyNotListening(node))
    return { ...found, here: false }
  }

  [Symbol.dispose](): void {
    for (const listener of this.#listeners.values()) listener.close()
    this.#listeners.clear()
  }

  async #awaitReconnect(nodeId: string, signal: AbortSignal): Promise<void> {
    const clock = this.#clock
    const timeoutMs = Math.max(LISTENER_WAIT_MS, this.#reconnectEndMs - clock.monotonicMs())
    await poll(() => this.#listeners.has(nodeId), { clock, signal, intervalMs: RECONNECT_POLL_MS, timeoutMs })
  }

  #locate(ref: string, nodeId: string): FoundContainer {
    if (ref === '') return { nodeId, containerId: '' }
    const found = findContainer(this.#store.view(), ref)
    if (found === undefined) throw new ShoalError('not-found', 'no-such-container', `No such container: ${ref}`)
    return found
  }
}

function unreachable(hostname: string, why: string): ShoalError {
  return new ShoalError('unavailable', 'node-unreachable', `node ${hostname} cannot be asked: ${why}`)
}

function whyNotListening(node: Node | undefined): string {
  if (node === undefined) return 'it is no node of this swarm any more'
  if (isRestarting(node)) return RESTARTING
  if (isReconnecting(node)) return 'it has not connected to the present leader yet'
  if (node.status?.state !== 'ready') return `it is ${node.status?.state ?? 'unknown'}`
  return 'it has no connection to the managers at the moment, or runs a version before Shoal 0.1.0'
}
