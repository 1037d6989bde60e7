import { abortable } from '../../base/async/abort.ts'
import type { Clock } from '../../base/clock.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { afterRunning } from '../../base/async/patient-timer.ts'
import { Pipe } from '../../base/async/pipe.ts'
import type { RpcClient, RpcContext, RpcHandler, RpcMethod } from '../../base/rpc.ts'

export interface RepeatedCallOptions<Req, Res> {
  readonly client: RpcClient
  readonly clock: Clock
  /** Answers each request with one response. */
  readonly stream: RpcMethod<Req, Res>
  /** Fallback for servers that lack the streaming method. */
  readonly unary: RpcMethod<Req, Res>
  /** Timeout of each call. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

interface OpenStream<Req, Res> {
  readonly requests: Pipe<Req>
  readonly responses: AsyncIterator<Res>
  readonly end: AbortController
}

/**
 * Sends idempotent calls, one at a time, over a long-lived stream: starting a gRPC call costs several times as much as
 * sending its message (D-746).
 */
export class RepeatedCall<Req, Res> implements Disposable {
  readonly #options: RepeatedCallOptions<Req, Res>
  #currentStream: OpenStream<Req, Res> | undefined
  #serverHasStream = true

  constructor(options: RepeatedCallOptions<Req, Res>) {
    this.#options = options
    options.signal.addEventListener('abort', this.#onAbort, { once: true })
  }

  /** Fails as the unary call would. */
  async call(request: Req): Promise<Res> {
    const { client, unary, signal, timeoutMs } = this.#options
    signal.throwIfAborted()
    if (!this.#serverHasStream) return client.unary(unary, request, { signal, timeoutMs })
    const isReused = this.#currentStream !== undefined
    try {
      return await this.#exchange((this.#currentStream ??= this.#openStream()), request)
    } catch (error) {
      this.#close(error)
      // The stream may have ended while it was idle, or lead over a connection that is no longer trusted.
      const isStale = isReused && error instanceof ShoalError && error.kind === 'unavailable'
      if (hasCode(error, 'no-such-method')) this.#serverHasStream = false
      else if (!isStale) throw error
      return this.call(request)
    }
  }

  [Symbol.dispose](): void {
    this.#options.signal.removeEventListener('abort', this.#onAbort)
    this.#close(new ShoalError('cancelled', 'cancelled', 'the caller has finished'))
  }

  async #exchange({ requests, responses, end }: OpenStream<Req, Res>, request: Req): Promise<Res> {
    const { client, clock, stream, timeoutMs } = this.#options
    const timer = afterRunning(clock, timeoutMs, () =>
      end.abort(new ShoalError('deadline-exceeded', 'deadline-exceeded', `${client.address} did not answer in time`)),
    )
    try {
      void requests.put(request)
      const next = await abortable(responses.next(), end.signal)
      if (next.done !== true) return next.value
      throw new ShoalError('unavailable', 'rpc-unavailable', `${client.address} ended ${stream.path}`)
    } finally {
      timer.cancel()
    }
  }

  #openStream(): OpenStream<Req, Res> {
    const { client, stream } = this.#options
    const [requests, end] = [new Pipe<Req>(1), new AbortController()]
    return { requests, end, responses: client.stream(stream, requests, { signal: end.signal })[Symbol.asyncIterator]() }
  }

  #close(reason: unknown): void {
    const open = this.#currentStream
    this.#currentStream = undefined
    open?.end.abort(reason)
    open?.requests.close()
    void open?.responses.return?.(undefined)
  }

  readonly #onAbort = (): void => this.#close(this.#options.signal.reason)
}

/** The server's side of a RepeatedCall. */
export function repeatedHandler<Req, Res>(
  call: (request: Req, context: RpcContext) => Promise<Res>,
): RpcHandler<Req, Res> {
  return async function* (requests, context) {
    for await (const request of requests) yield await call(request, context)
  }
}
