import { abortable } from '../../src/base/async/abort.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ObjectKind, StoreChange, StoreChanges } from './object-store.ts'

/**
 * Weight of the changes held: enough for an election at a thousand changes per second. Some megabytes at most, shared
 * with the state itself where that still has them.
 */
const HELD_WEIGHT_MAX = 4096
/** Changes of tasks are most of the history, and only readers that are a moment behind need them. */
const RECENT_MS = 60_000
/** Weight of the older changes, which the dashboard shows as events. */
const OLDER_WEIGHT_MAX = 512
/** Bytes of a secret or config that count as one change. */
const WEIGHT_BYTES = 1024

/**
 * The last changes, for readers that resume from a version. Readers have no queue: one that is slower than the history
 * gets `lagged`.
 */
export class ChangeHistory {
  #held: StoreChanges[] = []
  #weight = 0
  /** The first of #held, which have lost their tasks. */
  #older = { count: 0, weight: 0 }
  /** All changes but those of tasks are held after this version. */
  #startsAfter: number
  #tasksStartAfter = 0
  #latest: number
  #wake = createSignal()

  /** @param version of the initial state */
  constructor(version: number) {
    this.#startsAfter = version
    this.#latest = version
  }

  add(changes: StoreChanges): void {
    this.#held.push(changes)
    this.#weight += weightOf(changes)
    this.#latest = changes.version
    this.#dropTasksBefore(changes.atMs - RECENT_MS)
    while ((this.#weight > HELD_WEIGHT_MAX || this.#older.weight > OLDER_WEIGHT_MAX) && this.#held.length > 1)
      this.#dropOldest()
    this.#notify()
  }

  /** Drops everything after the state was replaced by one of this version. */
  restart(version: number): void {
    this.#held = []
    this.#weight = 0
    this.#older = { count: 0, weight: 0 }
    this.#tasksStartAfter = 0
    this.#startsAfter = version
    this.#latest = version
    this.#notify()
  }

  /** All changes that are held, oldest first. */
  all(): readonly StoreChanges[] {
    return this.#held.slice()
  }

  /** As ObjectStore.changesSince(). */
  since(version: number, kinds: readonly ObjectKind[] = []): readonly StoreChanges[] | undefined {
    if (version < this.#startOf(kinds)) return undefined
    return this.#held.slice(this.#held.findLastIndex(each => each.version <= version) + 1)
  }

  /** As ObjectStore.watchAfter(). Waits for a future version. */
  async *after(version: number, signal: AbortSignal, kinds: readonly ObjectKind[] = []): AsyncIterable<StoreChanges> {
    for (let seen = version; ;) {
      signal.throwIfAborted()
      if (seen < this.#startOf(kinds))
        throw new ShoalError(
          'resource-exhausted',
          'lagged',
          `changes after version ${seen} are no longer held, only those after ${this.#startOf(kinds)}; list again, ` +
            'then watch from now on',
        )
      const next =
        seen < this.#latest ? this.#held[this.#held.findLastIndex(each => each.version <= seen) + 1] : undefined
      if (next === undefined) {
        await abortable(this.#wake.fired, signal)
        continue
      }
      yield next
      seen = next.version
    }
  }

  #startOf(kinds: readonly ObjectKind[]): number {
    const needsTasks = kinds.length === 0 || kinds.includes('task')
    return Math.max(this.#startsAfter, needsTasks ? this.#tasksStartAfter : 0)
  }

  #dropTasksBefore(atMs: number): void {
    const older = this.#older
    for (let entry = this.#held[older.count]; entry && entry.atMs < atMs; entry = this.#held[older.count]) {
      const rest = { ...entry, changes: entry.changes.filter(({ kind }) => kind !== 'task') }
      if (rest.changes.length < entry.changes.length) this.#tasksStartAfter = entry.version
      this.#weight += weightOf(rest) - weightOf(entry)
      older.weight += weightOf(rest)
      if (rest.changes.length === 0) this.#held.splice(older.count, 1)
      else this.#held[older.count++] = rest
    }
  }

  #dropOldest(): void {
    const oldest = this.#held.shift()
    if (oldest === undefined) return
    this.#weight -= weightOf(oldest)
    this.#startsAfter = oldest.version
    if (this.#older.count === 0) return
    this.#older.count--
    this.#older.weight -= weightOf(oldest)
  }

  #notify(): void {
    const { fire } = this.#wake
    this.#wake = createSignal()
    fire()
  }
}

function weightOf({ changes }: StoreChanges): number {
  return changes.reduce((sum, change) => sum + 1 + Math.floor(dataBytesOf(change) / WEIGHT_BYTES), 0)
}

/** Size of the user's data in the object; the other fields are small. */
export function dataBytesOf({ kind, object }: StoreChange): number {
  if (kind === 'resource') return object.payload.length
  return kind === 'secret' || kind === 'config' ? (object.spec?.data.length ?? 0) : 0
}

interface Signal {
  readonly fired: Promise<void>
  readonly fire: () => void
}

function createSignal(): Signal {
  let fire = (): void => {}
  const fired = new Promise<void>(resolve => {
    fire = resolve
  })
  return { fired, fire }
}
