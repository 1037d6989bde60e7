import { ShoalError } from '../../src/base/errors.ts'
import type { LogStream } from '../../src/api/generated/logs.ts'
import type { Containers } from '../engine/engine.ts'
import type { TaskLogEntry, TaskLogOptions } from './controller.ts'

const HEADER_BYTES = 8
/** A longer frame means a corrupt stream: the engine splits lines at 16 KiB. */
const FRAME_BYTES_MAX = 1024 * 1024
const NEWLINE = 0x0a
const SPACE = 0x20

interface Line {
  readonly kind: LogStream
  readonly data: Buffer
}

/** Reads a container's output as one entry for each line, in batches as they arrive. */
export async function* readContainerLogs(
  containers: Pick<Containers, 'logs'>,
  ref: string,
  options: TaskLogOptions,
  signal: AbortSignal,
): AsyncGenerator<readonly TaskLogEntry[], void, undefined> {
  const { tty, stream } = await containers.logs(ref, {
    stdout: options.stdout,
    stderr: options.stderr,
    follow: options.follow,
    timestamps: true,
    ...(options.tail === undefined ? {} : { tail: options.tail }),
    ...(options.sinceMs === 0 ? {} : { since: new Date(options.sinceMs).toISOString() }),
  })
  const stop = (): void => {
    stream.destroy()
  }
  signal.addEventListener('abort', stop, { once: true })
  try {
    const chunks = stream as AsyncIterable<Uint8Array>
    for await (const lines of wholeParts(chunks, tty ? takeLines : takeFrames)) yield lines.map(entryOf)
  } catch (error) {
    signal.throwIfAborted()
    throw error
  } finally {
    signal.removeEventListener('abort', stop)
    stream.destroy()
  }
  signal.throwIfAborted()
}

/** Splits complete lines off the bytes. */
type Take = (bytes: Buffer, isEnd: boolean) => { readonly lines: readonly Line[]; readonly rest: Buffer }

async function* wholeParts(chunks: AsyncIterable<Uint8Array>, take: Take): AsyncGenerator<readonly Line[]> {
  let pending: Buffer = Buffer.alloc(0)
  for await (const chunk of chunks) {
    const { lines, rest } = take(pending.length === 0 ? viewOf(chunk) : Buffer.concat([pending, chunk]), false)
    pending = rest
    if (lines.length > 0) yield lines
  }
  const { lines } = take(pending, true)
  if (lines.length > 0) yield lines
}

/** Parses framed output. */
export async function* frames(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Line> {
  for await (const lines of wholeParts(chunks, takeFrames)) yield* lines
}

function viewOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** Docker's 8-byte framing: stream number, three zeros, big-endian length. */
function takeFrames(bytes: Buffer): ReturnType<Take> {
  const lines: Line[] = []
  let at = 0
  while (bytes.length - at >= HEADER_BYTES) {
    const length = bytes.readUInt32BE(at + 4)
    if (length > FRAME_BYTES_MAX)
      throw new ShoalError('internal', 'log-stream-damaged', `a log frame of ${length} bytes: the stream is damaged`)
    const end = at + HEADER_BYTES + length
    if (bytes.length < end) break
    lines.push({ kind: bytes[at] === 2 ? 'stderr' : 'stdout', data: bytes.subarray(at + HEADER_BYTES, end) })
    at = end
  }
  return { lines, rest: bytes.subarray(at) }
}

function takeLines(bytes: Buffer, isEnd: boolean): ReturnType<Take> {
  const lines: Line[] = []
  let at = 0
  for (let end = bytes.indexOf(NEWLINE); end >= 0; end = bytes.indexOf(NEWLINE, at)) {
    lines.push({ kind: 'stdout', data: bytes.subarray(at, end + 1) })
    at = end + 1
  }
  const rest = bytes.subarray(at)
  if (isEnd && rest.length > 0) lines.push({ kind: 'stdout', data: rest })
  return { lines, rest }
}

/** Splits the requested time stamp off the line. */
function entryOf({ kind: stream, data }: Line): TaskLogEntry {
  const space = data.indexOf(SPACE)
  if (space < 0) return { stream, timestamp: '', data }
  return { stream, timestamp: data.toString('latin1', 0, space), data: data.subarray(space + 1) }
}
