import { wholeCharactersEnd } from '../../../src/base/text/whole-characters.ts'
import { Readable } from 'node:stream'
import { ShoalError } from '../../../src/base/errors.ts'
import type { LogOptions } from '../../../src/api/engine/engine-calls.ts'
import { parseTimestampMs } from '../../../src/base/timestamp.ts'
import { findBeginning } from './find-beginning.ts'
import { FrameBuffer } from './frame-buffer.ts'
import { TimeFormat } from './format-time.ts'
import { LogCursor, READ_BYTES } from './log-cursor.ts'
import type { LogFiles } from './log-files.ts'
import { RECORD_HEAD } from './record-head.ts'

const FRAME_HEAD = 8

export interface LogSource extends LogFiles {
  readonly tty: boolean
  /** Resolves with true at the next write, with false at the end of the container. */
  readonly changed: ((signal: AbortSignal) => Promise<boolean>) | undefined
  /** Calls `listener` at each write, even while the stream's reader is slow. */
  readonly onWrite?: (listener: () => void) => void
  /** Attributes that `details` shows before each line. */
  readonly attributes: string
}

/** Streams a container's log as the API does: framed unless `tty`. Destroying the stream stops following. */
export function openLog(source: LogSource, options: LogOptions): Readable {
  const abort = new AbortController()
  const stream = Readable.from(read(source, options, abort.signal), { objectMode: false, highWaterMark: READ_BYTES })
  const destroy = stream._destroy.bind(stream)
  // The default waits for the source to return, which may be waiting for a write that never comes.
  stream._destroy = (error, callback) => {
    abort.abort(new Error('closed'))
    destroy(error, callback)
  }
  return stream
}

async function* read(source: LogSource, options: LogOptions, signal: AbortSignal): AsyncIterable<Buffer> {
  const tail = options.tail !== undefined && options.tail >= 0 ? options.tail : undefined
  const window = { sinceNs: parseTime(options.since), untilNs: parseTime(options.until) }
  const byLine =
    options.timestamps === true ||
    tail !== undefined ||
    window.sinceNs !== undefined ||
    window.untilNs !== undefined ||
    options.details === true
  const isFollowing = options.follow === true && source.changed !== undefined
  const cursor = new LogCursor(source, { isJoined: !byLine, isBounded: !isFollowing })
  source.onWrite?.(() => {
    cursor.keepUp()
  })
  try {
    const surplus = await findBeginning(cursor, { tail, ...window, isFollowing }, signal)
    const lines: LineWriter = byLine
      ? new LineSplitter(options, source, { ...window, surplus })
      : new LineFramer(options, source.tty)
    for (let isOpen = isFollowing; !signal.aborted; isOpen = (await source.changed?.(signal)) === true) {
      yield* writtenLines(cursor, lines, signal)
      yield* lines.pause()
      if (!isOpen || lines.isPastUntil) break
    }
    yield* lines.end()
  } finally {
    cursor.close()
  }
}

/** Yields the lines up to the present end of the log, or to the first record that is too new. */
async function* writtenLines(cursor: LogCursor, lines: LineWriter, signal: AbortSignal): AsyncIterable<Buffer> {
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    if (signal.aborted || lines.isPastUntil) return
    yield* lines.push(chunk)
  }
}

/** Converts records to the API's stream. */
interface LineWriter {
  /** Whether a record after `until` was found, so that nothing follows. */
  readonly isPastUntil: boolean
  push(chunk: Buffer): Iterable<Buffer>
  /** Flushes at the end of the present log. */
  pause(): Iterable<Buffer>
  /** Flushes an incomplete last line. */
  end(): Iterable<Buffer>
}

/** Fast path for complete logs without timestamps or details: one frame for each line, copied once. */
class LineFramer implements LineWriter {
  readonly isPastUntil = false
  readonly #options: LogOptions
  readonly #tty: boolean
  /** Incomplete lines by stream; their ends are in later records. */
  readonly #open = new Map<number, Buffer>()

  constructor(options: LogOptions, tty: boolean) {
    this.#options = options
    this.#tty = tty
  }

  *push(chunk: Buffer): Iterable<Buffer> {
    for (let at = 0; at < chunk.length;) {
      const end = at + RECORD_HEAD + chunk.readUInt32BE(at + 12)
      const stream = chunk[at + 8] ?? 1
      const bytes = chunk.subarray(at + RECORD_HEAD, end)
      if (wants(stream, this.#options)) {
        if (this.#tty) yield bytes
        else yield* this.#frame(stream, bytes)
      }
      at = end
    }
  }

  /** Shows incomplete lines too. */
  *pause(): Iterable<Buffer> {
    for (const [stream, bytes] of this.#open) yield frameLines(stream, bytes, [bytes.length])
    this.#open.clear()
  }

  end(): Iterable<Buffer> {
    return []
  }

  *#frame(stream: number, bytes: Buffer): Iterable<Buffer> {
    const before = this.#open.get(stream)
    const text = before === undefined ? bytes : Buffer.concat([before, bytes])
    const ends: number[] = []
    for (let at = text.indexOf(10); at >= 0; at = text.indexOf(10, at + 1)) ends.push(at + 1)
    const whole = ends.at(-1) ?? 0
    // Emits a line longer than a read in pieces, to limit memory.
    if (whole === 0 && text.length > READ_BYTES) ends.push(wholeCharactersEnd(text))
    const taken = ends.at(-1) ?? 0
    if (taken < text.length) this.#open.set(stream, text.subarray(taken))
    else this.#open.delete(stream)
    if (taken > 0) yield frameLines(stream, text, ends)
  }
}

/** The pieces of `text` that end at `ends`, each with a frame header. */
function frameLines(stream: number, text: Buffer, ends: readonly number[]): Buffer {
  const out = Buffer.allocUnsafe((ends.at(-1) ?? 0) + FRAME_HEAD * ends.length)
  let from = 0
  let to = 0
  for (const end of ends) {
    out.writeUInt32BE(stream * 0x1000000, to)
    out.writeUInt32BE(end - from, to + 4)
    text.copy(out, to + FRAME_HEAD, from, end)
    to += FRAME_HEAD + end - from
    from = end
  }
  return out
}

function wants(stream: number, options: LogOptions): boolean {
  return stream === 2 ? options.stderr : options.stdout
}

interface Window {
  readonly sinceNs: bigint | undefined
  readonly untilNs: bigint | undefined
  /** Number of lines to skip, over both streams. */
  readonly surplus: number
}

/** Joins lines across records. A line has the time of its first byte. */
class LineSplitter implements LineWriter {
  isPastUntil = false
  readonly #options: LogOptions
  readonly #source: LogSource
  readonly #window: Window
  readonly #time = new TimeFormat()
  readonly #out = new FrameBuffer()
  readonly #details: Buffer | undefined
  #surplus: number
  readonly #open = new Map<number, { readonly atNs: bigint; bytes: Buffer }>()

  constructor(options: LogOptions, source: LogSource, window: Window) {
    this.#options = options
    this.#source = source
    this.#window = window
    this.#surplus = window.surplus
    if (options.details === true) this.#details = Buffer.from(`${source.attributes} `)
  }

  push(chunk: Buffer): readonly Buffer[] {
    for (let at = 0; at < chunk.length && !this.isPastUntil;) {
      const end = at + RECORD_HEAD + chunk.readUInt32BE(at + 12)
      const atNs = chunk.readBigUInt64LE(at)
      if (this.#window.untilNs !== undefined && atNs > this.#window.untilNs) this.isPastUntil = true
      else this.#record(chunk[at + 8] ?? 1, atNs, chunk.subarray(at + RECORD_HEAD, end))
      at = end
    }
    return this.#out.take()
  }

  pause(): readonly Buffer[] {
    return []
  }

  end(): readonly Buffer[] {
    for (const [stream, { atNs, bytes }] of this.#open) this.#emit(stream, atNs, bytes)
    this.#open.clear()
    return this.#out.take()
  }

  #record(stream: number, atNs: bigint, bytes: Buffer): void {
    let rest = bytes
    for (let end = rest.indexOf(10); end >= 0; end = rest.indexOf(10)) {
      const open = this.#open.get(stream)
      const line = rest.subarray(0, end + 1)
      this.#open.delete(stream)
      this.#emit(stream, open?.atNs ?? atNs, open === undefined ? line : Buffer.concat([open.bytes, line]))
      rest = rest.subarray(end + 1)
    }
    if (rest.length === 0) return
    const open = this.#open.get(stream) ?? { atNs, bytes: Buffer.alloc(0) }
    open.bytes = Buffer.concat([open.bytes, rest])
    this.#open.set(stream, open)
    // Emits a line longer than a read in pieces, to limit memory.
    if (open.bytes.length <= READ_BYTES) return
    const end = wholeCharactersEnd(open.bytes)
    if (end === open.bytes.length) this.#open.delete(stream)
    else this.#open.set(stream, { atNs, bytes: open.bytes.subarray(end) })
    if (this.#surplus === 0) this.#emit(stream, open.atNs, open.bytes.subarray(0, end))
  }

  #emit(stream: number, atNs: bigint, line: Buffer): void {
    if (this.#surplus > 0) {
      this.#surplus--
      return
    }
    if (!wants(stream, this.#options) || (this.#window.sinceNs !== undefined && atNs < this.#window.sinceNs)) return
    const time = this.#options.timestamps === true ? `${this.#time.format(atNs)} ` : ''
    this.#out.add(this.#source.tty ? undefined : stream, time, this.#details, line)
  }
}

/** Parses "1700000000.123456789" or RFC 3339. @throws `invalid-time` (invalid-argument) */
export function parseTime(text: string | undefined): bigint | undefined {
  if (text === undefined || text === '' || text === '0') return undefined
  const seconds = /^(\d+)(?:\.(\d{1,9}))?$/.exec(text)
  if (seconds !== null) return BigInt(seconds[1] ?? '0') * 1_000_000_000n + BigInt((seconds[2] ?? '').padEnd(9, '0'))
  const rfc = /^(.*?T\d{2}:\d{2}:\d{2})(?:\.(\d{1,9})\d*)?(Z|[+-]\d{2}:?\d{2})?$/.exec(text)
  const wholeMs =
    parseTimestampMs(rfc === null ? text : `${rfc[1]}${rfc[3]?.replace(/(\d\d):?(\d\d)/, '$1:$2') ?? 'Z'}`) ?? NaN
  if (Number.isNaN(wholeMs))
    throw new ShoalError(
      'invalid-argument',
      'invalid-time',
      `invalid time ${JSON.stringify(text)}: give seconds since the epoch or RFC 3339`,
    )
  return BigInt(wholeMs) * 1_000_000n + BigInt((rfc?.[2] ?? '').padEnd(9, '0'))
}
