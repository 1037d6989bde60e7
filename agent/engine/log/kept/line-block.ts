import { isUtf8 } from 'node:buffer'
import { lineTime, momentOf, SECOND_NS, type LineTime, type Moment } from './line-time.ts'

const NEWLINE = 0x0a
const LINES_WANTED = 8192
const TEXT_BYTES_WANTED = 1 << 20
/** The largest gap between the lines of a block, so that a mark (see BlockHead.marks) stays below 2^53. */
const GAP_NS_MAX = 30 * 86_400 * SECOND_NS
const MARK_BYTES_MAX = 8
const NOTHING: Buffer = Buffer.alloc(0)

/** Describes consecutive lines of one task, whose times never decrease. */
export interface BlockHead {
  readonly first: LineTime
  readonly last: LineTime
  readonly lines: number
  readonly textBytes: number
  /** A varint for each line: twice the nanoseconds since the line before, plus 1 for standard error. */
  readonly marks: Buffer
}

/** Times are kept apart from the text, so that a search reads the text alone and no pattern can match a time. */
export interface LineBlock extends BlockHead {
  /** Valid UTF-8; each line ends with a line feed. */
  readonly text: Buffer
}

export class BlockBuilder {
  #blocks: LineBlock[] = []
  #text = NOTHING
  #marks = NOTHING
  #textBytes = 0
  #markBytes = 0
  #lines = 0
  #first: LineTime = ''
  #second = 0
  #ns = 0

  /** Adds the line `bytes[from, to)`, which has no line feed. `isError` means that it went to stderr. */
  add(bytes: Buffer, from: number, to: number, isError: boolean, at: Moment): void {
    let gapNs = (at.second - this.#second) * SECOND_NS + at.ns - this.#ns
    // Lines with the same time stay in one block, so that their order does not depend on the order of blocks.
    const isFull = gapNs > 0 && (this.#lines >= LINES_WANTED || this.#textBytes >= TEXT_BYTES_WANTED)
    if (isFull || gapNs < 0 || gapNs > GAP_NS_MAX || this.#textBytes >= 2 * TEXT_BYTES_WANTED) this.cut()
    if (this.#lines++ === 0) {
      this.#first = lineTime(at)
      gapNs = 0
    }
    this.#second = at.second
    this.#ns = at.ns
    this.#text = withRoom(this.#text, this.#textBytes, to - from + 1)
    this.#textBytes += bytes.copy(this.#text, this.#textBytes, from, to)
    this.#text[this.#textBytes++] = NEWLINE
    this.#marks = withRoom(this.#marks, this.#markBytes, MARK_BYTES_MAX)
    let mark = 2 * gapNs + (isError ? 1 : 0)
    for (; mark >= 0x80; mark = Math.floor(mark / 0x80)) this.#marks[this.#markBytes++] = 0x80 + (mark % 0x80)
    this.#marks[this.#markBytes++] = mark
  }

  /** Ends the current block. */
  cut(): void {
    if (this.#lines === 0) return
    const bytes = this.#text.subarray(0, this.#textBytes)
    const text = isUtf8(bytes) ? bytes : Buffer.from(bytes.toString())
    this.#blocks.push({
      first: this.#first,
      last: lineTime({ second: this.#second, ns: this.#ns }),
      lines: this.#lines,
      textBytes: text.length,
      marks: Buffer.from(this.#marks.subarray(0, this.#markBytes)),
      text,
    })
    this.#text = NOTHING
    this.#lines = this.#textBytes = this.#markBytes = 0
  }

  /** Removes and returns the finished blocks. */
  take(): readonly LineBlock[] {
    return this.#blocks.splice(0)
  }
}

function withRoom(buffer: Buffer, used: number, more: number): Buffer {
  if (used + more <= buffer.length) return buffer
  const grown = Buffer.allocUnsafe(2 * (used + more) + 1024)
  buffer.copy(grown, 0, 0, used)
  return grown
}

/** Reads the times and streams of a block's lines, forwards. */
export class MarkReader {
  readonly #marks: Buffer
  #offset = 0
  #line = -1
  #second: number
  #ns: number
  #isStderr = false
  /** The last formatted time within `#second`, if any. Its date part is reused. */
  #time: LineTime | undefined

  constructor({ marks, first }: Pick<BlockHead, 'marks' | 'first'>) {
    const { second, ns } = momentOf(first)
    this.#marks = marks
    this.#second = second
    this.#ns = ns
  }

  /** @param line counted from 0; never less than in the call before */
  read(line: number): { readonly time: LineTime; readonly isError: boolean } {
    const marks = this.#marks
    let offset = this.#offset
    let ns = this.#ns
    let firstMarkByte = this.#isStderr ? 1 : 0
    // Hot loop over nearly every line of a log, so it works on local variables.
    for (let left = line - this.#line; left > 0; left--) {
      let byte = (firstMarkByte = marks[offset++] ?? 0)
      ns += (byte & 0x7f) >> 1
      for (let weight = 0x40; byte >= 0x80; weight *= 0x80) {
        byte = marks[offset++] ?? 0
        ns += (byte & 0x7f) * weight
      }
      if (ns < SECOND_NS) continue
      this.#second += Math.floor(ns / SECOND_NS)
      ns %= SECOND_NS
      this.#time = undefined
    }
    this.#line = line
    this.#offset = offset
    this.#ns = ns
    this.#isStderr = (firstMarkByte & 1) === 1
    this.#time = lineTime({ second: this.#second, ns: this.#ns }, this.#time)
    return { time: this.#time, isError: this.#isStderr }
  }
}
