/** A bounded queue between writers and one reader. put() waits while it is full, like a socket. */
export class Pipe<T> implements AsyncIterable<T> {
  readonly #capacity: number
  readonly #queue: T[] = []
  #end: { readonly error?: unknown } | undefined
  #isReaderGone = false
  #wakeReader: (() => void) | undefined
  readonly #wakeWriters: (() => void)[] = []

  constructor(capacity: number) {
    this.#capacity = capacity
  }

  /** False once the reader is gone: the writer should stop. */
  async put(value: T): Promise<boolean> {
    while (this.#queue.length >= this.#capacity && !this.#isReaderGone && this.#end === undefined) {
      await new Promise<void>(resolve => {
        this.#wakeWriters.push(resolve)
      })
    }
    if (this.#isReaderGone || this.#end !== undefined) return false
    this.#queue.push(value)
    this.#wake()
    return true
  }

  /** Ends the stream after the queued values. The first end counts. */
  close(): void {
    this.#end ??= {}
    this.#wake()
  }

  /** Fails at once and drops the queued values, like a broken connection. */
  fail(error: unknown): void {
    if (this.#end !== undefined && 'error' in this.#end) return
    this.#end = { error }
    this.#queue.length = 0
    this.#wake()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    try {
      for (;;) {
        while (this.#queue.length > 0) {
          const value = this.#queue.shift() as T
          this.#wake()
          yield value
        }
        if (this.#end !== undefined) {
          if ('error' in this.#end) throw this.#end.error
          return
        }
        await new Promise<void>(resolve => {
          this.#wakeReader = resolve
        })
      }
    } finally {
      this.#isReaderGone = true
      this.#wake()
    }
  }

  #wake(): void {
    const reader = this.#wakeReader
    this.#wakeReader = undefined
    reader?.()
    for (const writer of this.#wakeWriters.splice(0)) writer()
  }
}
