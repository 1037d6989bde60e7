import { hasCode } from '../../base/errors.ts'
import type { RpcMethod } from '../../base/rpc.ts'
import type { SwarmNode } from '../../node/swarm-node.ts'

/** Docker's timeout for swarm requests. */
const CALL_TIMEOUT_MS = 20_000

export type CallManager = <Req, Res>(method: RpcMethod<Req, Res>, request: Req, signal: AbortSignal) => Promise<Res>

/**
 * Calls this host's manager, and waits for one that is starting.
 * @param outdated the error for a leader whose build lacks the method
 */
export function managerCaller(
  swarm: Pick<SwarmNode, 'manager' | 'untilManagerAnswers'>,
  outdated: () => Error,
): CallManager {
  return async (method, request, signal) => {
    const attempt = async () => swarm.manager().unary(method, request, { signal, timeoutMs: CALL_TIMEOUT_MS })
    try {
      return await attempt().catch(async (error: unknown) => {
        if (!hasCode(error, 'rpc-refused') && !hasCode(error, 'rpc-not-connected')) throw error
        await swarm.untilManagerAnswers()
        return attempt()
      })
    } catch (error) {
      throw hasCode(error, 'no-such-method') ? outdated() : error
    }
  }
}
