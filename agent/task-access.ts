import { make } from '../src/api/codec/codec.ts'
import { RELAY_NODE_RPC } from '../src/api/generated/methods.ts'
import type { RelayPart, Summons } from '../src/api/generated/relay.ts'
import type { Clock } from '../src/base/clock.ts'
import type { Logger } from '../src/base/logger.ts'
import { streamOf, type RpcClient, type RpcDialer } from '../src/base/rpc.ts'
import { TaskGroup } from '../src/base/async/task-group.ts'
import { ManagerConnectionPool } from './manager-connection-pool.ts'

/**
 * Serves one relay connection, through which a manager's daemon accesses this node's tasks. `open` starts the
 * connection: it takes the outgoing stream and returns the incoming one. Resolves when the connection has ended.
 */
export type TaskAccessHandler = (
  open: (parts: AsyncIterable<RelayPart>) => AsyncIterable<RelayPart>,
  signal: AbortSignal,
) => Promise<void>

export interface TaskAccessListenerDeps {
  readonly dialer: RpcDialer
  readonly serve: TaskAccessHandler
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Dials back to each manager that requests a relay connection (a summons). Open connections outlive the session that
 * delivered the request.
 */
export class TaskAccessListener implements AsyncDisposable {
  readonly #deps: TaskAccessListenerDeps
  readonly #group: TaskGroup
  readonly #pool: ManagerConnectionPool

  constructor(deps: TaskAccessListenerDeps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
    this.#pool = new ManagerConnectionPool(deps.dialer, deps.clock)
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
      await this.#deps.serve(
        parts => pooled.client.stream(RELAY_NODE_RPC.answer, withRelayId(relayId, parts), { signal }),
        signal,
      )
    } catch (err) {
      // The requester gets the error from its own end of the connection, or has disconnected.
      this.#deps.logger.debug('a connection to a manager broke', { manager: managerAddr, err })
    }
  }
}

/** Prepends a part that carries the relay id, which identifies the connection. */
export async function* withRelayId(relayId: string, parts: AsyncIterable<RelayPart>): AsyncIterable<RelayPart> {
  yield make('RelayPart', { relayId })
  yield* parts
}
