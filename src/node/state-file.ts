import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { ShoalError, messageOf } from '../base/errors.ts'
import { KeyRing } from '../platform/storage/key-ring.ts'
import { replaceFileSync } from '../system/replace-file.ts'

/** A JSON value on disk, replaced atomically. Mode 0600. */
export class StateFile<T> {
  readonly path: string
  readonly #ring: KeyRing

  /** @param ring encrypts the value while its encryption is on; absent: plain text */
  constructor(path: string, ring = new KeyRing()) {
    this.path = path
    this.#ring = ring
  }

  /**
   * @throws ShoalError `state-file-damaged` (internal) when the file exists but is not JSON; `seal-key-missing`
   * (failed-precondition)
   */
  read(): T | undefined {
    if (!existsSync(this.path)) return undefined
    const text = this.#ring.open(readFileSync(this.path, 'utf8'), basename(this.path))
    try {
      return JSON.parse(text) as T
    } catch (cause) {
      throw new ShoalError(
        'internal',
        'state-file-damaged',
        `${this.path} cannot be read (${messageOf(cause)}); restore it from a backup, or move it away to give up ` +
          'what it says',
        { cause },
      )
    }
  }

  /** Durable when it returns. */
  write(value: T): void {
    mkdirSync(dirname(this.path), { recursive: true, mode: 0o700 })
    replaceFileSync(this.path, this.#ring.seal(JSON.stringify(value, null, 1), basename(this.path)), { sync: true })
  }

  /** Writes the value again if it is not encrypted with the ring's current key. */
  reseal(): void {
    if (!existsSync(this.path) || this.#ring.isCurrent(readFileSync(this.path, 'utf8'))) return
    const value = this.read()
    if (value !== undefined) this.write(value)
  }

  remove(): void {
    rmSync(this.path, { force: true })
  }
}
