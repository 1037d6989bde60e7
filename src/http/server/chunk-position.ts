const CR = 13
const LF = 10

/** Where a reader is in a chunked body (RFC 9112, 7.1). */
export class ChunkPosition {
  /** The part of the next chunk-size line read so far. Undefined inside a chunk. */
  #line: string | undefined = ''
  /** Bytes that are left of the chunk, with the line break after it. */
  #left = 0
  #isEnding = false

  take(bytes: Buffer): void {
    for (let at = 0; at < bytes.length && !this.#isEnding;) {
      if (this.#line === undefined) {
        const step = Math.min(this.#left, bytes.length - at)
        this.#left -= step
        at += step
        if (this.#left === 0) this.#line = ''
        continue
      }
      const end = bytes.indexOf(LF, at)
      this.#line += bytes.toString('latin1', at, end < 0 ? bytes.length : end)
      if (end < 0) return
      at = end + 1
      const size = parseInt(this.#line, 16)
      this.#isEnding = !(size > 0)
      this.#left = size + 2
      this.#line = undefined
    }
  }

  /**
   * Re-encodes the contents read so far as the start of a chunked body that the connection's unread bytes continue.
   * Undefined if there are no contents, or if the last chunk has begun.
   */
  bodyFrom(contents: Buffer): Buffer | undefined {
    if (this.#isEnding || contents.length === 0) return undefined
    const open = this.#line === undefined
    const size = contents.length + (open ? Math.max(this.#left - 2, 0) : 0)
    const after = open ? ([undefined, '\r'][2 - this.#left] ?? '') : `\r\n${this.#line}`
    return Buffer.concat([Buffer.from(`${size.toString(16)}\r\n`), contents, Buffer.from(after, 'latin1')])
  }
}

/** The offset after the HTTP headers that these bytes start with; undefined if the headers are incomplete. */
export function headersEnd(bytes: Buffer): number | undefined {
  const at = bytes.indexOf(Buffer.from([CR, LF, CR, LF]))
  return at < 0 ? undefined : at + 4
}
