import { CA_RPC, CONTROL_RPC, RAFT_MEMBERSHIP_RPC } from '../../api/generated/methods.ts'
import { Backoff } from '../../base/async/backoff.ts'
import type { ErrorCode } from '../../base/error-code.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import type { RpcClient, RpcDialer } from '../../base/rpc.ts'
import type { SwarmNodeParts } from '../swarm-node-parts.ts'
import type { SwarmState } from '../swarm-state.ts'

/** Enough attempts to outlast an election. */
const TRIES_MAX = 6
const BACKOFF = { baseMs: 500, maxMs: 5_000 }
const CALL = { timeoutMs: 20_000 }

/** Undoes a failed join in the cluster. Each step is idempotent. */
export class Withdrawal {
  readonly #state: SwarmState
  readonly #dialer: RpcDialer
  readonly #parts: Pick<SwarmNodeParts, 'clock' | 'random'>

  /** @param dialer has the certificate that the join got */
  constructor(state: SwarmState, dialer: RpcDialer, parts: Pick<SwarmNodeParts, 'clock' | 'random'>) {
    this.#state = state
    this.#dialer = dialer
    this.#parts = parts
  }

  /** Leaves the Raft group, if this node is in it. */
  async leaveRaft(): Promise<void> {
    const { nodeId } = this.#state
    await this.#call('no-such-member', client => client.unary(RAFT_MEMBERSHIP_RPC.leave, { nodeId }, CALL))
  }

  /** Removes the node from the cluster. Its manager, if any, must have stopped. */
  async removeNode(): Promise<void> {
    const { nodeId, role } = this.#state
    if (role === 'worker') return this.#call('node-removed', client => client.unary(CA_RPC.withdraw, {}, CALL))
    await this.leaveRaft()
    await this.#call('node-removed', client =>
      client.unary(CONTROL_RPC.remove, { kind: 'node', ref: nodeId, force: true }, CALL),
    )
  }

  async #call(alreadyDoneCode: ErrorCode, call: (client: RpcClient) => Promise<unknown>): Promise<void> {
    const { clock, random } = this.#parts
    const backoff = new Backoff({ ...BACKOFF, random })
    const addresses = this.#state.managers.filter(({ nodeId }) => nodeId !== this.#state.nodeId).map(({ addr }) => addr)
    for (let tries = 1; ; tries++) {
      try {
        await using client = this.#dialer.dial(addresses[(tries - 1) % addresses.length] ?? '')
        await call(client)
        return
      } catch (error) {
        if (hasCode(error, alreadyDoneCode)) return
        if (tries === TRIES_MAX || !isRetryable(error)) throw error
      }
      await clock.sleep(backoff.next())
    }
  }
}

export function isRetryable(error: unknown): boolean {
  return error instanceof ShoalError && (error.kind === 'unavailable' || error.kind === 'deadline-exceeded')
}
