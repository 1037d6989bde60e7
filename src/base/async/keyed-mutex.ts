import { Mutex } from './mutex.ts'

/** A mutex for each key. Idle keys use no memory. */
export class KeyedMutex {
  readonly #held = new Map<string, { readonly mutex: Mutex; waiting: number }>()

  async run<T>(key: string, work: () => Promise<T>): Promise<T> {
    const held = this.#held.get(key) ?? { mutex: new Mutex(), waiting: 0 }
    this.#held.set(key, held)
    held.waiting++
    try {
      return await held.mutex.run(work)
    } finally {
      if (--held.waiting === 0) this.#held.delete(key)
    }
  }
}
