import { make } from '../../src/api/codec/codec.ts'
import type { RelayPart, SummonRequest, SummonResponse } from '../../src/api/generated/relay.ts'
import { abortable } from '../../src/base/async/abort.ts'
import type { Clock, Timer } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { createId } from '../../src/base/ids.ts'
import { createLatch } from '../../src/base/async/latch.ts'
import type { Random } from '../../src/base/random.ts'
import { splitFirst, streamOf, type RpcContext, type RpcHandler } from '../../src/base/rpc.ts'

/** Maximum concurrent connections to other nodes, such as open log streams and terminals. */
const RELAYS_MAX = 1_000
/** How long a node that was summoned may take to connect. */
const ANSWER_TIMEOUT_MS = 5_000
/**
 * Delay before a node is asked once more to connect. The request (a "summons") is lost if the node's session ends just
 * then, as it does when the node's description changes.
 */
const SUMMON_AGAIN_MS = 2_000
const DOWN_CHECK_MS = 500

export interface TaskAccessRelayDeps {
  readonly clock: Clock
  readonly random: Random
  /** Asks the leader to find the node and to summon it here. */
  readonly summon: RpcHandler<SummonRequest, SummonResponse>
  /** Whether the node is marked down. Its relays are then closed, since the transport would take half a minute. */
  readonly isDown?: (nodeId: string) => boolean
}

interface Answerer {
  readonly nodeId: string
  readonly parts: AsyncIterable<RelayPart>
}

/** One connection between this host's daemon, which asks, and a node. */
interface Relay {
  /** The data that the daemon sends to the node. */
  readonly asked: AsyncIterable<RelayPart>
  readonly answer: (answerer: Answerer) => void
  readonly over: Promise<void>
  isAnswered: boolean
}

/**
 * Relays streams between this host's daemon and the nodes that were summoned to this manager. Backpressure applies in
 * both directions, so only the transport buffers data.
 */
export class TaskAccessRelay {
  readonly #deps: TaskAccessRelayDeps
  readonly #relays = new Map<string, Relay>()

  constructor(deps: TaskAccessRelayDeps) {
    this.#deps = deps
  }

  /**
   * The daemon's end of a relay. Yields a part that identifies the node, then the node's data, unless the node is this
   * host.
   * @throws ShoalError `too-many-relays` (resource-exhausted), `node-unreachable` (unavailable), as
   * TaskAccessBroker.summon()
   */
  async *ask(requests: AsyncIterable<RelayPart>, context: RpcContext): AsyncIterable<RelayPart> {
    if (this.#relays.size >= RELAYS_MAX)
      throw new ShoalError(
        'resource-exhausted',
        'too-many-relays',
        `${RELAYS_MAX} connections to containers on other nodes are open; close some of them`,
      )
    const { first, rest } = await splitFirst(requests)
    const relayId = createId(this.#deps.random)
    const over = createLatch()
    let answer = (_: Answerer): void => {}
    const answered = new Promise<Answerer>(resolve => {
      answer = resolve
    })
    const relay: Relay = { asked: rest, answer, over: over.opened, isAnswered: false }
    this.#relays.set(relayId, relay)
    const summon = async (): Promise<SummonResponse> =>
      (await splitFirst(this.#deps.summon(streamOf({ target: first.target, relayId }), context))).first
    let resummonTimer: Timer | undefined
    try {
      const found = await summon()
      resummonTimer = this.#deps.clock.after(SUMMON_AGAIN_MS, () => {
        // If this fails too, the wait for the answer times out.
        if (!relay.isAnswered) summon().catch(() => undefined)
      })
      yield make('RelayPart', { found })
      if (!found.here) yield* this.#read(await this.#untilAnswered(answered, found, context.signal), found, context)
    } finally {
      resummonTimer?.cancel()
      this.#relays.delete(relayId)
      over.open()
    }
  }

  /**
   * The node's end of a relay. Yields the data that this host's daemon sends to the calling node.
   * @throws ShoalError `no-such-relay` (not-found): the requester is gone, or a node has already connected
   */
  async *answer(requests: AsyncIterable<RelayPart>, { identity }: RpcContext): AsyncIterable<RelayPart> {
    const { first, rest } = await splitFirst(requests)
    const relay = this.#relays.get(first.relayId)
    if (relay === undefined || relay.isAnswered || identity === undefined)
      throw new ShoalError('not-found', 'no-such-relay', 'whoever asked this node is gone')
    relay.isAnswered = true
    relay.answer({ nodeId: identity.nodeId, parts: rest })
    yield* relay.asked
    yield make('RelayPart', { end: true })
    // Keep the call open: ending it would cut off the data that the node is still sending.
    await relay.over
  }

  async #untilAnswered(
    answered: Promise<Answerer>,
    { nodeId, hostname }: SummonResponse,
    signal: AbortSignal,
  ): Promise<Answerer> {
    const timeout = new AbortController()
    const timer = this.#deps.clock.after(ANSWER_TIMEOUT_MS, () =>
      timeout.abort(
        unreachableError(
          hostname,
          `it did not connect to this manager within ${ANSWER_TIMEOUT_MS / 1000} s; is it up?`,
        ),
      ),
    )
    try {
      const answerer = await abortable(answered, AbortSignal.any([signal, timeout.signal]))
      if (answerer.nodeId !== nodeId) throw unreachableError(hostname, 'another node answered in its place')
      return answerer
    } finally {
      timer.cancel()
    }
  }

  async *#read(
    { nodeId, parts }: Answerer,
    { hostname }: SummonResponse,
    { signal }: RpcContext,
  ): AsyncIterable<RelayPart> {
    const { clock, isDown } = this.#deps
    const down = new AbortController()
    const check = (): void => {
      if (isDown?.(nodeId) === true) down.abort()
      else timer = clock.after(DOWN_CHECK_MS, check)
    }
    let timer = isDown && clock.after(DOWN_CHECK_MS, check)
    try {
      yield* abortableItems(parts, down.signal)
    } catch (cause) {
      signal.throwIfAborted()
      throw unreachableError(hostname, down.signal.aborted ? 'it is down' : 'the connection to it broke', cause)
    } finally {
      timer?.cancel()
    }
  }
}

function abortableItems<T>(items: AsyncIterable<T>, signal: AbortSignal): AsyncIterable<T> {
  const iterator = items[Symbol.asyncIterator]()
  const next = async (): Promise<IteratorResult<T>> => {
    signal.throwIfAborted()
    return abortable(iterator.next(), signal)
  }
  return {
    [Symbol.asyncIterator]: () => ({ next, ...(iterator.return && { return: iterator.return.bind(iterator) }) }),
  }
}

function unreachableError(hostname: string, why: string, cause?: unknown): ShoalError {
  return new ShoalError('unavailable', 'node-unreachable', `node ${hostname} does not answer: ${why}`, { cause })
}
