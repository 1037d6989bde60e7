import type { Clock, Timer } from '../src/base/clock.ts'
import type { RpcClient, RpcDialer } from '../src/base/rpc.ts'

/** Idle timeout of a pooled connection. One command or page opens several streams in a row, which reuse it. */
const IDLE_MS = 30_000

interface PooledConnection {
  readonly client: RpcClient
  uses: number
  idle: Timer | undefined
}

/**
 * Pool of connections to managers, separate from the agent's session because they may carry bulk data. Idle connections
 * are closed.
 */
export class ManagerConnectionPool implements AsyncDisposable {
  readonly #dialer: RpcDialer
  readonly #clock: Clock
  readonly #connections = new Map<string, PooledConnection>()

  constructor(dialer: RpcDialer, clock: Clock) {
    this.#dialer = dialer
    this.#clock = clock
  }

  /** Returns a connection to the manager, which stays open at least until the result is disposed. */
  take(address: string): { readonly client: RpcClient } & Disposable {
    const connection = this.#connections.get(address) ?? {
      client: this.#dialer.dial(address),
      uses: 0,
      idle: undefined,
    }
    this.#connections.set(address, connection)
    connection.uses++
    connection.idle?.cancel()
    return {
      client: connection.client,
      [Symbol.dispose]: () => {
        if (--connection.uses === 0 && this.#connections.get(address) === connection)
          connection.idle = this.#clock.after(IDLE_MS, () => void this.#close(address))
      },
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#connections.keys()].map(address => this.#close(address)))
  }

  async #close(address: string): Promise<void> {
    const connection = this.#connections.get(address)
    this.#connections.delete(address)
    connection?.idle?.cancel()
    await connection?.client[Symbol.asyncDispose]()
  }
}
