import { ShoalError } from '../../src/base/errors.ts'
import { unaryHandler, type RpcContext, type RpcHandler, type RpcMethod } from '../../src/base/rpc.ts'

/** The callers that an RPC admits, and the manager that answers it. */
export interface RpcPolicy {
  /**
   * 'anyone': no certificate needed; 'node': workers and managers; 'manager': managers and this host's own daemon;
   * 'local': only this host's daemon.
   */
  readonly callers: 'anyone' | 'node' | 'manager' | 'local'
  /** 'leader': forwarded to the leader; 'here': answered by each manager itself. */
  readonly answeredBy: 'leader' | 'here'
  /**
   * Behaviour of leader calls without a leader: by default they fail; 'stale' answers from this manager's own state,
   * and marks the answer (see stale-answer.ts).
   */
  readonly withoutLeader?: 'stale'
  /** Reads cluster state: the leader confirms its leadership before it answers (D-600), or before a stream begins. */
  readonly isRead?: true
  /**
   * The caller is authorised again for each request in the stream, so that the stream does not outlive the caller's
   * rights.
   */
  readonly isRepeatedCall?: true
}

/** For the API: a manager's daemon asks, and the leader answers. */
export const MANAGER_WRITE: RpcPolicy = { callers: 'manager', answeredBy: 'leader' }
export const MANAGER_READ: RpcPolicy = { ...MANAGER_WRITE, isRead: true }
/** For agents: any node asks, and the leader answers. */
export const NODE_WRITE: RpcPolicy = { callers: 'node', answeredBy: 'leader' }
export const NODE_READ: RpcPolicy = { ...NODE_WRITE, isRead: true }
/** A daemon asks its own manager. */
export const OWN_HOST: RpcPolicy = { callers: 'local', answeredBy: 'here' }

/** A method with its policy. The handler gets only callers that the policy admits, on the manager that it names. */
export interface Rpc {
  readonly method: RpcMethod<unknown, unknown>
  readonly policy: RpcPolicy
  readonly handler: RpcHandler<unknown, unknown>
}

/** Declares an RPC, unary or streaming. */
export function rpc<Req, Res>(method: RpcMethod<Req, Res>, policy: RpcPolicy, handler: RpcHandler<Req, Res>): Rpc {
  return { method, policy, handler: handler as RpcHandler<unknown, unknown> }
}

export function unaryRpc<Req, Res>(
  method: RpcMethod<Req, Res>,
  policy: RpcPolicy,
  answer: (request: Req, context: RpcContext) => Promise<NoInfer<Res>> | NoInfer<Res>,
): Rpc {
  return rpc(
    method,
    policy,
    unaryHandler(async (request: Req, context) => answer(request, context)),
  )
}

/** Adapts a function that answers one request with a stream. */
export function streamHandler<Req, Res>(
  answer: (request: Req, context: RpcContext) => AsyncIterable<Res>,
): RpcHandler<Req, Res> {
  return async function* (requests, context) {
    for await (const request of requests) {
      yield* answer(request, context)
      return
    }
  }
}

/** The id of the calling node. @throws `no-certificate` (unauthenticated) */
export function callerOf({ identity }: RpcContext): string {
  if (identity === undefined)
    throw new ShoalError('unauthenticated', 'no-certificate', 'this call needs a certificate of the cluster')
  return identity.nodeId
}
