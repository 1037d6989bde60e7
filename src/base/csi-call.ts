import { ShoalError, type ErrorKind } from './errors.ts'
import type { RpcMethod } from './rpc.ts'

/**
 * One call to the CSI plugin at a Unix socket. Implemented in src/platform/rpc/call-csi.ts.
 * @throws ShoalError `csi-call-failed`, with the kind of the gRPC status
 */
export type CallCsi = <Req, Res>(
  socket: string,
  method: RpcMethod<Req, Res>,
  request: Req,
  options: { readonly signal: AbortSignal; readonly timeoutMs: number },
) => Promise<Res>

/** Timeout of calls that change a volume: cloud disks take about a minute to attach. */
export const CSI_TIMEOUT_MS = 120_000
/** Timeout of calls that only ask for properties of the plugin. */
export const CSI_QUERY_TIMEOUT_MS = 10_000
/** Backoff of failed calls. */
export const CSI_BACKOFF = { baseMs: 250, maxMs: 30_000 }

const UNCERTAIN: readonly ErrorKind[] = ['deadline-exceeded', 'cancelled', 'unavailable', 'conflict']

/** Whether the operation of a failed call may have been done, or is still under way. */
export function isUncertain(error: unknown): boolean {
  return error instanceof ShoalError && error.code === 'csi-call-failed' && UNCERTAIN.includes(error.kind)
}

/** INVALID_ARGUMENT or OUT_OF_RANGE, ALREADY_EXISTS, and UNIMPLEMENTED. */
const NON_RETRYABLE: readonly ErrorKind[] = ['invalid-argument', 'already-exists', 'not-implemented']

/**
 * Remembers errors after which CSI forbids a retry until the request or the plugin changes. One instance per volume.
 */
export class CsiRefusals {
  /** By method and key. */
  readonly #last = new Map<string, { readonly request: string; readonly error: ShoalError }>()

  /**
   * Calls `send`, unless the same request has already failed with a non-retryable error, which is then thrown again.
   * @param key distinguishes requests of one method that alternate, such as those for two nodes
   */
  async unlessRefused<Req, Res>(
    method: RpcMethod<Req, Res>,
    request: Req,
    send: () => Promise<Res>,
    key = '',
  ): Promise<Res> {
    const [name, text] = [`${method.path} ${key}`, JSON.stringify(request)]
    const last = this.#last.get(name)
    if (last?.request === text) throw last.error
    try {
      return await send()
    } catch (cause) {
      if (!(cause instanceof ShoalError) || cause.code !== 'csi-call-failed' || !NON_RETRYABLE.includes(cause.kind))
        throw cause
      const message = `${cause.message} (not tried again until the plugin is disabled and enabled)`
      const error = new ShoalError(cause.kind, 'csi-call-failed', message, { cause })
      this.#last.set(name, { request: text, error })
      throw error
    }
  }
}
