import { decode } from '../../api/codec/codec.ts'
import { ContextCache, readLogBatch, type EncodedLine } from '../../api/codec/log-batch.ts'
import { FRAME_HEADER_BYTES, STREAM, streamFrame, writeFrameHeader } from '../../api/engine/stream-frame.ts'
import type { LogContext, LogMessage } from '../../api/generated/logs.ts'

export interface LogLineOptions {
  readonly stdout: boolean
  readonly stderr: boolean
  readonly timestamps: boolean
  readonly details: boolean
  /** The details have only the ids of service, task and node. */
  readonly omitsAttributes?: boolean
  /** Raw output instead of frames, for a task with a terminal. */
  readonly tty: boolean
}

const CONTEXT = 'com.docker.swarm'
/** Room for the context, which is longer in text, before the buffer has to grow. */
const GROWTH = 2

/** Formats the encoded lines of a service log (readLogBatch) for the stream, with few objects for each line. */
export class LogLineWriter {
  readonly #options: LogLineOptions
  readonly #onContext: ((context: LogContext) => void) | undefined
  readonly #details = new ContextCache(bytes => {
    const context = decode('LogContext', bytes)
    this.#onContext?.(context)
    return Buffer.from(`${details({ attributes: [], context })} `)
  })
  #buffer: Buffer = Buffer.alloc(0)
  #size = 0

  /** @param onContext called with the source of lines that have details, at least once for each */
  constructor(options: LogLineOptions, onContext?: (context: LogContext) => void) {
    this.#onContext = onContext
    this.#options = options
  }

  /**
   * @param isWanted leaves lines out
   * @throws ShoalError `malformed-message` (invalid-argument)
   */
  write(
    batch: Uint8Array,
    isWanted?: (line: EncodedLine) => boolean,
  ): { readonly lines: Uint8Array; readonly warning: string } {
    this.#buffer = Buffer.allocUnsafeSlow(GROWTH * batch.length)
    this.#size = 0
    const warning = readLogBatch(batch, line => {
      if (isWanted?.(line) !== false) this.#add(line)
    })
    return { lines: this.#buffer.subarray(0, this.#size), warning }
  }

  #add(line: EncodedLine): void {
    const { stdout, stderr, timestamps, details: withDetails, tty } = this.#options
    const { bytes, dataStart, dataEnd, isError } = line
    if (isError ? !stderr : !stdout) return
    const context = withDetails ? this.#details.of(line) : NOTHING
    if (line.hasAttributes && this.#options.omitsAttributes !== true)
      return this.#append(logLine(line.decode(), this.#options))
    const time = timestamps ? `${nanoTime(line.timestamp)} ` : ''
    const length = time.length + context.length + dataEnd - dataStart
    this.#reserve(FRAME_HEADER_BYTES + length)
    if (!tty) this.#size = writeFrameHeader(this.#buffer, this.#size, isError ? STREAM.stderr : STREAM.stdout, length)
    if (time !== '') this.#size += this.#buffer.write(time, this.#size, 'latin1')
    this.#size += context.copy(this.#buffer, this.#size)
    this.#size += bytes.copy(this.#buffer, this.#size, dataStart, dataEnd)
  }

  #append(line: Uint8Array): void {
    this.#reserve(line.length)
    this.#buffer.set(line, this.#size)
    this.#size += line.length
  }

  #reserve(bytes: number): void {
    if (this.#size + bytes <= this.#buffer.length) return
    const grown = Buffer.allocUnsafeSlow(GROWTH * (this.#size + bytes))
    this.#buffer.copy(grown, 0, 0, this.#size)
    this.#buffer = grown
  }
}

const NOTHING = Buffer.alloc(0)

/** Formats a message of a service log for the stream; empty if its stream was not requested. */
export function logLine(message: LogMessage, options: LogLineOptions): Uint8Array {
  const isError = message.stream === 'stderr'
  if (isError ? !options.stderr : !options.stdout) return new Uint8Array()
  const time = options.timestamps ? `${nanoTime(message.timestamp)} ` : ''
  const prefix = options.details ? `${time}${details(message)} ` : time
  const line = Buffer.concat([Buffer.from(prefix), message.data])
  return options.tty ? line : streamFrame(isError ? STREAM.stderr : STREAM.stdout, line)
}

/** A warning at the end of a log, which clients report as a stream error. */
export function logWarning(warning: string, tty: boolean): Uint8Array {
  const line = Buffer.from(`Error grabbing logs: rpc error: code = Unknown desc = ${warning}\n`)
  return tty ? line : streamFrame(STREAM.systemError, line)
}

/** "k=v,k=v" sorted by key, URL-escaped. */
function details({ attributes, context }: Pick<LogMessage, 'attributes' | 'context'>): string {
  const all = new Map(attributes.map(({ key, value }) => [key, value]))
  all
    .set(`${CONTEXT}.node.id`, context?.nodeId ?? '')
    .set(`${CONTEXT}.service.id`, context?.serviceId ?? '')
    .set(`${CONTEXT}.task.id`, context?.taskId ?? '')
  return [...all]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => `${escape(key)}=${escape(value)}`)
    .join(',')
}

function escape(text: string): string {
  // Fast path for ids, which are on every line.
  return /^[\w.-]*$/.test(text) ? text : new URLSearchParams([['', text]]).toString().slice(1)
}

/** Always nine digits, which aligns columns. */
function nanoTime(timestamp: string): string {
  const match = /^(.*?\d{2}:\d{2}:\d{2})(?:\.(\d{1,9}))?(Z|[+-]\d{2}:\d{2})$/.exec(timestamp)
  return match === null ? timestamp : `${match[1]}.${(match[2] ?? '').padEnd(9, '0')}${match[3]}`
}
