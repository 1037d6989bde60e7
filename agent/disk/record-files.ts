import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { isDiskFull, messageOf } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { damagedRecord, diskFull, parseRecord, writeDurablySync } from './durable-file.ts'

/** Suffix of the file with the entries appended to a record. */
const APPENDED = '.changes'

/**
 * A folder of JSON records, one file each. Writes are atomic. With `durable` they survive a power failure; without it
 * only a crash of the process, which is enough for state that a reboot invalidates.
 */
export class RecordFiles<T> {
  readonly #folder: string
  readonly #durable: boolean
  readonly #isReadOnly: boolean
  readonly #logger: Logger
  readonly #isSound: (name: string, record: T) => boolean

  /** @param options.isSound whether a parsed value has the fields of such a record */
  constructor(
    folder: string,
    options: {
      readonly durable: boolean
      /** Another process writes the records, so its temporary files must stay. */
      readonly isReadOnly?: boolean
      readonly logger: Logger
      readonly isSound: (name: string, record: T) => boolean
    },
  ) {
    this.#folder = folder
    this.#durable = options.durable
    this.#logger = options.logger
    this.#isSound = options.isSound
    this.#isReadOnly = options.isReadOnly === true
    if (!this.#isReadOnly) mkdirSync(folder, { recursive: true, mode: 0o700 })
  }

  /**
   * Loads all records by name. Removes the temporary files of a crash; logs damaged records and leaves them (D-251).
   */
  load(): Map<string, T> {
    const records = new Map<string, T>()
    for (const file of readdirSync(this.#folder)) {
      const path = join(this.#folder, file)
      const isAppended = file.endsWith(APPENDED) && existsSync(path.replace(/\.changes$/, '.json'))
      if (isAppended) continue
      if (!file.endsWith('.json')) {
        if (!this.#isReadOnly) rmSync(path, { force: true })
        continue
      }
      try {
        const name = file.slice(0, -'.json'.length)
        records.set(name, this.#read(path, name))
      } catch (err) {
        this.#logger.error('a record of the networks is damaged; what it describes is not there', {
          path,
          reason: messageOf(err),
        })
      }
    }
    return records
  }

  #read(path: string, name: string): T {
    const record = parseRecord<T>(path, readFileSync(path, 'utf8'))
    if (!this.#isSound(name, record)) throw damagedRecord(path)
    return record
  }

  /**
   * Replaces a record, and discards what was appended to it.
   * @returns its length
   * @throws ShoalError `disk-full` (resource-exhausted); the record stays as it was
   */
  write(name: string, record: T): number {
    const path = join(this.#folder, `${name}.json`)
    const text = JSON.stringify(record)
    writeDurablySync(path, text, { sync: this.#durable })
    rmSync(this.#appendedPath(name), { force: true })
    return text.length
  }

  /**
   * Appends a line of JSON to the record. Not supported for durable records.
   * @throws ShoalError `disk-full` (resource-exhausted)
   */
  append(name: string, line: string): void {
    const path = this.#appendedPath(name)
    try {
      appendFileSync(path, `${line}\n`, { mode: 0o600 })
    } catch (cause) {
      throw isDiskFull(cause) ? diskFull(path, cause) : cause
    }
  }

  /** The entries appended to a record, without a last line that a crash or a full disk cut off. */
  appended(name: string): readonly unknown[] {
    const path = this.#appendedPath(name)
    if (!existsSync(path)) return []
    return readFileSync(path, 'utf8')
      .split('\n')
      .flatMap(line => {
        try {
          return [JSON.parse(line) as unknown]
        } catch {
          return []
        }
      })
  }

  remove(name: string): void {
    rmSync(join(this.#folder, `${name}.json`), { force: true })
    rmSync(this.#appendedPath(name), { force: true })
  }

  #appendedPath(name: string): string {
    return join(this.#folder, `${name}${APPENDED}`)
  }
}
