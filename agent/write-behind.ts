import type { Logger } from '../src/base/logger.ts'
import { messageOf } from '../src/base/errors.ts'
import type { KvStore, KvWrite } from '../src/base/storage.ts'

/** Writes to a store that may be on a full disk. Failed writes stay in memory and are retried with the next write. */
export class WriteBehind {
  readonly #kv: KvStore
  readonly #logger: Logger
  /** The newest write of each key, until it has succeeded. */
  readonly #unwritten = new Map<string, KvWrite>()
  #problem: string | undefined
  /** While writes fail, they run one at a time, so that a retried older value cannot overwrite a newer one. */
  #lastRetry: Promise<unknown> | undefined

  constructor(kv: KvStore, logger: Logger) {
    this.#kv = kv
    this.#logger = logger
  }

  /** Why some writes are only in memory; undefined if none is. */
  get problem(): string | undefined {
    return this.#problem
  }

  /** @returns false if the writes are only in memory */
  async write(writes: readonly KvWrite[], durable = true): Promise<boolean> {
    for (const write of writes) this.#unwritten.set(write.key, write)
    if (this.#problem === undefined && this.#lastRetry === undefined) return this.#tryWrite(writes, durable)
    const retry = Promise.resolve(this.#lastRetry).then(async () => this.#retryUnwritten())
    this.#lastRetry = retry
    const isWritten = await retry
    if (this.#lastRetry === retry) this.#lastRetry = undefined
    return isWritten
  }

  async #retryUnwritten(): Promise<boolean> {
    if (!(await this.#tryWrite([...this.#unwritten.values()], true))) return false
    if (this.#problem !== undefined) this.#logger.info('the state of tasks is stored again')
    this.#problem = undefined
    return true
  }

  async #tryWrite(writes: readonly KvWrite[], durable: boolean): Promise<boolean> {
    try {
      if (writes.length > 0) await this.#kv.batch(writes, { durable })
    } catch (err) {
      if (this.#problem === undefined)
        this.#logger.error('cannot store the state of tasks; it stays in memory', { err })
      this.#problem ??= messageOf(err)
      return false
    }
    for (const write of writes) if (this.#unwritten.get(write.key) === write) this.#unwritten.delete(write.key)
    return true
  }
}
