import type { Draft } from '../../src/api/codec/codec.ts'
import { make } from '../../src/api/codec/codec.ts'
import { NODE_CLUSTER_VOLUMES_RPC } from '../../src/api/generated/methods.ts'
import type { PollAssignmentsResponse, ReportVolumeRequest } from '../../src/api/generated/cluster-volumes.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { RpcClient, RpcDialer } from '../../src/base/rpc.ts'

/** The RPCs that a node makes to the leader about its cluster volumes. */
export interface VolumeLeader {
  /** Long poll: waits a few seconds for assignments whose revision differs from `known`. */
  poll(known: string, signal: AbortSignal): Promise<PollAssignmentsResponse>
  report(report: Draft<ReportVolumeRequest>, signal: AbortSignal): Promise<void>
}

/**
 * Calls the manager of the agent's last session. Uses a separate connection, because on shutdown the session ends
 * before the volumes are released.
 */
export class LeaderLink implements VolumeLeader, AsyncDisposable {
  readonly #dialer: RpcDialer
  readonly #address: () => string
  #client: RpcClient | undefined

  /** @param address returns the manager's address, or '' before the first session */
  constructor(dialer: RpcDialer, address: () => string) {
    this.#dialer = dialer
    this.#address = address
  }

  async poll(known: string, signal: AbortSignal): Promise<PollAssignmentsResponse> {
    return (await this.#connect()).unary(NODE_CLUSTER_VOLUMES_RPC.poll, { known }, { signal })
  }

  async report(report: Draft<ReportVolumeRequest>, signal: AbortSignal): Promise<void> {
    await (
      await this.#connect()
    ).unary(NODE_CLUSTER_VOLUMES_RPC.report, make('ReportVolumeRequest', report), { signal })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client?.[Symbol.asyncDispose]()
  }

  async #connect(): Promise<RpcClient> {
    const [address, old] = [this.#address(), this.#client]
    if (address === '')
      throw new ShoalError('unavailable', 'no-session', 'this node has no connection to a manager yet')
    if (old?.address === address) return old
    const client = (this.#client = this.#dialer.dial(address))
    await old?.[Symbol.asyncDispose]()
    return client
  }
}
