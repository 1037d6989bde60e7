import { make } from '../src/api/codec/codec.ts'
import { RELAY_NODE_RPC } from '../src/api/codec/methods.ts'
import type { RelayPart, Summons } from '../src/api/swarm/relay.ts'
import type { Clock, Timer } from '../src/base/clock.ts'
import type { Logger } from '../src/base/logger.ts'
import { streamOf, type RpcClient, type RpcDialer } from '../src/base/rpc.ts'
import { TaskGroup } from '../src/base/task-group.ts'

/** One command is several connections in a row, so the way to a manager stays open for a while. */
const IDLE_MS = 30_000

/**
 * Answers one connection that a manager's daemon has asked for: `open` begins it, with what this side says, and gives
 * what the other one does. Resolves when it is over.
 */
export type TaskAccessHandler = (
  open: (parts: AsyncIterable<RelayPart>) => AsyncIterable<RelayPart>,
  signal: AbortSignal,
) => Promise<void>

export interface TaskAccessListenerParts {
  readonly dialer: RpcDialer
  readonly serve: TaskAccessHandler
  readonly clock: Clock
  readonly logger: Logger
}

/** A connection to one manager, beside that of the session: it may carry a lot. */
interface Way {
  readonly client: RpcClient
  uses: number
  idle: Timer | undefined
}

/** Connects to the managers that this node is summoned by. What is under way outlives the session that it came by. */
export class TaskAccessListener implements AsyncDisposable {
  readonly #parts: TaskAccessListenerParts
  readonly #group: TaskGroup
  readonly #ways = new Map<string, Way>()

  constructor(parts: TaskAccessListenerParts) {
    this.#parts = parts
    this.#group = new TaskGroup(parts.logger)
  }

  /** Listens during one session. Ends when the manager ends the stream; rejects when it breaks. */
  async run(client: RpcClient, signal: AbortSignal): Promise<void> {
    for await (const summons of client.stream(RELAY_NODE_RPC.listenSummons, streamOf({}), { signal }))
      this.#group.run('answer a manager', inner => this.#answer(summons, inner))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    await Promise.all([...this.#ways.keys()].map(address => this.#close(address)))
  }

  async #answer({ relayId, managerAddr }: Summons, signal: AbortSignal): Promise<void> {
    const way = this.#wayTo(managerAddr)
    way.uses++
    way.idle?.cancel()
    try {
      await this.#parts.serve(
        parts => way.client.stream(RELAY_NODE_RPC.answer, withRelayId(relayId, parts), { signal }),
        signal,
      )
    } catch (err) {
      // Whoever asked is told by its own side, or is gone.
      this.#parts.logger.debug('a connection to a manager broke', { manager: managerAddr, err })
    } finally {
      way.uses--
      if (way.uses === 0) way.idle = this.#parts.clock.after(IDLE_MS, () => void this.#close(managerAddr))
    }
  }

  #wayTo(address: string): Way {
    const known = this.#ways.get(address)
    if (known !== undefined) return known
    const way: Way = { client: this.#parts.dialer.dial(address), uses: 0, idle: undefined }
    this.#ways.set(address, way)
    return way
  }

  async #close(address: string): Promise<void> {
    const way = this.#ways.get(address)
    this.#ways.delete(address)
    way?.idle?.cancel()
    await way?.client[Symbol.asyncDispose]()
  }
}

/** The parts, after a first one that names their connection. */
export async function* withRelayId(relayId: string, parts: AsyncIterable<RelayPart>): AsyncIterable<RelayPart> {
  yield make('RelayPart', { relayId })
  yield* parts
}
