import type { CallTable } from '../src/api/calls/call-table.ts'
import type { Cancellation } from '../src/base/async/abort.ts'
import { hasCode } from '../src/base/errors.ts'
import type { MessageHandler } from '../src/base/message-channel.ts'
import {
  cancellationOf,
  unaryHandler,
  type RpcCallOptions,
  type RpcClient,
  type RpcContext,
  type RpcDialer,
  type RpcHandler,
  type RpcMethod,
  type RpcServer,
} from '../src/base/rpc.ts'
import {
  authorize,
  checkForwarder,
  checkRole,
  effectiveContext,
  forwardingMetadata,
  isForwarded,
  type LocalIdentity,
} from './authorization.ts'
import type { RpcPolicy } from './feature/rpc.ts'
import type { Leader, LeaderGate } from './leader-gate.ts'
import { notLeader } from './raft/not-leader.ts'
import { policyOf } from './rpc-policy.ts'
import { staleCaller } from './stale-answer.ts'

/** Longest wait for the leader's answer to a unary call; Docker's timeout for swarm requests. */
const FORWARD_TIMEOUT_MS = 20_000
/** Leaders tried one after the other; each may just have lost the leadership. */
const TRIES_MAX = 3

/** Dependencies of LeaderProxy. */
export interface LeaderProxyOptions {
  readonly local: LocalIdentity
  /** Host part of this manager's address, used for calls of its own agent. */
  readonly localAddress: string
  readonly gate: LeaderGate
  readonly dialer: RpcDialer
  readonly isRemoved: (nodeId: string) => boolean
  /** Whether the node has the role of a manager, or is still a raft member. */
  readonly isManager: (nodeId: string) => boolean
  /** Whether this manager has a state to answer from without a leader. */
  readonly hasState: () => boolean
  /**
   * Resolves once this manager is confirmed as leader and has applied every acknowledged write; see
   * RaftNode.confirmRead.
   */
  readonly confirmRead: (signal: Cancellation) => Promise<void>
}

export interface GuardedServer {
  /** @param policy default: the method's row in rpc-policy.ts */
  handle<Req, Res>(method: RpcMethod<Req, Res>, handler: RpcHandler<Req, Res>, policy?: RpcPolicy): void
}

type OtherLeader = Extract<Leader, { kind: 'other' }>

interface UnaryCall<Req, Res> {
  readonly method: RpcMethod<Req, Res>
  readonly unary: (request: Req, context: RpcContext) => Promise<Res>
  readonly policy: RpcPolicy
}

/**
 * Wraps the handlers of a manager: identifies and authorizes the caller, and forwards calls for the leader with the
 * original caller's identity in metadata.
 */
export class LeaderProxy implements AsyncDisposable {
  readonly #options: LeaderProxyOptions
  #client: RpcClient | undefined

  constructor(options: LeaderProxyOptions) {
    this.#options = options
  }

  /**
   * Registers guarded handlers on a server; listening and disposal stay with `server`.
   * @param calls also gets the guarded handlers
   */
  guard(server: RpcServer, calls?: CallTable): GuardedServer {
    return {
      handle: (method, handler, policy) => {
        const guarded = this.wrap(method, handler, policy)
        calls?.add(method, guarded)
        server.handle(method, guarded)
      },
    }
  }

  /** The same for message channels, which this manager always serves itself. */
  guardMessages(path: string, handler: MessageHandler): MessageHandler {
    const policy = policyOf(path)
    return context => handler(this.#admitted(context, policy))
  }

  wrap<Req, Res>(
    method: RpcMethod<Req, Res>,
    handler: RpcHandler<Req, Res>,
    policy = policyOf(method.path),
  ): RpcHandler<Req, Res> {
    const admitted = (context: RpcContext): RpcContext => this.#admitted(context, policy)
    const { unary } = handler
    if (unary !== undefined) {
      const call = { method, unary, policy }
      const guarded = unaryHandler(async (request: Req, context) => {
        const caller = admitted(context)
        return await (policy.answeredBy === 'here' ? unary(request, caller) : this.#answerUnary(call, request, caller))
      })
      // Refuse before reading the request: servers do not trust their callers.
      const judgedFirst: RpcHandler<Req, Res> = (requests, context) => {
        admitted(context)
        return guarded(requests, context)
      }
      return Object.assign(judgedFirst, { unary: guarded.unary })
    }
    return (received, context) => {
      const caller = admitted(context)
      const requests = policy.isRepeatedCall ? this.#eachAdmitted(received, context, policy) : received
      return policy.answeredBy === 'here'
        ? handler(requests, caller)
        : this.#answerStream({ method, handler, policy }, requests, caller)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client?.[Symbol.asyncDispose]()
  }

  #admitted(context: RpcContext, policy: RpcPolicy): RpcContext {
    const caller = effectiveContext(context, this.#options.local)
    authorize(caller, policy, { clusterId: this.#options.local.clusterId, isRemoved: this.#options.isRemoved })
    checkForwarder(caller, nodeId => !this.#options.isRemoved(nodeId))
    return caller
  }

  async *#eachAdmitted<Req>(requests: AsyncIterable<Req>, context: RpcContext, policy: RpcPolicy): AsyncIterable<Req> {
    const { gate, isManager } = this.#options
    for await (const request of requests) {
      context.checkConnection?.()
      const caller = this.#admitted(context, policy)
      if (gate.current?.kind === 'self') checkRole(caller, policy, isManager)
      yield request
    }
  }

  async *#answerStream<Req, Res>(
    {
      method,
      handler,
      policy,
    }: { readonly method: RpcMethod<Req, Res>; readonly handler: RpcHandler<Req, Res>; readonly policy: RpcPolicy },
    requests: AsyncIterable<Req>,
    caller: RpcContext,
  ): AsyncIterable<Res> {
    const { gate } = this.#options
    let leader: Leader
    try {
      leader = await gate.leader(caller.signal)
    } catch (error) {
      if (!this.#mayAnswerStale(policy, caller, error)) throw error
      checkRole(caller, policy, this.#options.isManager)
      yield* handler(requests, staleCaller(caller, gate.leaderlessMs))
      return
    }
    if (leader.kind === 'self') {
      checkRole(caller, policy, this.#options.isManager)
      if (policy.isRead) await this.#options.confirmRead(cancellationOf(caller))
      yield* handler(requests, caller)
      return
    }
    const { options, release } = this.#forwarding(leader, caller)
    try {
      yield* (await this.#clientOf(leader.address, caller)).stream(method, requests, options)
    } finally {
      release()
    }
  }

  async #answerUnary<Req, Res>(call: UnaryCall<Req, Res>, request: Req, caller: RpcContext): Promise<Res> {
    const { gate } = this.#options
    const { policy } = call
    try {
      let leader = gate.current ?? (await gate.leader(caller.signal))
      for (let tries = 1; ; tries++) {
        try {
          if (leader.kind === 'other') return await this.#forward(call, leader, request, caller)
          checkRole(caller, policy, this.#options.isManager)
          if (policy.isRead) await this.#options.confirmRead(cancellationOf(caller))
          return await call.unary(request, caller)
        } catch (error) {
          if (isForwarded(caller) || tries === TRIES_MAX || !mayAskAgain(error, policy)) throw error
          leader = await gate.leaderAfter(leader, caller.signal)
        }
      }
    } catch (error) {
      if (!this.#mayAnswerStale(policy, caller, error)) throw error
    }
    checkRole(caller, policy, this.#options.isManager)
    return call.unary(request, staleCaller(caller, gate.leaderlessMs))
  }

  async #forward<Req, Res>(
    { method }: UnaryCall<Req, Res>,
    leader: OtherLeader,
    request: Req,
    caller: RpcContext,
  ): Promise<Res> {
    const { options, release } = this.#forwarding(leader, caller)
    try {
      return await (
        await this.#clientOf(leader.address, caller)
      ).unary(method, request, { ...options, timeoutMs: FORWARD_TIMEOUT_MS })
    } finally {
      release()
    }
  }

  #mayAnswerStale(policy: RpcPolicy, caller: RpcContext, error: unknown): boolean {
    return (
      policy.withoutLeader === 'stale' &&
      hasCode(error, 'no-leader') &&
      !isForwarded(caller) &&
      this.#options.hasState()
    )
  }

  /**
   * Options of a forwarded call, which ends with its caller, and soon after its leader: a frozen leader never answers
   * (D-700).
   */
  #forwarding(
    leader: OtherLeader,
    caller: RpcContext,
  ): { readonly options: RpcCallOptions; readonly release: () => void } {
    const call = new AbortController()
    const onAbort = (): void => call.abort(caller.signal.reason)
    caller.signal.throwIfAborted()
    caller.signal.addEventListener('abort', onAbort, { once: true })
    const endWatch = this.#options.gate.whileLed(leader, error => call.abort(error))
    return {
      options: { signal: call.signal, metadata: forwardingMetadata(caller, this.#options.localAddress) },
      release: () => {
        endWatch()
        caller.signal.removeEventListener('abort', onAbort)
      },
    }
  }

  /** @throws ShoalError `not-leader` for a call that was already forwarded */
  async #clientOf(address: string, caller: RpcContext): Promise<RpcClient> {
    if (isForwarded(caller)) throw notLeader(address)
    return this.#dial(address)
  }

  async #dial(address: string): Promise<RpcClient> {
    if (this.#client?.address === address) return this.#client
    const old = this.#client
    this.#client = this.#options.dialer.dial(address)
    await old?.[Symbol.asyncDispose]()
    return this.#client
  }
}

/**
 * Whether the call can be repeated at another leader: this one refused it or could not be reached, or the call is a
 * read.
 */
function mayAskAgain(error: unknown, { isRead }: RpcPolicy): boolean {
  return (
    hasCode(error, 'not-leader') ||
    hasCode(error, 'rpc-refused') ||
    hasCode(error, 'rpc-not-connected') ||
    (isRead === true && hasCode(error, 'rpc-unavailable'))
  )
}
