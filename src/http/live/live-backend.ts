import type { LiveInfo, LoadMessage, LoadRequest, RowChanges } from '../../api/dashboard/live.ts'
import type { SubscribeLogsRequest } from '../../api/generated/logs.ts'

/** Sources of `GET /shoal/live`: this host's manager, or its agent on a worker. Streams are for the present role. */
export interface LiveBackend {
  info(): Omit<LiveInfo, 'nowMs'>
  /** The first value has `reset`; any later one may. */
  followRows(signal: AbortSignal): AsyncIterable<RowChanges>
  /** Encoded SubscribeLogsMessages, for readLogBatch(). */
  subscribeLogs(request: SubscribeLogsRequest, signal: AbortSignal): AsyncIterable<Uint8Array>
}

export interface LoadBackend {
  followLoad(request: LoadRequest, signal: AbortSignal): AsyncIterable<LoadMessage>
}
