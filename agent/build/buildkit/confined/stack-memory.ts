/** Limit of a PerStackCache across all stacks. The least recently written entry is evicted. */
const ENTRIES_MAX = 4_096

/** An in-memory record of what each stack's builds have proved that they may access. */
export class PerStackCache<T> {
  readonly #entries = new Map<string, T>()

  get(stack: string, key: string): T | undefined {
    return this.#entries.get(`${stack}:${key}`)
  }

  set(stack: string, key: string, value: T): void {
    this.#entries.delete(`${stack}:${key}`)
    this.#entries.set(`${stack}:${key}`, value)
    const [oldest = ''] = this.#entries.keys()
    if (this.#entries.size > ENTRIES_MAX) this.#entries.delete(oldest)
  }
}
