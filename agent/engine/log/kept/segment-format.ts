/**
 * A segment is one file of the log archive, made of Zstandard frames: a header, then a metadata frame and a text frame
 * for each block of lines. The header and metadata are skippable frames (RFC 8878, 3.1.2), so `zstd -dc` prints just
 * the lines.
 */
import { crc32 } from 'node:zlib'
import type { BlockHead } from './line-block.ts'
import type { LineTime } from './line-time.ts'
import type { LoggedTask } from './task-log.ts'

const SKIPPABLE = 0x184d2a50
const SKIPPABLE_HEAD = 8
const FORMAT = 1
/** The header fits in one sector, which a disk writes atomically. */
export const HEADER_BYTES = SKIPPABLE_HEAD + 256
/**
 * The bytes before a block's JSON: the skippable frame's header, a CRC-32 of the rest of the block, and the lengths of
 * the text's frame and of the JSON.
 */
export const BLOCK_PREFIX = 20
const CHECKSUMMED_FROM = 12

/** How much of a container's log is stored. */
export interface Progress {
  readonly container: string
  readonly blocks: number
}

/** Rewriting the header commits an append. */
export interface SegmentHeader extends Progress {
  /** Bytes after this offset are the rest of an interrupted append. */
  readonly end: number
  readonly first: LineTime
  readonly last: LineTime
}

export interface BlockMetadata extends Omit<BlockHead, 'marks'> {
  readonly task: LoggedTask
}

export interface StoredBlock extends BlockMetadata, BlockHead {
  readonly frame: Buffer
}

/** The result is ASCII. */
export function encodeHeader(header: SegmentHeader): Buffer {
  const bytes = Buffer.alloc(HEADER_BYTES, ' ')
  bytes.writeUInt32LE(SKIPPABLE, 0)
  bytes.writeUInt32LE(HEADER_BYTES - SKIPPABLE_HEAD, 4)
  bytes.write(JSON.stringify({ format: FORMAT, ...header }), SKIPPABLE_HEAD)
  return bytes
}

/** Undefined for a damaged header, and for one of a later format. */
export function decodeHeader(bytes: Buffer): SegmentHeader | undefined {
  const { format, ...header } = parsed<SegmentHeader & { format: number }>(bytes, SKIPPABLE_HEAD, HEADER_BYTES)
  return format === FORMAT && hasTimes(header) && Number(header.end) >= HEADER_BYTES
    ? (header as SegmentHeader)
    : undefined
}

export function encodeBlock({ task, first, last, lines, textBytes, marks, frame }: StoredBlock): Buffer {
  const json = Buffer.from(JSON.stringify({ task, first, last, lines, textBytes }))
  const bytes = Buffer.concat([Buffer.alloc(BLOCK_PREFIX), json, marks, frame])
  bytes.writeUInt32LE(SKIPPABLE, 0)
  bytes.writeUInt32LE(bytes.length - frame.length - SKIPPABLE_HEAD, 4)
  bytes.writeUInt32LE(frame.length, 12)
  bytes.writeUInt32LE(json.length, 16)
  bytes.writeUInt32LE(crc32(bytes.subarray(CHECKSUMMED_FROM)), 8)
  return bytes
}

/**
 * Returns a block's length (`whole`), and how many of its first bytes decodeBlockMetadata() needs (`facts`). Undefined
 * if no block begins here.
 */
export function measureBlock(prefix: Buffer): { readonly whole: number; readonly facts: number } | undefined {
  if (prefix.length < BLOCK_PREFIX || prefix.readUInt32LE(0) !== SKIPPABLE) return undefined
  const whole = SKIPPABLE_HEAD + prefix.readUInt32LE(4) + prefix.readUInt32LE(12)
  const facts = BLOCK_PREFIX + prefix.readUInt32LE(16)
  return facts < whole ? { whole, facts } : undefined
}

/** Reads a block's JSON metadata, without verifying the checksum. */
export function decodeBlockMetadata(start: Buffer): BlockMetadata | undefined {
  const facts = parsed<BlockMetadata>(start, BLOCK_PREFIX, BLOCK_PREFIX + start.readUInt32LE(16))
  return hasTimes(facts) && typeof facts.task?.id === 'string' ? (facts as BlockMetadata) : undefined
}

/** Undefined for a damaged block. */
export function decodeBlock(bytes: Buffer): StoredBlock | undefined {
  const lengths = measureBlock(bytes)
  if (lengths?.whole !== bytes.length || crc32(bytes.subarray(CHECKSUMMED_FROM)) !== bytes.readUInt32LE(8))
    return undefined
  const facts = decodeBlockMetadata(bytes)
  const frameAt = bytes.length - bytes.readUInt32LE(12)
  // The marks (each line's time and stream) are copied, since they are held longer than the frame.
  return (
    facts && { ...facts, marks: Buffer.from(bytes.subarray(lengths.facts, frameAt)), frame: bytes.subarray(frameAt) }
  )
}

function parsed<T>(bytes: Buffer, from: number, to: number): Partial<T> {
  try {
    return (JSON.parse(bytes.toString('utf8', from, to)) as T | null) ?? {}
  } catch {
    return {}
  }
}

function hasTimes({ first, last }: { readonly first?: unknown; readonly last?: unknown }): boolean {
  return typeof first === 'string' && typeof last === 'string'
}
