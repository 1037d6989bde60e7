import type { FileHandle } from 'node:fs/promises'
import type { BlockHead } from '../../../../../agent/engine/log/kept/line-block.ts'
import { byLineTime, EARLIEST, LATEST, type LineTime } from '../../../../../agent/engine/log/kept/line-time.ts'
import { openIfThere } from '../../../../../agent/engine/log/kept/segment-file.ts'
import {
  BLOCK_PREFIX,
  decodeBlock,
  decodeBlockMetadata,
  HEADER_BYTES,
  measureBlock,
  type BlockMetadata,
  type SegmentHeader,
} from '../../../../../agent/engine/log/kept/segment-format.ts'
import type { LoggedTask, TaskLogReader, LogRange } from '../../../../../agent/engine/log/kept/task-log.ts'
import type { Compressor } from '../../../../base/compressor.ts'

/** Minimum read size. A crash loop produces tiny blocks, and one read then covers many of them. */
const READ_BYTES_MIN = 16 * 1024
const EMPTY_BUFFER: Buffer = Buffer.alloc(0)

/** A time range: `since` inclusive, `until` exclusive. */
export interface TimeRange {
  readonly since: LineTime
  readonly until: LineTime
}

/** Whether a search begins with the oldest lines or with the newest. */
export type Direction = 'forwards' | 'backwards'

export interface SourceBlock extends BlockHead {
  readonly task: LoggedTask
  /** Copies the block's text into a buffer; false if the block is corrupt. Call before requesting the next block. */
  fill(into: Buffer): Promise<boolean>
}

/** An iterator over blocks of log lines, from one archive segment or one container. */
export interface BlockSource extends AsyncDisposable {
  /** Watermark: no remaining line is older (forwards) or newer (backwards). Undefined after the last block. */
  readonly bound: LineTime | undefined
  /** Returns the next block, or undefined if this call only advanced `bound`. */
  next(signal: AbortSignal): Promise<SourceBlock | undefined>
}

export function overlaps({ first, last }: Pick<BlockHead, 'first' | 'last'>, { since, until }: TimeRange): boolean {
  return last >= since && first < until
}

/** Reads a container's log files. They are always read oldest first, whatever the direction of the search. */
export class ContainerSource implements BlockSource {
  bound: LineTime | undefined
  readonly #reader: TaskLogReader
  readonly #task: LoggedTask
  readonly #wanted: LogRange
  readonly #direction: Direction
  #blocks: ReturnType<TaskLogReader['blocks']> | undefined

  constructor(reader: TaskLogReader, task: LoggedTask, wanted: LogRange, direction: Direction) {
    this.bound = direction === 'forwards' ? EARLIEST : LATEST
    this.#reader = reader
    this.#task = task
    this.#wanted = wanted
    this.#direction = direction
  }

  async next(signal: AbortSignal): Promise<SourceBlock | undefined> {
    if (this.#blocks === undefined) await this.#reader.skipTo(this.#wanted, signal)
    this.#blocks ??= this.#reader.blocks('small')
    const { value } = await this.#blocks.next()
    if (value === undefined || value.first >= (this.#wanted.until ?? LATEST)) return (this.bound = undefined)
    if (this.#direction === 'forwards') this.bound = value.last
    const { text, ...head } = value
    return { ...head, task: this.#task, fill: async into => text.copy(into) === into.length }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#reader[Symbol.dispose]()
  }
}

export interface SegmentSourceOptions {
  readonly direction: Direction
  readonly isWanted: (block: BlockMetadata) => boolean
  readonly compressor: Compressor
  readonly onDamage: () => void
  /** Returns a shared buffer for a large block. The search's next block may overwrite it. */
  readonly scratchBuffer: (length: number) => Buffer
}

interface BlockLocation {
  readonly offset: number
  readonly length: number
  readonly bound: LineTime
}

/** Reads the blocks of an archive segment in time order. The file is opened only when the search reaches its range. */
export class SegmentSource implements BlockSource {
  bound: LineTime | undefined
  readonly #path: string
  readonly #end: number
  readonly #options: SegmentSourceOptions
  #file: FileHandle | undefined
  /** The remaining blocks in reverse order, so that pop() returns the next block. */
  #locations: BlockLocation[] | undefined
  #window = { offset: 0, bytes: EMPTY_BUFFER }

  constructor(path: string, header: SegmentHeader, options: SegmentSourceOptions) {
    this.bound = options.direction === 'forwards' ? header.first : header.last
    this.#path = path
    this.#end = header.end
    this.#options = options
  }

  async next(signal: AbortSignal): Promise<SourceBlock | undefined> {
    const location = this.#locations?.pop()
    this.#locations ??= await this.#list(signal)
    this.bound = this.#locations.at(-1)?.bound
    if (location === undefined) return undefined
    const { compressor, onDamage } = this.#options
    const block = decodeBlock(await this.#read(location.offset, location.length))
    if (block === undefined) return void onDamage()
    const { frame, ...head } = block
    return { ...head, fill: async into => compressor.decompress(frame, into) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#window = { offset: 0, bytes: EMPTY_BUFFER }
    await this.#file?.close()
  }

  /** Opens the segment and indexes its wanted blocks. Returns none if the segment has expired meanwhile. */
  async #list(signal: AbortSignal): Promise<BlockLocation[]> {
    const { direction, isWanted, onDamage } = this.#options
    const locations: BlockLocation[] = []
    this.#file = await openIfThere(this.#path)
    for (let offset = HEADER_BYTES; this.#file !== undefined && offset < this.#end;) {
      signal.throwIfAborted()
      const lengths = measureBlock(await this.#read(offset, BLOCK_PREFIX))
      if (lengths === undefined || offset + lengths.whole > this.#end) {
        onDamage()
        break
      }
      const facts = decodeBlockMetadata(await this.#read(offset, lengths.facts))
      if (facts === undefined) onDamage()
      else if (isWanted(facts))
        locations.push({ offset, length: lengths.whole, bound: direction === 'forwards' ? facts.first : facts.last })
      offset += lengths.whole
    }
    locations.sort((a, b) => byLineTime(a.bound, b.bound))
    return direction === 'forwards' ? locations.reverse() : locations
  }

  /** Reads a byte range through a small cache. Returns fewer bytes at the end of the file. */
  async #read(offset: number, length: number): Promise<Buffer> {
    const from = offset - this.#window.offset
    if (from >= 0 && from + length <= this.#window.bytes.length) return this.#window.bytes.subarray(from, from + length)
    const buffer = length > READ_BYTES_MIN ? this.#options.scratchBuffer(length) : Buffer.allocUnsafe(READ_BYTES_MIN)
    const bytes = buffer.subarray(0, (await this.#file?.read(buffer, 0, buffer.length, offset))?.bytesRead ?? 0)
    if (length <= READ_BYTES_MIN) this.#window = { offset, bytes }
    return bytes.subarray(0, length)
  }
}
