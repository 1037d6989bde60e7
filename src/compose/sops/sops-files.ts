import { sha256Hex } from '../../system/sha256.ts'
import { dataKey } from './data-key.ts'
import { decryptDocument } from './decrypt-document.ts'
import type { Identities } from './identities.ts'
import { readDocument, SopsFault, type SopsDocument } from './sops-document.ts'

/**
 * Decrypts sops files in memory. The loader is synchronous but the age library is not, so open() only queues a new
 * file, and run() decrypts the queue and then repeats the work.
 */
export class SopsFiles {
  /** Decrypted values that a message could quote. */
  readonly quotable: Set<string>
  readonly #opened = new Map<string, SopsDocument | string>()
  readonly #waiting = new Map<string, Uint8Array>()
  readonly #find: () => Promise<Identities>
  #identities: Promise<Identities> | undefined

  /** @param find called once, and only if a file is encrypted */
  constructor(find: () => Promise<Identities>, quotable = new Set<string>()) {
    this.#find = find
    this.quotable = quotable
  }

  /** Call only inside run(). @returns the decrypted file, or an error message */
  open(bytes: Uint8Array): SopsDocument | string {
    const id = sha256Hex(bytes)
    const opened = this.#opened.get(id)
    if (opened === undefined) this.#waiting.set(id, bytes)
    return opened ?? 'it is not decrypted yet'
  }

  /** @param work must have no side effects, because it may be repeated */
  async run<T>(work: () => T): Promise<T> {
    for (;;) {
      try {
        const result = work()
        if (this.#waiting.size === 0) return result
      } catch (error) {
        if (this.#waiting.size === 0) throw error
      }
      for (const [id, bytes] of this.#waiting) {
        this.#waiting.delete(id)
        this.#opened.set(id, await this.#decrypt(bytes))
      }
    }
  }

  async #decrypt(bytes: Uint8Array): Promise<SopsDocument | string> {
    try {
      const document = readDocument(bytes)
      return decryptDocument(
        document,
        await dataKey(document.metadata, async () => (this.#identities ??= this.#find())),
      )
    } catch (error) {
      if (error instanceof SopsFault) return error.message
      throw error
    }
  }
}
