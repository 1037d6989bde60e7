import type { Readable } from 'node:stream'
import { ShoalError } from '../../base/errors.ts'
import type { ShapeOf } from '../json/shape.ts'
import type { Caller } from './caller.ts'
import type { ClientVersion } from './client-version.ts'
import type { Query } from './query.ts'

/** A request for a route handler, without access to sockets. */
export interface ApiRequest extends ClientVersion {
  readonly params: Readonly<Record<string, string>>
  readonly query: Query
  readonly caller?: Caller
  /** First value of a header, by its lower-case name. */
  header(name: string): string | undefined
  /** The raw body. */
  readonly body: Readable
  /** Aborted when the client disconnects or the server stops. */
  readonly signal: AbortSignal
  /** Aborted only when the server stops, for work that must complete even if the client disconnects. */
  readonly stopping: AbortSignal
  /**
   * Parses the body as JSON of that shape, and drops unknown fields.
   * @param bytesMax size limit, for bodies with many objects
   * @throws ShoalError `invalid-json`, `bad-content-type` or `body-too-large` (invalid-argument)
   */
  json<T>(shape: ShapeOf<T>, bytesMax?: number): Promise<T>
  /** As json(), but undefined for an empty body. */
  optionalJson<T>(shape: ShapeOf<T>): Promise<T | undefined>
}

/** @throws ShoalError `not-a-websocket` */
export function requireWebSocket(request: ApiRequest): void {
  if (request.header('upgrade')?.toLowerCase() !== 'websocket')
    throw new ShoalError(
      'invalid-argument',
      'not-a-websocket',
      'this endpoint speaks only WebSocket: send an Upgrade: websocket request',
    )
}
