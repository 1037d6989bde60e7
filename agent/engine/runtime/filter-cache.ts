import { existsSync, readFileSync } from 'node:fs'
import type { Clock } from '../../../src/base/clock.ts'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { compactFilter } from './compact-filter.ts'

/** How long a container start waits for a concurrent one to compile the same seccomp filter. */
const COMPILE_WAIT_MS = 1_000

/** Seccomp filters that the runtime compiled, by their rules. Compiling takes half of crun's time (D-213). */
export class FilterCache {
  readonly #clock: Clock
  readonly #filters = new Map<string, string>()
  /** Container starts that are compiling a filter, by key. These promises never reject. */
  readonly #compiling = new Map<string, Promise<void>>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Calls `start` with the cached filter for these rules, in base64. On a miss it gets undefined, and the runtime
   * compiles the filter to `path`. Concurrent starts with the same new rules wait for the first one.
   */
  async start<T>(rules: unknown, path: string, start: (filter: string | undefined) => Promise<T>): Promise<T> {
    const key = sha256Hex(JSON.stringify(rules))
    const other = this.#compiling.get(key)
    if (other !== undefined) await this.#waitFor(other)
    const filter = this.#filters.get(key)
    if (filter !== undefined) return start(filter)
    const started = start(undefined).then(result => {
      if (existsSync(path)) this.#filters.set(key, compactFilter(readFileSync(path)).toString('base64'))
      return result
    })
    const forget = (): void => void this.#compiling.delete(key)
    this.#compiling.set(key, started.then(forget, forget))
    return started
  }

  async #waitFor(compiling: Promise<void>): Promise<void> {
    const done = new AbortController()
    await Promise.race([compiling, this.#clock.sleep(COMPILE_WAIT_MS, done.signal).catch(() => undefined)])
    done.abort(new Error('the filter is compiled'))
  }
}
