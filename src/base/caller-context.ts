import type { Cancellation } from './async/abort.ts'
import type { RpcContext, RpcIdentity } from './rpc.ts'

/**
 * The context of a call that arrived inside another one (a batch, a forwarded call), or on behalf of another caller.
 * Creates its AbortSignal on first use.
 */
export class CallerContext implements RpcContext {
  readonly identity: RpcIdentity | undefined
  readonly remoteAddress: string
  readonly isLocal: boolean
  readonly metadata: Readonly<Record<string, string>>
  readonly cancellation: Cancellation
  readonly #end: { readonly signal: AbortSignal }

  /** @param end returns an AbortSignal that aborts together with `cancellation` */
  constructor(
    { identity, remoteAddress, isLocal, metadata }: Omit<RpcContext, 'signal' | 'cancellation'>,
    cancellation: Cancellation,
    end: { readonly signal: AbortSignal },
  ) {
    this.identity = identity
    this.remoteAddress = remoteAddress
    this.isLocal = isLocal
    this.metadata = metadata
    this.cancellation = cancellation
    this.#end = end
  }

  get signal(): AbortSignal {
    return this.#end.signal
  }
}
