import type { LoadMessage, LoadRequest } from '../../api/dashboard/live.ts'

export interface LoadBackend {
  followLoad(request: LoadRequest, signal: AbortSignal): AsyncIterable<LoadMessage>
}
