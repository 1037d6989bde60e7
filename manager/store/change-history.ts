import { abortable } from '../../src/base/abort.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { StoreChange, StoreChanges } from './object-store.ts'

/**
 * Weight of the changes held: enough for an election at a thousand changes per second. Some megabytes at most, shared
 * with the state itself where that still has them.
 */
const HELD_WEIGHT_MAX = 4096
/** Bytes of a secret or config that count as one change. */
const WEIGHT_BYTES = 1024

/**
 * The last changes, for readers that resume from a version. Readers have no queue: one that is slower than the history
 * gets `lagged`.
 */
export class ChangeHistory {
  #held: StoreChanges[] = []
  #weight = 0
  /** All changes after this version are held. */
  #startsAfter: number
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
    while (this.#weight > HELD_WEIGHT_MAX && this.#held.length > 1) {
      const oldest = this.#held.shift()
      if (oldest === undefined) break
      this.#weight -= weightOf(oldest)
      this.#startsAfter = oldest.version
    }
    this.#notify()
  }

  /** Drops everything after the state was replaced by one of this version. */
  restart(version: number): void {
    this.#held = []
    this.#weight = 0
    this.#startsAfter = version
    this.#latest = version
    this.#notify()
  }

  /** All changes that are held, oldest first. */
  all(): readonly StoreChanges[] {
    return this.#held.slice()
  }

  /** The changes after `version`, in order and without a gap; undefined when not all of them are held. */
  since(version: number): readonly StoreChanges[] | undefined {
    if (version < this.#startsAfter) return undefined
    return this.#held.slice(this.#held.findLastIndex(each => each.version <= version) + 1)
  }

  /**
   * Streams the changes after `version`, in order and without a gap, until the signal aborts. Waits for a future
   * version.
   * @throws ShoalError `lagged` (resource-exhausted)
   */
  async *after(version: number, signal: AbortSignal): AsyncIterable<StoreChanges> {
    for (let seen = version; ;) {
      signal.throwIfAborted()
      if (seen < this.#startsAfter)
        throw new ShoalError(
          'resource-exhausted',
          'lagged',
          `changes after version ${seen} are no longer held, only those after ${this.#startsAfter}; list again, ` +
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
