import { ShoalError, type ErrorKind } from './errors.ts'
import type { RpcMethod } from './rpc.ts'

/**
 * One call to the CSI plugin at a Unix socket. Real: src/platform/rpc/call-csi.ts.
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
