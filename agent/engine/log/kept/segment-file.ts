import { open, type FileHandle } from 'node:fs/promises'
import { dirname } from 'node:path'
import { createDurably } from '../../../disk/durable-file.ts'
import { EARLIEST, LATEST, type LineTime } from './line-time.ts'
import { decodeHeader, encodeHeader, HEADER_BYTES, type Progress, type SegmentHeader } from './segment-format.ts'

/** Encoded blocks of one container's log lines, in order, to be appended to a segment (one file of the log archive). */
export interface Batch {
  readonly blocks: readonly Buffer[]
  readonly first: LineTime
  readonly last: LineTime
  /** How much of the container's log was stored before this batch. */
  readonly before: Progress
}

export async function createSegment(path: string, progress: Progress): Promise<SegmentHeader> {
  const header = { ...progress, end: HEADER_BYTES, first: LATEST, last: EARLIEST }
  await createDurably(path, encodeHeader(header).toString('latin1'), [dirname(dirname(path))])
  return header
}

/** `absent` if the file is gone, or a power failure interrupted its creation. */
export async function readHeader(path: string): Promise<SegmentHeader | 'absent' | 'damaged'> {
  const file = await openIfThere(path)
  if (file === undefined) return 'absent'
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEADER_BYTES), 0, HEADER_BYTES, 0)
    return bytesRead === 0 ? 'absent' : (decodeHeader(buffer) ?? 'damaged')
  } finally {
    await file.close()
  }
}

export async function openIfThere(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, 'r')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

/** Appends a batch atomically, even across a power failure. Resolves with the file's new length. */
export async function appendBatch(path: string, header: SegmentHeader, batch: Batch): Promise<number> {
  const bytes = Buffer.concat(batch.blocks)
  const next: SegmentHeader = {
    container: batch.before.container,
    blocks: batch.before.blocks + batch.blocks.length,
    end: header.end + bytes.length,
    first: batch.first < header.first ? batch.first : header.first,
    last: batch.last > header.last ? batch.last : header.last,
  }
  const file = await open(path, 'r+')
  try {
    try {
      await writeAll(file, bytes, header.end)
      await file.truncate(next.end)
      await file.datasync()
    } catch (error) {
      await file.truncate(header.end).catch(() => undefined)
      throw error
    }
    await writeAll(file, encodeHeader(next), 0)
    await file.datasync()
    return next.end
  } finally {
    await file.close()
  }
}

/** Repeats short writes: on a full disk the first write is only partial, and the next one reports the error. */
async function writeAll(file: FileHandle, bytes: Buffer, position: number): Promise<void> {
  for (let at = 0; at < bytes.length;)
    at += (await file.write(bytes, at, bytes.length - at, position + at)).bytesWritten
}
