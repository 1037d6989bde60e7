/** A keyed, coalescing FIFO queue: a key that is added again while it waits is processed once. */
export class WorkQueue<K> {
  readonly #keys = new Set<K>()
  #waiter: (() => void) | undefined

  get size(): number {
    return this.#keys.size
  }

  has(key: K): boolean {
    return this.#keys.has(key)
  }

  add(key: K): void {
    this.#keys.add(key)
    const waiter = this.#waiter
    this.#waiter = undefined
    waiter?.()
  }

  /** Removes and returns the oldest key, or undefined when there is none. */
  take(): K | undefined {
    const { value, done } = this.#keys.values().next()
    if (done === true) return undefined
    this.#keys.delete(value)
    return value
  }

  /** Removes and returns all keys. */
  takeAll(): Set<K> {
    const keys = new Set(this.#keys)
    this.#keys.clear()
    return keys
  }

  /** Resolves when the queue has a key; rejects with `signal.reason` when aborted. */
  async ready(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    if (this.#keys.size > 0) return
    let onAbort = (): void => {}
    try {
      await new Promise<void>((resolve, reject) => {
        this.#waiter = resolve
        onAbort = () => reject(signal.reason as Error)
        signal.addEventListener('abort', onAbort, { once: true })
      })
    } finally {
      signal.removeEventListener('abort', onAbort)
    }
  }
}
