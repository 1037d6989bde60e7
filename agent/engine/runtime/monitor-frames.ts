import { streamFrame } from '../../../src/api/engine/stream-frame.ts'

/**
 * The monitor's protocol: an 8-byte header {type, 0, 0, 0, big-endian length}, then the body.
 * docs/architecture/container-lifecycle.md describes the frames.
 */
export const FRAME = {
  stdin: 0,
  stdout: 1,
  stderr: 2,
  stdinClose: 5,
  resize: 6,
  attach: 7,
  start: 8,
  exit: 9,
  signal: 10,
  logged: 11,
  cut: 12,
  lend: 13,
  output: 14,
} as const
export const WANT = { stdout: 1, stderr: 2, stdin: 4, follow: 8 } as const

export const FRAME_HEADER_SIZE = 8
/** Maximum body of a frame to the monitor. */
export const STDIN_FRAME_MAX = 65_536
/** Limit for a received body. The monitor sends at most 32 KiB, so more means that the peer is not a monitor. */
const BODY_MAX = 1 << 20

export function encodeFrame(type: number, body: Uint8Array = Buffer.alloc(0)): Buffer {
  return streamFrame(type, body)
}

/** What stands before a body of this length. */
export function frameHeader(type: number, length: number): Buffer {
  const header = encodeFrame(type)
  header.writeUInt32BE(length, 4)
  return header
}

export interface Frame {
  readonly type: number
  readonly body: Buffer
  /** Header and body. */ readonly raw: Buffer
}

/** Splits a byte stream into frames. */
export class FrameParser {
  #rest: Buffer | undefined

  /** Returns the complete frames, as views into `chunk` where possible. */
  push(chunk: Buffer): Frame[] {
    let data = this.#rest === undefined ? chunk : Buffer.concat([this.#rest, chunk])
    const frames: Frame[] = []
    while (data.length >= FRAME_HEADER_SIZE) {
      const length = data.readUInt32BE(4)
      if (length > BODY_MAX) throw new RangeError(`frame of ${length} bytes`)
      const end = FRAME_HEADER_SIZE + length
      if (data.length < end) break
      const raw = data.subarray(0, end)
      frames.push({ type: raw[0] ?? 0, body: raw.subarray(FRAME_HEADER_SIZE), raw })
      data = data.subarray(end)
    }
    this.#rest = data.length === 0 ? undefined : data
    return frames
  }
}

/**
 * Takes a container's output out of a monitor's stream as it arrives, without a copy and without waiting for whole
 * frames. Other frames are given whole, at their place between the output.
 */
export class OutputSplitter {
  /** Output keeps its headers, which are Docker's too. */
  readonly #keepsHeaders: boolean
  readonly #head = Buffer.alloc(FRAME_HEADER_SIZE)
  #headLength = 0
  /** Bytes of the present frame's body that are still to come. */
  #left = 0
  #body: Buffer[] = []

  constructor(options: { readonly keepsHeaders: boolean }) {
    this.#keepsHeaders = options.keepsHeaders
  }

  *take(chunk: Buffer): Iterable<Buffer | Pick<Frame, 'type' | 'body'>> {
    let at = 0
    // The output up to here has been given.
    let given = 0
    while (at < chunk.length) {
      if (this.#headLength < FRAME_HEADER_SIZE) {
        const begin = at
        at += chunk.copy(this.#head, this.#headLength, at, at + FRAME_HEADER_SIZE - this.#headLength)
        this.#headLength += at - begin
        if (!(this.#isOutput && this.#keepsHeaders)) {
          if (begin > given) yield chunk.subarray(given, begin)
          given = at
        }
        if (this.#headLength < FRAME_HEADER_SIZE) break
        this.#left = this.#head.readUInt32BE(4)
        if (this.#left > BODY_MAX) throw new RangeError(`frame of ${this.#left} bytes`)
      }
      const end = Math.min(at + this.#left, chunk.length)
      this.#left -= end - at
      if (!this.#isOutput) {
        this.#body.push(chunk.subarray(at, end))
        given = end
      }
      at = end
      if (this.#left > 0) break
      this.#headLength = 0
      if (!this.#isOutput) yield { type: this.#head[0] ?? 0, body: Buffer.concat(this.#body.splice(0)) }
    }
    if (at > given) yield chunk.subarray(given, at)
  }

  get #isOutput(): boolean {
    return this.#head[0] === FRAME.stdout || this.#head[0] === FRAME.stderr
  }
}
