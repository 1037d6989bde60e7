/** The part of AbortSignal that waiting code needs. An AbortSignal is one. */
export interface Cancellation {
  readonly aborted: boolean
  readonly reason: unknown
  throwIfAborted(): void
  addEventListener(type: 'abort', listener: () => void, options?: { readonly once?: boolean }): void
  removeEventListener(type: 'abort', listener: () => void): void
}

/** An AbortController that creates its AbortSignal on first use, because creating one costs as much as a small call. */
export class LightAbort implements Cancellation {
  #real: AbortController | undefined
  #end: { readonly reason: unknown } | undefined
  #listeners: (() => void)[] = []

  get aborted(): boolean {
    return this.#end !== undefined
  }
  get reason(): unknown {
    return this.#end?.reason
  }

  /** Whether `signal` was read. */
  get hasSignal(): boolean {
    return this.#real !== undefined
  }

  /** Created on first use. */
  get signal(): AbortSignal {
    if (this.#real === undefined) {
      this.#real = new AbortController()
      if (this.#end !== undefined) this.#real.abort(this.#end.reason)
    }
    return this.#real.signal
  }

  throwIfAborted(): void {
    if (this.#end !== undefined) throw this.#end.reason
  }

  /** Calls each listener once, as with `once`. */
  addEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.push(listener)
  }
  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners = this.#listeners.filter(each => each !== listener)
  }

  abort(reason: unknown): void {
    if (this.#end !== undefined) return
    this.#end = { reason }
    const listeners = this.#listeners
    this.#listeners = []
    for (const listener of listeners) listener()
    this.#real?.abort(reason)
  }
}

/**
 * Rejects with `signal.reason` when the signal is or becomes aborted, else settles as `promise` does. Leaves no
 * listener.
 */
export function abortable<T>(promise: Promise<T>, signal: Cancellation | undefined): Promise<T> {
  if (signal === undefined) return promise
  const reason = (): Error => signal.reason as Error
  if (signal.aborted) return Promise.reject(reason())
  return new Promise<T>((resolve, reject) => {
    const onAbort = (): void => reject(reason())
    const settled =
      <V>(settle: (value: V) => void) =>
      (value: V): void => {
        signal.removeEventListener('abort', onAbort)
        settle(value)
      }
    signal.addEventListener('abort', onAbort, { once: true })
    promise.then(settled(resolve), settled<unknown>(reject))
  })
}

/** Resolves when the signal is or becomes aborted. */
export async function untilAborted(signal: Cancellation): Promise<void> {
  if (signal.aborted) return
  await new Promise<void>(resolve => signal.addEventListener('abort', () => resolve(), { once: true }))
}
