import { wholeCharactersEnd } from '../../../../src/base/text/whole-characters.ts'
import { RECORD_HEAD } from '../record-head.ts'
import { readJsonPieces, type OnPiece } from './json-pieces.ts'
import type { BlockBuilder } from './line-block.ts'
import { momentOf, type LineTime, type Moment } from './line-time.ts'

const NEWLINE = 0x0a
const RETURN = 0x0d
/** A line that is written in pieces is joined until it has this length, and then goes on as another line. */
const LINE_BYTES_JOINED = 64 * 1024

export interface LineSplitterOptions {
  readonly isJson: boolean
  /** A terminal ends lines with a carriage return as well. */
  readonly tty: boolean
  /** Output up to this time is left out. */
  readonly after: LineTime
}

/**
 * Reassembles whole lines from a container's log, which has json-file entries or binary records. A line gets the time
 * of its last piece.
 */
export class LineSplitter {
  readonly #builder: BlockBuilder
  readonly #options: LineSplitterOptions
  readonly #after: Moment
  /** The unfinished lines of standard output and standard error. */
  readonly #partialLines = [new PartialLine(), new PartialLine()] as const
  #latest: Moment = { second: 0, ns: 0 }

  constructor(builder: BlockBuilder, options: LineSplitterOptions) {
    this.#builder = builder
    this.#options = options
    this.#after = momentOf(options.after)
  }

  /** @param chunk complete records or JSON lines; it is overwritten */
  push(chunk: Buffer): void {
    if (this.#options.isJson) return readJsonPieces(chunk, this.#piece)
    for (let at = 0; at < chunk.length;) {
      const end = at + RECORD_HEAD + chunk.readUInt32BE(at + 12)
      const atNs = chunk.readBigUInt64LE(at)
      const moment = { second: Number(atNs / 1_000_000_000n), ns: Number(atNs % 1_000_000_000n) }
      this.#piece(chunk, at + RECORD_HEAD, end, chunk[at + 8] === 2, moment)
      at = end
    }
  }

  /** Flushes lines that lack a final newline. */
  finish(): void {
    for (const [stream, partial] of this.#partialLines.entries())
      if (partial.length > 0) this.#flushPartial(partial, stream === 1)
  }

  readonly #piece: OnPiece = (bytes, start, end, isStderr, at) => {
    const after = this.#after
    if (at.second < after.second || (at.second === after.second && at.ns <= after.ns)) return
    this.#latest = at
    const partial = this.#partialLines[isStderr ? 1 : 0]
    for (let from = start; from < end;) {
      const to = this.#lineEnd(bytes, from, end)
      if (to < end && partial.length === 0) this.#add(bytes, from, to, isStderr)
      else {
        partial.append(bytes, from, to)
        if (to < end) this.#flushPartial(partial, isStderr)
        else if (partial.length >= LINE_BYTES_JOINED)
          this.#flushPartial(partial, isStderr, wholeCharactersEnd(partial.bytes, partial.length))
      }
      from = to + 1
    }
  }

  /** The position of the next newline, or `end`. A json-file entry can have one only at its end. */
  #lineEnd(bytes: Buffer, from: number, end: number): number {
    if (this.#options.isJson && bytes[end - 1] === NEWLINE) return end - 1
    let to = from
    while (to < end && bytes[to] !== NEWLINE) to++
    return to
  }

  #flushPartial(partial: PartialLine, isStderr: boolean, end = partial.length): void {
    this.#add(partial.bytes, 0, end, isStderr)
    partial.length = partial.bytes.copy(partial.bytes, 0, end, partial.length)
  }

  #add(bytes: Buffer, from: number, to: number, isStderr: boolean): void {
    const hasReturn = this.#options.tty && to > from && bytes[to - 1] === RETURN
    this.#builder.add(bytes, from, hasReturn ? to - 1 : to, isStderr, this.#latest)
  }
}

class PartialLine {
  bytes: Buffer = Buffer.alloc(0)
  length = 0

  append(bytes: Buffer, from: number, to: number): void {
    const length = this.length + to - from
    if (length > this.bytes.length) this.bytes = Buffer.concat([this.bytes], 2 * length)
    this.length += bytes.copy(this.bytes, this.length, from, to)
  }
}
