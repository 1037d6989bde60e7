/** Of all stacks together. The least recently noted entry goes. */
const ENTRIES_MAX = 4_096

/** What the builds of each stack have shown to be theirs, until the daemon ends. */
export class StackMemory<T> {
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
