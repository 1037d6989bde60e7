import { createReadStream } from 'node:fs'
import { open, rename, rm, type FileHandle } from 'node:fs/promises'
import { digester } from './digest.ts'

const READ_BYTES = 1 << 18

/** The file of an unfinished download. Its bytes are hashed as they are added, so it need not be read again. */
export class PartialBlob implements AsyncDisposable {
  readonly #path: string
  readonly #digest: string
  readonly #onRestart: (() => void) | undefined
  #hash: ReturnType<typeof digester>
  #file: FileHandle | undefined
  #length = 0

  private constructor(path: string, digest: string, onRestart: (() => void) | undefined) {
    this.#path = path
    this.#digest = digest
    this.#onRestart = onRestart
    this.#hash = digester(digest)
  }

  /** Opens a download, resuming from whatever an earlier attempt left in the file. */
  static async open(
    path: string,
    digest: string,
    { signal, onRestart }: { readonly signal: AbortSignal; readonly onRestart?: () => void },
  ): Promise<PartialBlob> {
    const part = new PartialBlob(path, digest, onRestart)
    try {
      for await (const chunk of createReadStream(path, { highWaterMark: READ_BYTES, signal }))
        part.#hashAndCount(chunk as Buffer)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
    return part
  }

  get length(): number {
    return this.#length
  }

  /** Whether the bytes so far match the blob's digest. */
  isRight(): boolean {
    return this.#hash.digest() === this.#digest
  }

  /**
   * Appends and hashes the chunks. After a failure `length` may not match the file, so resume with PartialBlob.open().
   */
  async append(chunks: readonly Buffer[]): Promise<void> {
    const file = await this.#opened()
    const writing = file.writev([...chunks])
    const before = this.#length
    for (const chunk of chunks) this.#hashAndCount(chunk)
    const { bytesWritten } = await writing
    // A short write reports no error. Writing the rest either succeeds or throws the cause.
    if (before + bytesWritten < this.#length) await file.appendFile(Buffer.concat(chunks).subarray(bytesWritten))
  }

  /** Deletes the file. Further bytes begin a new one. */
  async remove(): Promise<void> {
    this.#onRestart?.()
    await this[Symbol.asyncDispose]()
    await rm(this.#path, { force: true })
    this.#hash = digester(this.#digest)
    this.#length = 0
  }

  /** Gives the file its final name. */
  async finish(path: string): Promise<void> {
    // An empty blob has no file yet.
    await this.#opened()
    await this[Symbol.asyncDispose]()
    await rename(this.#path, path)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const file = this.#file
    this.#file = undefined
    await file?.close()
  }

  async #opened(): Promise<FileHandle> {
    return (this.#file ??= await open(this.#path, 'a', 0o600))
  }

  #hashAndCount(chunk: Buffer): void {
    this.#hash.update(chunk)
    this.#length += chunk.length
  }
}
