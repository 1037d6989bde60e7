import { wholeCharactersEnd } from '../../../src/base/text/whole-characters.ts'
import type { LogPosition } from './log-cursor.ts'
import { RECORD_HEAD } from './record-head.ts'
import type { LinePart, LogMessage } from './log-sink.ts'

/** Maximum length of a message, as in Docker. Longer lines are split. */
const LINE_MAX = 16 * 1024

interface OpenLine {
  readonly atNs: bigint
  readonly bytes: Buffer
  readonly from: LogPosition
  readonly order: number
}

/** Splits the monitor's records into lines, for remote drivers. */
export class MessageSplitter {
  readonly #open = new Map<number, OpenLine>()
  /** The latest piece of each stream's unfinished long line. */
  readonly #parts = new Map<number, LinePart>()
  #order = 0

  /** Position to resume from without losing lines: the oldest record with unsent bytes, or `end`. */
  resumeAt(end: LogPosition | undefined): LogPosition | undefined {
    return [...this.#open.values()].toSorted((a, b) => a.order - b.order)[0]?.from ?? end
  }

  /** @param start position of the chunk's first record */
  *push(chunk: Buffer, start: LogPosition): Iterable<LogMessage> {
    for (let at = 0; at < chunk.length;) {
      const end = at + RECORD_HEAD + chunk.readUInt32BE(at + 12)
      this.#order++
      yield* this.#record(chunk[at + 8] ?? 1, {
        atNs: chunk.readBigUInt64LE(at),
        bytes: chunk.subarray(at + RECORD_HEAD, end),
        from: { ...start, offset: start.offset + at },
        order: this.#order,
      })
      at = end
    }
  }

  /** Returns incomplete lines, at the end of the container. */
  *rest(): Iterable<LogMessage> {
    for (const [stream, { atNs, bytes }] of this.#open) yield { stream, atNs, line: bytes, ...this.#lastPart(stream) }
    this.#open.clear()
  }

  *#record(stream: number, record: OpenLine): Iterable<LogMessage> {
    const before = this.#open.get(stream)
    this.#open.delete(stream)
    let text = before === undefined ? record.bytes : Buffer.concat([before.bytes, record.bytes])
    let atNs = before?.atNs ?? record.atNs
    while (text.length > 0) {
      const feed = text.indexOf(10)
      if (feed >= 0 && feed <= LINE_MAX) {
        yield { stream, atNs, line: text.subarray(0, feed), ...this.#lastPart(stream) }
        text = text.subarray(feed + 1)
      } else if (text.length > LINE_MAX) {
        const { id, ordinal } = this.#parts.get(stream) ?? { id: lineId(record, stream), ordinal: 0 }
        const part = { id, ordinal: ordinal + 1, isLast: false }
        this.#parts.set(stream, part)
        const end = wholeCharactersEnd(text, LINE_MAX)
        yield { stream, atNs, line: text.subarray(0, end), part }
        text = text.subarray(end)
      } else {
        const isOld = before !== undefined && text.length > record.bytes.length
        this.#open.set(stream, { ...(isOld ? before : record), atNs, bytes: Buffer.from(text) })
        return
      }
      atNs = record.atNs
    }
  }
  /** Marks the last piece of a stream's long line, if there is one. */
  #lastPart(stream: number): { readonly part?: LinePart } {
    const before = this.#parts.get(stream)
    this.#parts.delete(stream)
    return before === undefined ? {} : { part: { ...before, ordinal: before.ordinal + 1, isLast: true } }
  }
}

function lineId({ atNs, order, from }: OpenLine, stream: number): string {
  return [atNs, order, from.inode, from.offset, stream].map(each => each.toString(16)).join('-')
}
