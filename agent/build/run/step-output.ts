import type { Clock } from '../../../src/base/clock.ts'
import { splitFrames, type OutputPiece } from './split-frames.ts'

/** Reading pauses for `ms` after every `bytes` of output, so that a step with endless output cannot hog the daemon. */
const PACE = { bytes: 1024 * 1024, ms: 25 }
/** A long output is clipped to a head and a tail, which together stay just within BuildKit's 2 MiB. */
const HEAD_BYTES = 1790 * 1024
const TAIL_BYTES = 256 * 1024
/** Small pieces of the tail are joined up to this length. */
const PIECE_LENGTH = 4096
const CLIPPED = '\n[output clipped, log limit 2MiB reached]\n'

export function stepOutput(frames: AsyncIterable<Uint8Array>, clock: Clock): AsyncIterable<OutputPiece> {
  return splitFrames(paced(frames, clock))
}

async function* paced(chunks: AsyncIterable<Uint8Array>, clock: Clock): AsyncIterable<Uint8Array> {
  let bytes = 0
  for await (const chunk of chunks) {
    yield chunk
    bytes += chunk.length
    if (bytes < PACE.bytes) continue
    bytes = 0
    await clock.sleep(PACE.ms)
  }
}

/** Leaves out the middle of a long output. Its end, where a failure is explained, follows when the step is over. */
export async function* clipped(pieces: AsyncIterable<OutputPiece>): AsyncIterable<string> {
  const tail: string[] = []
  let [headBytes, tailBytes, isClipped] = [0, 0, false]
  for await (const { text } of pieces) {
    const bytes = Buffer.byteLength(text)
    headBytes += bytes
    if (headBytes <= HEAD_BYTES) {
      yield text
      continue
    }
    tail.push((tail.at(-1)?.length ?? Infinity) < PIECE_LENGTH ? `${tail.pop() ?? ''}${text}` : text)
    for (tailBytes += bytes; tailBytes > TAIL_BYTES; tailBytes -= Buffer.byteLength(tail.shift() ?? '')) {
      if (!isClipped) yield CLIPPED
      isClipped = true
    }
  }
  yield* tail
}
