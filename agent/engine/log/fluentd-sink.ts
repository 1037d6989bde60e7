import { decodeMultiStream, encode, ExtData } from '@msgpack/msgpack'
import type { Clock } from '../../../src/base/clock.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { systemRoots } from '../../../src/system/system-roots.ts'
import { sendFailed } from './datagram-sink.ts'
import type { FluentdPlan } from './fluentd-options.ts'
import { LogConnection, type LogServerAddress } from './log-connection.ts'
import type { LogMessage, LogSink } from './log-sink.ts'

const ACK_ID_BYTES = 16

/** Extension type of EventTime in the forward protocol: seconds and nanoseconds. */
const EVENT_TIME = 0

/** Connects to the server. `roots` are the certificate authorities for TLS. @throws `log-send-failed` */
export async function openFluentd(plan: FluentdPlan, clock: Clock, roots = systemRoots): Promise<LogSink> {
  const sink = new FluentdSink(plan, clock, roots)
  await sink.connect()
  return sink
}

interface Server {
  readonly connection: LogConnection
  readonly answers: AsyncIterator<unknown>
  readonly openedMs: number
}

class FluentdSink implements LogSink {
  readonly #plan: FluentdPlan
  readonly #clock: Clock
  readonly #roots: () => Promise<string>
  #server: Server | undefined
  #count = 0n

  constructor(plan: FluentdPlan, clock: Clock, roots: () => Promise<string>) {
    this.#plan = plan
    this.#clock = clock
    this.#roots = roots
  }

  async connect(): Promise<Server> {
    const connection = await LogConnection.open(await this.#address())
    if (!this.#plan.hasAcks) connection.ignoreAnswers()
    this.#server = {
      connection,
      answers: decodeMultiStream(connection.answers)[Symbol.asyncIterator](),
      openedMs: this.#clock.monotonicMs(),
    }
    return this.#server
  }

  async send(message: LogMessage): Promise<void> {
    const { hasAcks, writeTimeoutMs, readTimeoutMs } = this.#plan
    const server = await this.#current()
    const chunk = hasAcks ? this.#nextAckId(message.atNs) : undefined
    const event = formatFluentdEvent(this.#plan, message, chunk)
    await this.#withTimeout(writeTimeoutMs, server.connection.write(event), 'write: i/o timeout')
    if (chunk !== undefined)
      await this.#withTimeout(readTimeoutMs, awaitAck(server.answers, chunk), 'read: i/o timeout')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server?.connection[Symbol.asyncDispose]()
  }

  /** Replaces the connection at the configured age, to spread load over servers behind one name. */
  async #current(): Promise<Server> {
    const { reconnectMs } = this.#plan
    const server = this.#server
    if (server === undefined) return this.connect()
    if (reconnectMs === 0 || this.#clock.monotonicMs() - server.openedMs < reconnectMs) return server
    await server.connection[Symbol.asyncDispose]()
    return this.connect()
  }

  async #address(): Promise<LogServerAddress> {
    const { address } = this.#plan
    return address.kind === 'tls' ? { ...address, options: { ca: await this.#roots() } } : address
  }

  /** An acknowledgement id in the protocol's format: unique 128 bits in base64. */
  #nextAckId(atNs: bigint): string {
    const id = Buffer.alloc(ACK_ID_BYTES)
    id.writeBigUInt64BE(atNs, 0)
    id.writeBigUInt64BE(this.#count++, 8)
    return id.toString('base64')
  }

  /** Closes the connection when `work` exceeds the limit; 0 for no limit. */
  async #withTimeout(limitMs: number, work: Promise<void>, failure: string): Promise<void> {
    if (limitMs === 0) return work
    const timer = this.#clock.after(limitMs, () => this.#server?.connection.abort(failure))
    try {
      await work
    } finally {
      timer.cancel()
    }
  }
}

async function awaitAck(answers: AsyncIterator<unknown>, chunk: string): Promise<void> {
  const answer = await answers.next().catch((error: unknown) => {
    throw sendFailed(`no confirmation: ${messageOf(error)}`)
  })
  if (answer.done === true) throw sendFailed('the log server closed the connection without a confirmation')
  const { ack } = answer.value as { readonly ack?: unknown }
  if (ack !== chunk) throw sendFailed('the log server confirmed something else than what it was sent')
}

/**
 * An event of Fluentd's forward protocol in "message mode": [tag, time, record, option], with dockerd's fields. `chunk`
 * requests an acknowledgement with this id.
 */
export function formatFluentdEvent(plan: FluentdPlan, message: LogMessage, chunk?: string): Uint8Array {
  const { stream, atNs, line, part } = message
  const record = {
    source: stream === 2 ? 'stderr' : 'stdout',
    log: line.toString(),
    ...plan.fields,
    ...(part === undefined
      ? {}
      : {
          partial_message: 'true',
          partial_id: part.id,
          partial_ordinal: String(part.ordinal),
          partial_last: String(part.isLast),
        }),
  }
  const time = plan.hasNanoseconds ? new ExtData(EVENT_TIME, eventTime(atNs)) : Number(atNs / 1_000_000_000n)
  return encode([plan.tag, time, record, chunk === undefined ? {} : { chunk }])
}

function eventTime(atNs: bigint): Uint8Array {
  const bytes = Buffer.alloc(8)
  bytes.writeUInt32BE(Number(atNs / 1_000_000_000n), 0)
  bytes.writeUInt32BE(Number(atNs % 1_000_000_000n), 4)
  return bytes
}
