import type { LiveInfo, LoadMessage, LoadRequest, RowChanges } from '../../api/dashboard/live.ts'
import type { SubscribeLogsRequest } from '../../api/generated/logs.ts'

/**
 * The data source of `GET /shoal/live`: this host's manager, or its agent on a worker. A stream uses the source for the
 * node's role at the time it is opened.
 */
export interface LiveBackend {
  info(): Omit<LiveInfo, 'nowMs'>
  /**
   * Streams changes to the dashboard's nodes, services and tasks. The first value is a full snapshot (`reset`), and any
   * later one may be.
   */
  followRows(signal: AbortSignal): AsyncIterable<RowChanges>
  /** Encoded SubscribeLogsMessages, for readLogBatch(). */
  subscribeLogs(request: SubscribeLogsRequest, signal: AbortSignal): AsyncIterable<Uint8Array>
}

export interface LoadBackend {
  followLoad(request: LoadRequest, signal: AbortSignal): AsyncIterable<LoadMessage>
}
