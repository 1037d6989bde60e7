import { STREAM } from '../../api/engine/stream-frame.ts'
import { ShoalError } from '../../base/errors.ts'
import { wholeCharactersEnd } from '../../base/text/whole-characters.ts'

/** One piece of output: 1 standard output, 2 standard error. */
export interface Frame {
  readonly stream: 1 | 2
  readonly data: Buffer
}

const HEADER_BYTES = 8
const NEWLINE = 0x0a
/** A terminal's output without a line feed is passed on at this length. */
const LINE_BYTES_MAX = 64 * 1024

/**
 * Reads Docker's 8-byte framing (stream, three zeros, length big-endian, data), up to the end of the stream.
 * @throws ShoalError `broken-output` (unavailable) when the daemon reports an error, or the stream ends within a frame
 */
export async function* readFrames(source: AsyncIterable<Buffer>): AsyncIterable<Frame> {
  let pending: Buffer = Buffer.alloc(0)
  for await (const chunk of source) {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk])
    while (pending.length >= HEADER_BYTES) {
      const length = pending.readUInt32BE(4)
      if (pending.length < HEADER_BYTES + length) break
      const data = pending.subarray(HEADER_BYTES, HEADER_BYTES + length)
      if (pending[0] === STREAM.systemError)
        throw brokenOutput(`error from daemon in stream: ${data.toString().trim()}`)
      yield { stream: pending[0] === STREAM.stderr ? 2 : 1, data }
      pending = pending.subarray(HEADER_BYTES + length)
    }
  }
  if (pending.length > 0) throw brokenOutput('the output is incomplete: the connection was closed')
}

/**
 * Reads the log of a service or task. With a terminal it has no framing, and each line counts as a frame. The first
 * bytes tell, since older daemons give both the same content type.
 */
export async function* readLogFrames(source: AsyncIterable<Buffer>): AsyncIterable<Frame> {
  const chunks = source[Symbol.asyncIterator]()
  const first = await chunks.next()
  if (first.done === true) return
  const start = first.value
  async function* all(): AsyncIterable<Buffer> {
    yield start
    yield* { [Symbol.asyncIterator]: () => chunks }
  }
  const isFramed = start.subarray(0, 4).every((byte, at) => byte <= (at === 0 ? STREAM.systemError : 0))
  yield* isFramed ? readFrames(all()) : readLines(all())
}

async function* readLines(source: AsyncIterable<Buffer>): AsyncIterable<Frame> {
  let rest: Buffer = Buffer.alloc(0)
  for await (const chunk of source) {
    rest = Buffer.concat([rest, chunk])
    for (let end = rest.indexOf(NEWLINE); end >= 0 || rest.length >= LINE_BYTES_MAX; end = rest.indexOf(NEWLINE)) {
      const length = end < 0 ? wholeCharactersEnd(rest) : end + 1
      yield { stream: 1, data: rest.subarray(0, length) }
      rest = rest.subarray(length)
    }
  }
  if (rest.length > 0) yield { stream: 1, data: rest }
}

function brokenOutput(message: string): ShoalError {
  return new ShoalError('unavailable', 'broken-output', message)
}
