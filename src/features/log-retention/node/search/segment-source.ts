import type { FileHandle } from 'node:fs/promises'
import type { Compressor } from '../../../../base/compressor.ts'
import { byLineTime, type LineTime } from '../../../../../agent/engine/log/kept/line-time.ts'
import { openIfThere } from '../../../../../agent/engine/log/kept/segment-file.ts'
import {
  BLOCK_PREFIX,
  decodeBlock,
  decodeFacts,
  HEADER_BYTES,
  measureBlock,
  type BlockFacts,
  type SegmentHeader,
} from '../../../../../agent/engine/log/kept/segment-format.ts'
import type { BlockSource, Direction, SourceBlock } from './block-source.ts'

/** The blocks of a crash loop are so small that one read has many. */
const READ_BYTES_MIN = 16 * 1024
const NOTHING: Buffer = Buffer.alloc(0)

export interface SegmentSourceOptions {
  readonly direction: Direction
  readonly isWanted: (block: BlockFacts) => boolean
  readonly compressor: Compressor
  readonly onDamage: () => void
  /** Memory for a large block, which the next one of the search may overwrite. */
  readonly room: (length: number) => Buffer
}

interface Place {
  readonly offset: number
  readonly length: number
  readonly bound: LineTime
}

/** The blocks of a segment by time. The file is opened only when the search has reached its times. */
export class SegmentSource implements BlockSource {
  bound: LineTime | undefined
  readonly #path: string
  readonly #end: number
  readonly #options: SegmentSourceOptions
  #file: FileHandle | undefined
  /** The next one last. */
  #places: Place[] | undefined
  #window = { offset: 0, bytes: NOTHING }

  constructor(path: string, header: SegmentHeader, options: SegmentSourceOptions) {
    this.bound = options.direction === 'forwards' ? header.first : header.last
    this.#path = path
    this.#end = header.end
    this.#options = options
  }

  async next(signal: AbortSignal): Promise<SourceBlock | undefined> {
    const place = this.#places?.pop()
    this.#places ??= await this.#list(signal)
    this.bound = this.#places.at(-1)?.bound
    if (place === undefined) return undefined
    const { compressor, onDamage } = this.#options
    const block = decodeBlock(await this.#read(place.offset, place.length))
    if (block === undefined) return void onDamage()
    const { frame, ...head } = block
    return { ...head, fill: async into => compressor.decompress(frame, into) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#window = { offset: 0, bytes: NOTHING }
    await this.#file?.close()
  }

  /** Empty if the segment has expired meanwhile. */
  async #list(signal: AbortSignal): Promise<Place[]> {
    const { direction, isWanted, onDamage } = this.#options
    const places: Place[] = []
    this.#file = await openIfThere(this.#path)
    for (let offset = HEADER_BYTES; this.#file !== undefined && offset < this.#end;) {
      signal.throwIfAborted()
      const lengths = measureBlock(await this.#read(offset, BLOCK_PREFIX))
      if (lengths === undefined || offset + lengths.whole > this.#end) {
        onDamage()
        break
      }
      const facts = decodeFacts(await this.#read(offset, lengths.facts))
      if (facts === undefined) onDamage()
      else if (isWanted(facts))
        places.push({ offset, length: lengths.whole, bound: direction === 'forwards' ? facts.first : facts.last })
      offset += lengths.whole
    }
    places.sort((a, b) => byLineTime(a.bound, b.bound))
    return direction === 'forwards' ? places.reverse() : places
  }

  /** Shorter at the end of the file. */
  async #read(offset: number, length: number): Promise<Buffer> {
    const from = offset - this.#window.offset
    if (from >= 0 && from + length <= this.#window.bytes.length) return this.#window.bytes.subarray(from, from + length)
    const buffer = length > READ_BYTES_MIN ? this.#options.room(length) : Buffer.allocUnsafe(READ_BYTES_MIN)
    const bytes = buffer.subarray(0, (await this.#file?.read(buffer, 0, buffer.length, offset))?.bytesRead ?? 0)
    if (length <= READ_BYTES_MIN) this.#window = { offset, bytes }
    return bytes.subarray(0, length)
  }
}
