import { make } from '../src/api/codec/codec.ts'
import { RELAY_NODE_RPC } from '../src/api/generated/methods.ts'
import type { RelayPart, Summons } from '../src/api/generated/relay.ts'
import type { Clock } from '../src/base/clock.ts'
import type { Logger } from '../src/base/logger.ts'
import { streamOf, type RpcClient, type RpcDialer } from '../src/base/rpc.ts'
import { TaskGroup } from '../src/base/async/task-group.ts'
import { ManagerConnectionPool } from './manager-connection-pool.ts'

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

/** Connects to the managers that this node is summoned by. What is under way outlives the session that it came by. */
export class TaskAccessListener implements AsyncDisposable {
  readonly #parts: TaskAccessListenerParts
  readonly #group: TaskGroup
  readonly #pool: ManagerConnectionPool

  constructor(parts: TaskAccessListenerParts) {
    this.#parts = parts
    this.#group = new TaskGroup(parts.logger)
    this.#pool = new ManagerConnectionPool(parts.dialer, parts.clock)
  }

  /** Listens during one session. Ends when the manager ends the stream; rejects when it breaks. */
  async run(client: RpcClient, signal: AbortSignal): Promise<void> {
    for await (const summons of client.stream(RELAY_NODE_RPC.listenSummons, streamOf({}), { signal }))
      this.#group.run('answer a manager', inner => this.#answer(summons, inner))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    await this.#pool[Symbol.asyncDispose]()
  }

  async #answer({ relayId, managerAddr }: Summons, signal: AbortSignal): Promise<void> {
    using pooled = this.#pool.take(managerAddr)
    try {
      await this.#parts.serve(
        parts => pooled.client.stream(RELAY_NODE_RPC.answer, withRelayId(relayId, parts), { signal }),
        signal,
      )
    } catch (err) {
      // Whoever asked is told by its own side, or is gone.
      this.#parts.logger.debug('a connection to a manager broke', { manager: managerAddr, err })
    }
  }
}

/** The parts, after a first one that names their connection. */
export async function* withRelayId(relayId: string, parts: AsyncIterable<RelayPart>): AsyncIterable<RelayPart> {
  yield make('RelayPart', { relayId })
  yield* parts
}
