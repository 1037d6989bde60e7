import type { RegistryAnswer, RegistryQuestion } from '../../../api/generated/image-updates.ts'
import { abortable } from '../../../base/async/abort.ts'
import { Wakeup } from '../../../base/async/wakeup.ts'
import type { Clock } from '../../../base/clock.ts'

interface CachedResult extends LookupResult {
  /** When the lookup started. Monotonic, like all times in the cache. */
  readonly queriedAtMs: number
}
interface CacheEntry {
  readonly result: Promise<CachedResult>
  readonly queriedAtMs: number
  keepUntilMs: number
  state: 'open' | 'answered' | 'failed'
}

/** Caches registry lookups, including failures, so that services with the same image and credentials share them. */
export class RegistryCache {
  readonly #entries = new Map<string, CacheEntry>()
  readonly #query: QueryRegistry
  readonly #clock: Clock

  constructor(query: QueryRegistry, clock: Clock) {
    this.#query = query
    this.#clock = clock
  }

  /**
   * @param sinceMs results cached before this time are fetched again, unless they are immutable
   * @param keepMs how long to keep the entry; the caller's next use comes within this time
   */
  async get(lookup: Lookup, sinceMs: number, keepMs: number, signal: AbortSignal): Promise<CachedResult> {
    const { topic, reference, registryAuth } = lookup
    const key = `${topic} ${reference} ${registryAuth}`
    const known = this.#entries.get(key)
    const isImmutable = (topic === 'manifests' || topic === 'created') && known?.state !== 'failed'
    const entry =
      known !== undefined && (isImmutable || known.queriedAtMs >= sinceMs) ? known : this.#startLookup(lookup, signal)
    entry.keepUntilMs = Math.max(entry.keepUntilMs, this.#clock.monotonicMs() + keepMs)
    this.#entries.set(key, entry)
    return entry.result
  }

  evictExpired(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [key, { keepUntilMs, state }] of this.#entries)
      if (state !== 'open' && keepUntilMs < nowMs) this.#entries.delete(key)
  }

  #startLookup(lookup: Lookup, signal: AbortSignal): CacheEntry {
    const queriedAtMs = this.#clock.monotonicMs()
    const result = this.#query(lookup, signal).then(found => {
      entry.state = found.error === '' ? 'answered' : 'failed'
      return { ...found, queriedAtMs }
    })
    const entry: CacheEntry = { result, queriedAtMs, keepUntilMs: 0, state: 'open' }
    return entry
  }
}

type Lookup = Omit<RegistryQuestion, 'id'>
export type LookupResult = Omit<RegistryAnswer, 'id'>
export type QueryRegistry = (lookup: Lookup, signal: AbortSignal) => Promise<LookupResult>

/** Forwards registry lookups to this host's daemon, which has the registry client and its settings. */
export class RegistryRelay {
  readonly #pending = new Map<number, { readonly lookup: Lookup; readonly resolve: (answer: LookupResult) => void }>()
  readonly #wakeup: Wakeup
  #lastId: number

  constructor(clock: Clock) {
    this.#wakeup = new Wakeup(clock)
    // Ids start from the clock, so that a late result from an earlier leader term matches no lookup.
    this.#lastId = Math.floor(clock.nowMs()) * 1_000
  }

  /** Runs a lookup through the daemon. If the daemon is disconnected, waits until it is back. */
  readonly query: QueryRegistry = async (lookup, signal) => {
    const id = ++this.#lastId
    try {
      const answered = new Promise<LookupResult>(resolve => this.#pending.set(id, { lookup, resolve }))
      this.#wakeup.wake()
      return await abortable(answered, signal)
    } finally {
      this.#pending.delete(id)
    }
  }

  /** Streams lookups to the daemon, starting with all pending ones, since a reconnected daemon may have lost them. */
  async *pendingLookups(signal: AbortSignal): AsyncIterable<RegistryQuestion> {
    for (let sentId = 0; ;) {
      const next = [...this.#pending].find(([id]) => id > sentId)
      if (next === undefined) await this.#wakeup.wait(signal)
      else yield { ...next[1].lookup, id: (sentId = next[0]) }
    }
  }

  answer({ id, ...answer }: RegistryAnswer): void {
    this.#pending.get(id)?.resolve(answer)
  }
}
