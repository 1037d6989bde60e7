import type { ClientRequest } from '../../src/api/generated/raft.ts'
import type { Cancellation } from '../../src/base/async/abort.ts'
import { hasCode, ShoalError } from '../../src/base/errors.ts'
import type { AdmissionHooks } from './admission-hooks.ts'
import type { StoreTx } from './object-store.ts'
import type { ProposalDraft } from './proposer.ts'
import type { StoreState } from './store-state.ts'
import { actionOf, foldWrite, StoreTransaction, type PendingWrite } from './store-transaction.ts'

/**
 * Writes after which no further update joins a log entry (swarmkit's figure): keeps entries small, while one update can
 * have any size.
 */
const GROUP_WRITES_MAX = 200
/** Waiting updates. More concurrent callers mean that consensus does not keep up. */
const WAITING_UPDATES_MAX = 10_000
/** Retries of an update that another leader's entry has invalidated. More than two are rare. */
const RERUNS_MAX = 5
/** Log entries in flight, each computed on the one before. More gain nothing. */
const UNDER_WAY_MAX = 3
/** Updates after which the queue waits for all entries in flight, and drops the presumed state. */
const PRESUMED_UPDATES_MAX = 2000

interface QueuedUpdate {
  readonly sequence: number
  readonly change: (tx: StoreTx) => unknown
  readonly signal: Cancellation | undefined
  readonly resolve: (value: unknown) => void
  readonly reject: (error: unknown) => void
  reruns: number
}

/** Result of an update, which its caller gets once the state that it ran on is committed. */
type Outcome = { readonly value: unknown } | { readonly error: unknown }

interface Group {
  readonly updates: readonly (readonly [update: QueuedUpdate, outcome: Outcome])[]
  readonly writes: ReadonlyMap<string, PendingWrite>
  readonly requests: readonly ClientRequest[]
  /** The pending versions of the group, in descending order. */
  readonly firstVersion: number
  readonly lastVersion: number
}

/** The state after all entries in flight are applied. */
interface Presumed {
  state: StoreState
  /** Id of the last proposal in flight. */
  requestId: string
  updates: number
  readonly results: Map<string, string>
  /** Committed versions by their former pending ones. */
  readonly versions: Map<number, number>
}

/** Dependencies of UpdateQueue. */
export interface UpdateQueueOptions {
  readonly hooks: readonly AdmissionHooks[]
  /** The newest applied state. */
  readonly state: () => StoreState
  /** The result of a request in the applied state. */
  readonly resultOf: (requestId: string) => string | undefined
  readonly newRequestId: () => string
  /** Commits a log entry. Resolves to its index, or to undefined when it did not apply. */
  readonly commit: (draft: ProposalDraft) => Promise<number | undefined>
}

/**
 * Serialises updates with group commit. Updates of one turn of the event loop share a log entry, and while entries are
 * in flight the next ones are computed on their presumed result. Callers get a result only once its state is committed.
 * When an entry does not apply or is lost, neither do the entries after it, and their updates run again.
 */
export class UpdateQueue {
  readonly #options: UpdateQueueOptions
  #waiting: QueuedUpdate[] = []
  #presumed: Presumed | undefined
  #underWay = 0
  /** Whether the last group in flight was applied. */
  #last: Promise<boolean> = Promise.resolve(true)
  #wake: () => void = () => {}
  #pump: Promise<void> = Promise.resolve()
  #isWorking = false
  #mustWait = false
  #sequence = 0
  #pendingVersion = 0
  #groupUpdatesMax = Number.POSITIVE_INFINITY

  constructor(options: UpdateQueueOptions) {
    this.#options = options
  }

  /** As ObjectStore.update. */
  run<T>(change: (tx: StoreTx) => T, signal?: Cancellation): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const fail: (error: unknown) => void = reject
      signal?.throwIfAborted()
      if (this.#waiting.length >= WAITING_UPDATES_MAX) {
        throw new ShoalError(
          'resource-exhausted',
          'store-overloaded',
          `${WAITING_UPDATES_MAX} changes of the cluster's state are waiting; try again later`,
        )
      }
      // A cancelled caller is rejected at once, even while its change is being committed.
      const onAbort = (): void => fail(signal?.reason)
      signal?.addEventListener('abort', onAbort, { once: true })
      this.#waiting.push({
        sequence: this.#sequence++,
        change,
        signal,
        reruns: 0,
        resolve: value => {
          signal?.removeEventListener('abort', onAbort)
          resolve(value as T)
        },
        reject: error => {
          signal?.removeEventListener('abort', onAbort)
          fail(error)
        },
      })
      if (this.#isWorking) this.#wake()
      else this.#pump = this.#work()
    })
  }

  /** Resolves when no entry is in flight. */
  async idle(): Promise<void> {
    await this.#pump
  }

  async #work(): Promise<void> {
    this.#isWorking = true
    // Wait for other updates of the same turn.
    await Promise.resolve()
    while (this.#waiting.length > 0 || this.#underWay > 0) {
      if (this.#waiting.length > 0 && !this.#isFull()) this.#begin(this.#nextGroup())
      else
        await new Promise<void>(resolve => {
          this.#wake = resolve
        })
    }
    // In the same turn as the last check of the queue: an update that came between would wait forever.
    this.#isWorking = false
  }

  #isFull(): boolean {
    if (this.#underWay === 0) return false
    return this.#mustWait || this.#underWay >= UNDER_WAY_MAX || (this.#presumed?.updates ?? 0) >= PRESUMED_UPDATES_MAX
  }

  #nextGroup(): Group {
    const updates: (readonly [QueuedUpdate, Outcome])[] = []
    const writes = new Map<string, PendingWrite>()
    const requests: ClientRequest[] = []
    const presumed = (this.#presumed ??= {
      state: this.#options.state(),
      requestId: '',
      updates: 0,
      results: new Map(),
      versions: new Map(),
    })
    const firstVersion = this.#pendingVersion - 1
    while (writes.size < GROUP_WRITES_MAX && updates.length < this.#groupUpdatesMax) {
      const update = this.#waiting.shift()
      if (update === undefined) break
      if (update.signal?.aborted === true) continue
      const tx = this.#transaction(presumed)
      const outcome = outcomeOf(update, tx)
      updates.push([update, outcome])
      presumed.updates += 1
      if ('error' in outcome || tx.writes.size === 0) continue
      for (const write of tx.writes.values()) foldWrite(writes, write)
      for (const [id, objectId] of tx.claims) {
        presumed.results.set(id, objectId)
        requests.push({ id, objectId })
      }
      presumed.state = tx.state
    }
    return { updates, writes, requests, firstVersion, lastVersion: this.#pendingVersion }
  }

  #transaction(presumed: Presumed): StoreTransaction {
    this.#pendingVersion -= 1
    return new StoreTransaction(presumed.state, {
      hooks: this.#options.hooks,
      pendingVersion: this.#pendingVersion,
      committedVersion: version => presumed.versions.get(version) ?? version,
      resultOf: id => presumed.results.get(id) ?? this.#options.resultOf(id),
    })
  }

  /** Never rejects: errors go to the callers of the updates. */
  #begin(group: Group): void {
    const before = this.#last
    this.#underWay += 1
    this.#last = this.#perform(group, before).then(isApplied => {
      this.#underWay -= 1
      if (!isApplied) this.#mustWait = true
      if (this.#underWay === 0) {
        this.#presumed = undefined
        this.#mustWait = false
        this.#last = Promise.resolve(true)
      }
      this.#wake()
      return isApplied
    })
  }

  async #perform(group: Group, before: Promise<boolean>): Promise<boolean> {
    try {
      const isApplied = group.writes.size === 0 ? await before : await this.#commit(group)
      if (isApplied) for (const [update, outcome] of group.updates) settle(update, outcome)
      else this.#again(group)
      return isApplied
    } catch (error) {
      this.#failed(group, error)
      return false
    }
  }

  async #commit(group: Group): Promise<boolean> {
    const presumed = this.#presumed as Presumed
    const after = presumed.requestId
    const requestId = this.#options.newRequestId()
    presumed.requestId = requestId
    const index = await this.#options.commit({
      requestId,
      after,
      actions: [...group.writes.values()].map(actionOf),
      requests: group.requests,
    })
    if (index === undefined) return false
    for (let version = group.firstVersion; version >= group.lastVersion; version--)
      presumed.versions.set(version, index)
    this.#groupUpdatesMax = Number.POSITIVE_INFINITY
    return true
  }

  #again(group: Group): void {
    const again = group.updates.map(([update]) => update)
    for (const update of again) update.reruns += 1
    for (const update of again)
      if (update.reruns > RERUNS_MAX)
        update.reject(new ShoalError('unknown', 'out-of-sequence', 'update out of sequence'))
    this.#waitAgain(again.filter(update => update.reruns <= RERUNS_MAX))
  }

  /** An entry that is too large is split into single updates, so that only the one at fault fails. */
  #failed(group: Group, error: unknown): void {
    if (hasCode(error, 'entry-too-large') && group.updates.length > 1) {
      this.#groupUpdatesMax = 1
      this.#waitAgain(group.updates.map(([update]) => update))
      return
    }
    for (const [update] of group.updates) update.reject(error)
  }

  #waitAgain(updates: readonly QueuedUpdate[]): void {
    this.#waiting = [...updates, ...this.#waiting].sort((a, b) => a.sequence - b.sequence)
  }
}

function outcomeOf({ change }: QueuedUpdate, tx: StoreTransaction): Outcome {
  try {
    return { value: change(tx) }
  } catch (error) {
    return { error }
  }
}

function settle(update: QueuedUpdate, outcome: Outcome): void {
  if ('error' in outcome) update.reject(outcome.error)
  else update.resolve(outcome.value)
}
