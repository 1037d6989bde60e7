import type { Socket } from 'node:net'
import type { Duplex, Readable } from 'node:stream'
import type { LineFormat } from './line-format.ts'
import type { MessageService } from './message-socket.ts'

/** Objects that are converted in one turn of the event loop. */
export const ITEMS_AT_ONCE = 100

export type Connection = Socket
export type Headers = Readonly<Record<string, string>>

/** A response as data; send-reply.ts sends it. `T` is the type of its JSON body. */
export type Reply<T = unknown> =
  | { readonly kind: 'json'; readonly status: number; readonly body: T; readonly headers?: Headers }
  /** A JSON array of any size, written in small parts with back-pressure. */
  | { readonly kind: 'array'; readonly items: Iterable<unknown> }
  | { readonly kind: 'text'; readonly status: number; readonly body: string; readonly headers?: Headers }
  | { readonly kind: 'empty'; readonly status: number; readonly headers?: Headers }
  /** Sends the headers at once, and the body when it resolves (POST /containers/{id}/wait). */
  | { readonly kind: 'later'; readonly body: Promise<T> }
  /**
   * One JSON object per line. `progress`: a failure becomes a last line {errorDetail, error}, as for image operations,
   * and the status is sent with the first line.
   */
  | {
      readonly kind: 'lines'
      readonly values: AsyncIterable<unknown>
      readonly progress: boolean
      /** Default: application/json. */
      readonly format?: LineFormat
      readonly headers?: Headers
    }
  /** A WebSocket as a stream of text and binary messages (terminal-socket.ts). */
  | { readonly kind: 'terminal'; readonly take: (messages: Duplex) => void }
  | { readonly kind: 'stream'; readonly contentType: string; readonly stream: Readable; readonly headers?: Headers }
  /** The forwarded response of another server. */
  | { readonly kind: 'answer'; readonly status: number; readonly headers: Headers; readonly stream: Readable }
  /** The connection becomes the stream of an attach or exec. Without `input`, data from the client is dropped. */
  | { readonly kind: 'hijack'; readonly contentType: string; readonly stream: Duplex; readonly input: boolean }
  | { readonly kind: 'websocket'; readonly stream: Duplex }
  /** A WebSocket that carries whole messages. */
  | ({ readonly kind: 'messages' } & MessageService)
  /** The connection goes on with another protocol, spoken by its new owner. */
  | { readonly kind: 'upgrade'; readonly protocol: string; readonly take: (connection: Connection) => void }

export function json<T>(body: T, status = 200): Reply<T> {
  return { kind: 'json', status, body }
}
/** A list of objects. A short one is sent whole: a stream costs more than the conversion of its objects. */
export function array<T, Json>(items: readonly T[], convert: (item: T) => Json): Reply<readonly Json[]> {
  if (items.length <= ITEMS_AT_ONCE) return json(items.map(item => convert(item)))
  return {
    kind: 'array',
    items: (function* () {
      for (const item of items) yield convert(item)
    })(),
  }
}
/** dockerd returns null for an empty list that Go never initialized. */
export function nullIfEmpty<T>(list: readonly T[]): readonly T[] | null {
  return list.length === 0 ? null : list
}
export function empty(status: number): Reply<never> {
  return { kind: 'empty', status }
}
export function progress(values: AsyncIterable<unknown>): Reply {
  return { kind: 'lines', values, progress: true }
}
