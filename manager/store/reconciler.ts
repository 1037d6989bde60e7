import type { StoreChange, StoreTx, StoreView, StoreWrite } from './object-store.ts'

/** The writes of a decision. `wakeAtMs` (wall clock): decide on this key again then, even if nothing changes. */
export interface Decision {
  readonly writes: readonly StoreWrite[]
  /** Runs after the writes, for a change that needs the checks of a user's request. */
  readonly change?: (tx: StoreTx) => void
  readonly wakeAtMs?: number
  /** Lines for the manager's log, once the writes are committed. */
  readonly notes?: readonly { readonly message: string; readonly fields: Readonly<Record<string, unknown>> }[]
}

/**
 * A control loop as a pure decider; manager/loop.ts drives it: watch -> keyed queue -> decide -> store.update. Deciding
 * again after the writes are applied yields no writes. All it needs is in the view or the arguments; ids of new objects
 * come from a generator handed to its constructor. A stale write drops the whole decision and the key is worked again.
 */
export interface Reconciler {
  readonly name: string
  /** All keys, for the start of a leadership and after a restored snapshot. */
  keys(view: StoreView): Iterable<string>
  /** The keys that one change concerns. */
  keysOf(change: StoreChange, view: StoreView): Iterable<string>
  decide(view: StoreView, key: string, nowMs: number): Decision
}
