import protobuf from 'protobufjs'
import type { RpcMethod } from '../../base/rpc.ts'
import { ShoalError } from '../../base/errors.ts'
import type {
  LogContext,
  LogMessage,
  PublishLogsMessage,
  PublishLogsResponse,
  SubscribeLogsRequest,
} from '../generated/logs.ts'
import { decode, encode } from './codec.ts'
import { LOG_BROKER_RPC, LOGS_RPC } from '../generated/methods.ts'
import { readEnd } from './wire-reader.ts'
import { WireWriter } from './wire-writer.ts'

/** Wire types in a tag (field number << 3 | type). */
const VARINT = 0
const BYTES = 2
/** Tags of PublishLogsMessage. */
const PUBLISHED = { subscriptionId: (1 << 3) | BYTES, messages: (2 << 3) | BYTES }
/** Tags of SubscribeLogsMessage. */
const SUBSCRIBED = { messages: (1 << 3) | BYTES, warning: (2 << 3) | BYTES }
/** Tags of LogMessage. */
const LINE = {
  context: (1 << 3) | BYTES,
  timestamp: (2 << 3) | BYTES,
  stream: (3 << 3) | VARINT,
  data: (4 << 3) | BYTES,
  attributes: (5 << 3) | BYTES,
}
const STREAMS = { unknown: 0, stdout: 1, stderr: 2 } as const

/** Logs/Subscribe with undecoded responses, for readLogBatch(), which avoids the cost of an object for each line. */
export const SUBSCRIBE_LOGS_UNREAD: RpcMethod<SubscribeLogsRequest, Uint8Array> = {
  ...LOGS_RPC.subscribe,
  encodeResponse: bytes => bytes,
  decodeResponse: bytes => bytes,
}

/** LogBroker/PublishLogs with requests as raw bytes: encodePublishedLogs() writes them, and passOnLogs() reads them. */
export const PUBLISH_LOGS_UNREAD: RpcMethod<Uint8Array, PublishLogsResponse> = {
  ...LOG_BROKER_RPC.publishLogs,
  encodeRequest: bytes => bytes,
  decodeRequest: bytes => bytes,
}

/** Encodes lines of one task as a PublishLogsMessage. */
export function encodePublishedLogs(
  subscriptionId: string,
  context: LogContext,
  lines: readonly Pick<LogMessage, 'stream' | 'timestamp' | 'data'>[],
): Uint8Array {
  const writer = new WireWriter()
  const contextBytes = encode('LogContext', context)
  writer.begin()
  // The writer works back to front.
  for (let at = lines.length - 1; at >= 0; at--) {
    const { stream, timestamp, data } = lines[at] as (typeof lines)[number]
    const sizeBefore = writer.size
    writer.bytes(LINE.data, data)
    writer.uint32(LINE.stream, STREAMS[stream])
    writer.text(LINE.timestamp, timestamp)
    writer.bytes(LINE.context, contextBytes)
    writer.enclose(PUBLISHED.messages, sizeBefore)
  }
  writer.text(PUBLISHED.subscriptionId, subscriptionId)
  return writer.finish()
}

/** A PublishLogsMessage whose lines are encoded for the subscriber. */
export interface PassedLogs extends Omit<PublishLogsMessage, 'messages'> {
  /** The nodes that the lines name as their origin. */
  readonly nodeIds: ReadonlySet<string>
  /** A SubscribeLogsMessage; empty without lines. */
  readonly batch: Uint8Array
}

/** Turns a PublishLogsMessage into a SubscribeLogsMessage. @throws ShoalError `malformed-message` (invalid-argument) */
export function passOnLogs(published: Uint8Array): PassedLogs {
  return withReader(published, reader => {
    const bytes = reader.buf as Buffer
    const rest: Uint8Array[] = []
    const batch = Buffer.allocUnsafeSlow(bytes.length)
    const contexts = new ContextCache(context => decode('LogContext', context).nodeId)
    const nodeIds = new Set<string>()
    const line = new EncodedLine(bytes)
    let size = 0
    while (reader.pos < reader.len) {
      const start = reader.pos
      const tag = reader.uint32()
      const lengthAt = reader.pos
      if (tag !== PUBLISHED.messages) {
        reader.skipType(tag & 7)
        rest.push(bytes.subarray(start, reader.pos))
        continue
      }
      line.read(reader)
      nodeIds.add(contexts.of(line))
      batch[size] = SUBSCRIBED.messages
      size += 1 + bytes.copy(batch, size + 1, lengthAt, line.end)
    }
    const { subscriptionId, done, error } = decode('PublishLogsMessage', Buffer.concat(rest))
    return { subscriptionId, done, error, nodeIds, batch: batch.subarray(0, size) }
  })
}

/**
 * Calls `onLine` for each line of a SubscribeLogsMessage, always with the same object.
 * @returns the message's warning, or ''
 * @throws ShoalError `malformed-message` (invalid-argument)
 */
export function readLogBatch(batch: Uint8Array, onLine: (line: EncodedLine) => void): string {
  return withReader(batch, reader => {
    const line = new EncodedLine(reader.buf as Buffer)
    let warning = ''
    while (reader.pos < reader.len) {
      const tag = reader.uint32()
      if (tag === SUBSCRIBED.messages) {
        line.read(reader)
        onLine(line)
      } else if (tag === SUBSCRIBED.warning) warning = reader.string()
      else reader.skipType(tag & 7)
    }
    return warning
  })
}

/** A LogMessage as offsets into the bytes that it came in. */
export class EncodedLine {
  readonly bytes: Buffer
  start = 0
  end = 0
  /** Offsets of the encoded LogContext; an empty range if there is none. */
  contextStart = 0
  contextEnd = 0
  dataStart = 0
  dataEnd = 0
  /** The line is from stderr. */
  isError = false
  /** Attributes are rare, so their offsets are not recorded: read them with decode(). */
  hasAttributes = false
  #timestampStart = 0
  #timestampEnd = 0

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  get timestamp(): string {
    return this.bytes.toString('latin1', this.#timestampStart, this.#timestampEnd)
  }

  decode(): LogMessage {
    return decode('LogMessage', this.bytes.subarray(this.start, this.end))
  }

  /** Reads the length and the fields. As in decode(), the last occurrence of a duplicate field wins. */
  read(reader: protobuf.Reader): void {
    const end = readEnd(reader)
    this.start = reader.pos
    this.end = end
    this.#clear()
    while (reader.pos < end) {
      const tag = reader.uint32()
      if (tag === LINE.stream) {
        this.isError = reader.uint32() === STREAMS.stderr
        continue
      }
      if ((tag & 7) !== BYTES) {
        reader.skipType(tag & 7)
        continue
      }
      const fieldEnd = readEnd(reader)
      if (tag === LINE.context) {
        this.contextStart = reader.pos
        this.contextEnd = fieldEnd
      } else if (tag === LINE.data) {
        this.dataStart = reader.pos
        this.dataEnd = fieldEnd
      } else if (tag === LINE.timestamp) {
        this.#timestampStart = reader.pos
        this.#timestampEnd = fieldEnd
      } else if (tag === LINE.attributes) this.hasAttributes = true
      reader.pos = fieldEnd
    }
    if (reader.pos !== end) throw new RangeError('a field goes on past the end')
  }

  #clear(): void {
    this.contextStart = 0
    this.contextEnd = 0
    this.dataStart = 0
    this.dataEnd = 0
    this.#timestampStart = 0
    this.#timestampEnd = 0
    this.isError = false
    this.hasAttributes = false
  }
}

/** Converts a line's context and caches the last result, since consecutive lines usually share a context. */
export class ContextCache<T> {
  readonly #convert: (context: Uint8Array) => T
  #last: { readonly bytes: Buffer; readonly value: T } | undefined

  constructor(convert: (context: Uint8Array) => T) {
    this.#convert = convert
  }

  of({ bytes, contextStart, contextEnd }: EncodedLine): T {
    const last = this.#last
    if (
      last !== undefined &&
      last.bytes.length === contextEnd - contextStart &&
      last.bytes.compare(bytes, contextStart, contextEnd) === 0
    )
      return last.value
    // A copy, so that it does not keep the whole batch.
    const context = Buffer.from(bytes.subarray(contextStart, contextEnd))
    const value = this.#convert(context)
    this.#last = { bytes: context, value }
    return value
  }
}

function withReader<T>(bytes: Uint8Array, read: (reader: protobuf.Reader) => T): T {
  try {
    return read(protobuf.Reader.create(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)))
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'malformed-message', `these ${bytes.length} bytes are no log messages`, {
      cause,
    })
  }
}
