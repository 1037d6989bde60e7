import { closeSync, openSync, readSync, renameSync, rmSync, fstatSync, writeFileSync, writeSync } from 'node:fs'
import { isDiskFull } from '../../../src/base/errors.ts'
import { diskFull } from '../../disk/durable-file.ts'

const LENGTH_BYTES = 4
const BUFFER_BYTES = 256 * 1024
const FIRST_READ_BYTES = 4 * 1024
const READ_BYTES_MAX = 64 * 1024

/**
 * A sequence of records that spills to disk if it gets long. I/O is synchronous, because small reads and writes of the
 * page cache are faster than a trip through libuv's thread pool.
 */
export class RecordFile implements Disposable {
  #path: string
  #isKept = false
  #fd: number | undefined
  #writtenBytes = 0
  /** The buffer of bytes that are not on disk yet. */
  #tail: Buffer | undefined
  #tailBytes = 0
  readonly #onWritten: ((bytes: Buffer) => void) | undefined

  /**
   * Creates an empty sequence, whose file is removed on dispose.
   * @param onWritten receives the bytes that are flushed to disk; `tail` has the rest
   */
  constructor(path: string, onWritten?: (bytes: Buffer) => void) {
    this.#path = path
    this.#onWritten = onWritten
  }

  /** Opens a file that was saved earlier. Dispose does not remove it. */
  static open(path: string): RecordFile {
    const file = new RecordFile(path)
    file.#isKept = true
    file.#fd = openSync(path, 'r')
    file.#writtenBytes = fstatSync(file.#fd).size
    return file
  }

  /** Where the next record will begin. */
  get end(): number {
    return this.#writtenBytes + this.#tailBytes
  }

  get tail(): Buffer {
    return this.#tail?.subarray(0, this.#tailBytes) ?? Buffer.alloc(0)
  }

  /** Appends one record: `first` followed by `second`. */
  append(first: Uint8Array, second?: Uint8Array): void {
    const length = first.length + (second?.length ?? 0)
    if (this.#tail === undefined || this.#tailBytes + LENGTH_BYTES + length > this.#tail.length) {
      if (this.#tailBytes > 0) this.#flush()
      if (this.#tail === undefined || LENGTH_BYTES + length > this.#tail.length)
        this.#tail = Buffer.allocUnsafe(Math.max(BUFFER_BYTES, LENGTH_BYTES + length))
    }
    const at = this.#tail.writeUInt32LE(length, this.#tailBytes)
    this.#tail.set(first, at)
    if (second !== undefined) this.#tail.set(second, at + first.length)
    this.#tailBytes = at + length
  }

  /** Replaces the first bytes of the record that begins at `at`. */
  overwrite(at: number, bytes: Uint8Array): void {
    if (at >= this.#writtenBytes) this.#tail?.set(bytes, at - this.#writtenBytes + LENGTH_BYTES)
    else this.#write(fd => writeSync(fd, bytes, 0, bytes.length, at + LENGTH_BYTES))
  }

  /** Iterates over the records. Nothing may be appended meanwhile. @param from the offset of a record */
  *records(from = 0): Generator<Buffer, undefined> {
    let readBytes = FIRST_READ_BYTES
    for (let at = from; at < this.end;) {
      const block = this.#read(at, readBytes)
      let start = 0
      let end = LENGTH_BYTES + block.readUInt32LE(0)
      if (end > this.end - at) throw new Error(`${this.#path} ends within a record`)
      while (end <= block.length) {
        yield block.subarray(start + LENGTH_BYTES, end)
        start = end
        end += LENGTH_BYTES + (start + LENGTH_BYTES <= block.length ? block.readUInt32LE(start) : 0)
      }
      at += start
      readBytes = Math.max(end - start, Math.min(2 * readBytes, READ_BYTES_MAX))
    }
  }

  /** A record's stored size, including its length prefix. */
  static bytesOf(record: Uint8Array): number {
    return LENGTH_BYTES + record.length
  }

  /** Saves all records to a file that survives dispose. */
  saveAs(path: string): void {
    this.#flush()
    renameSync(this.#path, path)
    this.#path = path
    this.#isKept = true
  }

  [Symbol.dispose](): void {
    const fd = this.#fd
    this.#fd = this.#tail = undefined
    if (fd === undefined) return
    closeSync(fd)
    if (!this.#isKept) rmSync(this.#path, { force: true })
  }

  #read(at: number, bytes: number): Buffer {
    if (at >= this.#writtenBytes) return this.tail.subarray(at - this.#writtenBytes)
    if (this.#fd === undefined) throw new Error(`${this.#path} is closed`)
    const block = Buffer.allocUnsafe(Math.min(bytes, this.#writtenBytes - at))
    return block.subarray(0, readSync(this.#fd, block, 0, block.length, at))
  }

  #flush(): void {
    const { tail } = this
    this.#write(fd => writeFileSync(fd, tail))
    this.#onWritten?.(tail)
    this.#writtenBytes += tail.length
    this.#tailBytes = 0
  }

  #write(write: (fd: number) => void): void {
    try {
      write((this.#fd ??= openSync(this.#path, 'w+', 0o600)))
    } catch (error) {
      throw isDiskFull(error) ? diskFull(this.#path, error) : error
    }
  }
}
