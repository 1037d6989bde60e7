/**
 * Calls between processes. Real: src/platform/rpc/grpc-*.ts (gRPC, mutual TLS). Twin: memory-rpc.ts, with a wrapper
 * that drops, delays and partitions.
 */

import type { Cancellation } from './async/abort.ts'
import { ShoalError } from './errors.ts'

export type RpcKind = 'unary' | 'server-stream' | 'client-stream' | 'bidi'

/**
 * One method of a service with its encoding; generated from proto/ into src/api/generated/methods.ts. `path` is
 * "package.Service/Method".
 */
export interface RpcMethod<Req, Res> {
  readonly path: string
  readonly kind: RpcKind
  encodeRequest(value: Req): Uint8Array
  decodeRequest(bytes: Uint8Array): Req
  encodeResponse(value: Res): Uint8Array
  decodeResponse(bytes: Uint8Array): Res
}

/** The caller's identity from its X.509 client certificate. */
export interface RpcIdentity {
  /** Certificate CN. */
  readonly nodeId: string
  /** Certificate OU: swarm-worker or swarm-manager. */
  readonly role: 'worker' | 'manager'
  /** Certificate O. */
  readonly clusterId: string
}

/** The context of a call, for its handler. */
export interface RpcContext {
  readonly identity: RpcIdentity | undefined
  /** The caller's IP without port; "local" over a Unix socket, whose callers are trusted as this node itself. */
  readonly remoteAddress: string
  /** True over the manager's own Unix socket. */
  readonly isLocal: boolean
  /** Aborted when the caller disconnects or its deadline passes. */
  readonly signal: AbortSignal
  /** Cheaper than `signal`, for handlers that need no AbortSignal. See cancellationOf(). */
  readonly cancellation?: Cancellation
  /** Lower-case keys. A follower that forwards sets "x-shoal-forwarded-*" (see manager/leader-proxy.ts). */
  readonly metadata: Readonly<Record<string, string>>
  /** Sends headers before the first answer of a stream; missing where a transport has none. */
  readonly sendMetadata?: (metadata: Readonly<Record<string, string>>) => void
  /** Throws if a stream's connection would be refused a new call by now; missing where that cannot change. */
  readonly checkConnection?: () => void
}

/**
 * A handler gets requests as an AsyncIterable and answers with one: unary methods use exactly one value each way. Throw
 * ShoalError to fail the call.
 */
export interface RpcHandler<Req, Res> {
  (requests: AsyncIterable<Req>, context: RpcContext): AsyncIterable<Res>
  /** Handles one request of a unary method without streams, which cost more than most calls. Servers prefer it. */
  readonly unary?: (request: Req, context: RpcContext) => Promise<Res>
}

export interface RpcServer extends AsyncDisposable {
  /** Must be called before listen(). Registering a method twice is an error. */
  handle<Req, Res>(method: RpcMethod<Req, Res>, handler: RpcHandler<Req, Res>): void
  /** @param address "host:port" (with mutual TLS) or "unix:/path". Resolves to the bound port (0 for unix). */
  listen(address: string): Promise<number>
}

/** Default deadline of a unary call. */
export const UNARY_TIMEOUT_MS = 10_000

export interface RpcCallOptions {
  readonly signal?: AbortSignal
  /** Fails with `deadline-exceeded` after this long. Default UNARY_TIMEOUT_MS for unary calls, none for streams. */
  readonly timeoutMs?: number
  readonly metadata?: Readonly<Record<string, string>>
}

/**
 * A connection to one address; reconnects by itself. Failures are ShoalErrors with the server's kind, code and message.
 */
export interface RpcClient extends AsyncDisposable {
  readonly address: string
  unary<Req, Res>(method: RpcMethod<Req, Res>, request: Req, options?: RpcCallOptions): Promise<Res>
  /** Calls a streaming method of any kind. Ends when the server ends; requests are pulled with back-pressure. */
  stream<Req, Res>(
    method: RpcMethod<Req, Res>,
    requests: AsyncIterable<Req>,
    options?: RpcCallOptions,
  ): AsyncIterable<Res>
}

/** Creates clients. The dialer has the identity and the trusted roots (mutual TLS), and follows certificate renewal. */
export interface RpcDialer {
  /** @param address "host:port" or "unix:/path" */
  dial(address: string): RpcClient
}

/**
 * The caller's address as other nodes reach it.
 * @param localAddress this host's address, for callers over the Unix socket or the loopback interface
 */
export function addressOf(caller: RpcContext, localAddress: string): string {
  return caller.isLocal || /^(127\.|::1$)/.test(caller.remoteAddress) ? localAddress : caller.remoteAddress
}

/** The cheapest way to notice that the caller has disconnected. */
export function cancellationOf(context: RpcContext): Cancellation {
  return context.cancellation ?? context.signal
}

/** Adapts a plain async function to a handler of a unary method. */
export function unaryHandler<Req, Res>(
  call: (request: Req, context: RpcContext) => Promise<Res>,
): RpcHandler<Req, Res> {
  async function* handle(requests: AsyncIterable<Req>, context: RpcContext): AsyncGenerator<Res, void, undefined> {
    for await (const request of requests) {
      yield await call(request, context)
      return
    }
  }
  return Object.assign(handle, { unary: call })
}

/** One value as a stream. */
export async function* streamOf<T>(...values: readonly T[]): AsyncIterable<T> {
  yield* values
}

/**
 * A unary call over a client's streams.
 * @throws ShoalError `no-response` (internal) when the server ends without a response
 */
export async function onlyAnswer<Req, Res>(
  client: Pick<RpcClient, 'address' | 'stream'>,
  method: RpcMethod<Req, Res>,
  request: Req,
  options: RpcCallOptions,
): Promise<Res> {
  let response: { readonly value: Res } | undefined
  for await (const value of client.stream(method, streamOf(request), { timeoutMs: UNARY_TIMEOUT_MS, ...options }))
    response ??= { value }
  if (response === undefined)
    throw new ShoalError('internal', 'no-response', `${client.address} ended ${method.path} without an answer`)
  return response.value
}

/**
 * The first message of a stream, which says what the connection is for, and those after it.
 * @throws ShoalError `no-relay-target` (invalid-argument) if there is none
 */
export async function splitFirst<T>(
  parts: AsyncIterable<T>,
): Promise<{ readonly first: T; readonly rest: AsyncIterable<T> }> {
  const iterator = parts[Symbol.asyncIterator]()
  const first = await iterator.next()
  if (first.done === true)
    throw new ShoalError('invalid-argument', 'no-relay-target', 'a connection began without a word')
  return { first: first.value, rest: { [Symbol.asyncIterator]: () => iterator } }
}
