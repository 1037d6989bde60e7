import { FRAME_HEADER_BYTES, writeFrameHeader } from '../../../src/api/engine/stream-frame.ts'

/**
 * Collects log lines and their frame headers in one buffer, to avoid the cost of several small allocations per line.
 */
export class FrameBuffer {
  #buffer: Buffer | undefined
  #size = 0

  /**
   * @param stream the stream's number, or undefined for no frame header
   * @param time an ASCII timestamp, written before the details
   */
  add(stream: number | undefined, time: string, details: Buffer | undefined, line: Buffer): void {
    const length = time.length + (details?.length ?? 0) + line.length
    const buffer = this.#withRoomFor(FRAME_HEADER_BYTES + length)
    if (stream !== undefined) this.#size = writeFrameHeader(buffer, this.#size, stream, length)
    if (time !== '') this.#size += buffer.write(time, this.#size, 'latin1')
    if (details !== undefined) this.#size += details.copy(buffer, this.#size)
    this.#size += line.copy(buffer, this.#size)
  }

  /** Returns the collected bytes, if any, and empties the buffer. */
  take(): readonly Buffer[] {
    const buffer = this.#buffer
    if (buffer === undefined) return []
    const taken = buffer.subarray(0, this.#size)
    this.#buffer = undefined
    this.#size = 0
    return [taken]
  }

  #withRoomFor(bytes: number): Buffer {
    const needed = this.#size + bytes
    const buffer = this.#buffer
    if (buffer !== undefined && needed <= buffer.length) return buffer
    const grown = Buffer.allocUnsafeSlow(2 * needed)
    buffer?.copy(grown, 0, 0, this.#size)
    this.#buffer = grown
    return grown
  }
}
