import type { Proposal } from '../../src/api/generated/raft.ts'
import type { RaftMember } from '../../src/api/generated/raft.ts'
import type { Cancellation } from '../../src/base/async/abort.ts'
import { channelUntil, type Channel } from '../../src/base/async/channel.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { isSameData } from '../../src/base/same-data.ts'
import type { KvStore } from '../../src/base/storage.ts'
import type { AdmissionHooks } from './admission-hooks.ts'
import { applyProposal } from './apply-proposal.ts'
import { ChangeHistory } from './change-history.ts'
import type {
  ObjectKind,
  ObjectStore,
  StoreChange,
  StoreChanges,
  StoreCommit,
  StoreTx,
  StoreView,
} from './object-store.ts'
import { ProposalAssembler } from './proposal-assembler.ts'
import type { ProposalDraft, Proposer } from './proposer.ts'
import { RecentRequests, requestText } from './recent-requests.ts'
import { readSnapshot, writeSnapshot, type StagedState } from './snapshot-records.ts'
import { StatePersister } from './state-persister.ts'
import { OBJECT_KINDS } from './store-object.ts'
import { StoreState } from './store-state.ts'
import { StoreTransaction } from './store-transaction.ts'
import { UpdateQueue } from './update-queue.ts'

/** Commits that a watcher may fall behind: some seconds of a busy leader, and some megabytes at most. */
const WATCH_COMMITS_MAX = 1024
/**
 * Requests kept to detect repeats. A client retries for up to twenty seconds, in each of which a busy leader answers
 * some hundred requests.
 */
export const REQUESTS_MAX = 16_384

/** Scheduling of the store's work within the process. */
export interface StoreTurns {
  /** Awaited between pieces of long work, so that other work gets its turn. */
  readonly pause?: () => Promise<void>
  /** Defers work until after the answer to a change, such as notifying watchers. In order; by default at once. */
  readonly later?: ((work: () => void) => void) | undefined
}

/** The raft members, for the header of a snapshot. */
export interface SnapshotMembers {
  readonly members: readonly RaftMember[]
  readonly removed: readonly number[]
}

/**
 * The replicated state of this manager. Consensus feeds it (applyCommitted, install); components read and change it as
 * an ObjectStore. Open it, pass it to the raft node, then attach() the node as its proposer. The caller owns `kv` and
 * disposes it after the store.
 */
export class ReplicatedStore implements ObjectStore, AsyncDisposable {
  readonly hooks: readonly AdmissionHooks[]
  #state: StoreState
  #requests: RecentRequests
  readonly #assembler = new ProposalAssembler()
  #proposer: Proposer | undefined
  readonly #persister: StatePersister | undefined
  /** Each watcher with the version at which it began. */
  readonly #watchers = new Map<Channel<StoreCommit>, number>()
  readonly #history: ChangeHistory
  readonly #updates: UpdateQueue
  readonly #stop = new AbortController()
  readonly #later: NonNullable<StoreTurns['later']>
  #proposing = 0
  readonly #refused = new Set<number>()

  private constructor(
    state: StoreState,
    requests: readonly string[],
    persister: StatePersister | undefined,
    hooks: readonly AdmissionHooks[],
    later: StoreTurns['later'] = work => work(),
  ) {
    this.hooks = hooks
    this.#later = later
    this.#state = state
    this.#requests = new RecentRequests(REQUESTS_MAX, requests)
    this.#persister = persister
    this.#history = new ChangeHistory(state.version)
    this.#updates = new UpdateQueue({
      hooks,
      state: () => this.#state,
      resultOf: id => this.#requests.resultOf(id),
      newRequestId: () => this.#proposer?.newRequestId() ?? '',
      commit: draft => this.#commit(draft),
    })
  }

  /** An empty store without a disk. */
  static inMemory(hooks: readonly AdmissionHooks[] = []): ReplicatedStore {
    return new ReplicatedStore(StoreState.empty(), [], undefined, hooks)
  }

  /**
   * Loads the stored state.
   * @throws ShoalError `state-damaged` (internal) when it is incomplete
   */
  static async open(
    kv: KvStore,
    { pause = async () => {}, later }: StoreTurns = {},
    hooks: readonly AdmissionHooks[] = [],
  ): Promise<ReplicatedStore> {
    const { persister, state, requests } = await StatePersister.open({ kv, pause, requestsMax: REQUESTS_MAX })
    return new ReplicatedStore(state, requests, persister, hooks, later)
  }

  /** Sets the proposer. Once, before the first update. */
  attach(proposer: Proposer): void {
    this.#proposer = proposer
  }

  view(): StoreView {
    return this.#state
  }

  update<T>(change: (tx: StoreTx) => T, signal?: Cancellation): Promise<T> {
    const { signal: stop } = this.#stop
    return stop.aborted ? Promise.reject(stop.reason as Error) : this.#updates.run(change, signal)
  }

  rehearse<T>(change: (tx: StoreTx) => T): T {
    const context = { pendingVersion: -1, committedVersion: (version: number) => version, resultOf: () => undefined }
    return change(new StoreTransaction(this.#state, { ...context, hooks: this.hooks }))
  }

  watch(signal: AbortSignal): AsyncIterable<StoreCommit> {
    const channel = channelUntil<StoreCommit>(signal, WATCH_COMMITS_MAX, ended => this.#watchers.delete(ended))
    this.#watchers.set(channel, this.#state.version)
    return channel
  }

  watchAfter(version: number, signal: AbortSignal, kinds?: readonly ObjectKind[]): AsyncIterable<StoreChanges> {
    return this.#history.after(version, AbortSignal.any([signal, this.#stop.signal]), kinds)
  }
  changesSince(version: number, kinds?: readonly ObjectKind[]): readonly StoreChanges[] | undefined {
    return this.#history.since(version, kinds)
  }
  /** The last changes since this process started, oldest first; those of tasks only of the last minute. */
  recentChanges(): readonly StoreChanges[] {
    return this.#history.all()
  }

  get objectCount(): number {
    return OBJECT_KINDS.reduce((sum, kind) => sum + this.#state.count(kind), 0)
  }

  /** Raft index up to which all entries are applied. */
  get appliedIndex(): number {
    return this.#state.version
  }

  /**
   * Applies the committed entry `index`. Called in log order, for entries of all proposers; `undefined` is an entry of
   * raft itself. Entries at or below appliedIndex were applied before a restart, and are skipped. While parts of a
   * large proposal are missing, appliedIndex stays before the first part, so that the log keeps them.
   */
  applyCommitted(index: number, entry: Proposal | undefined): void {
    if (index <= this.#state.version) return
    const proposal = this.#assembler.add(entry)
    if (proposal === 'incomplete') return
    const isRepeat = proposal !== undefined && proposal.requestId !== '' && this.#requests.has(proposal.requestId)
    const applied =
      proposal === undefined || isRepeat
        ? undefined
        : applyProposal(this.#state, index, proposal, id => this.#requests.has(id))
    if (proposal === undefined || applied === undefined) {
      if (this.#proposing > 0 && proposal !== undefined && !isRepeat) this.#refused.add(index)
      this.#state = this.#state.at(index)
      return
    }
    const requests = proposal.requests.map(({ id, objectId }) => requestText(id, objectId))
    if (proposal.requestId !== '') requests.push(proposal.requestId)
    for (const request of requests) this.#requests.add(request)
    this.#state = applied.state
    this.#persister?.add(index, applied.changes, requests)
    this.#history.add({ version: index, atMs: proposal.proposedAtMs, changes: applied.changes })
    this.#publish({
      view: applied.state,
      changes: applied.changes,
      isVersionOnly: applied.changes.every(isSameService),
    })
  }

  /** The present state as encoded SnapshotRecords: a header, then objects. Later changes are not included. */
  snapshot(members: SnapshotMembers): AsyncIterable<Uint8Array> {
    return writeSnapshot(this.#state, { ...members, recentRequestIds: this.#requests.list() })
  }

  /** Reads a snapshot without installing it. @throws ShoalError `snapshot-malformed` (invalid-argument) */
  async stage(records: AsyncIterable<Uint8Array>): Promise<StagedState> {
    return readSnapshot(records)
  }

  /**
   * Replaces everything by a staged snapshot; durable when it resolves. Watchers get `changes: 'all'`.
   * @param note stored with it; note() returns it after a restart
   */
  async install(staged: StagedState, note: Uint8Array): Promise<void> {
    await this.#persister?.replace(staged.state, staged.header.recentRequestIds, note)
    this.#state = staged.state
    this.#requests = new RecentRequests(REQUESTS_MAX, staged.header.recentRequestIds)
    this.#assembler.add(undefined)
    this.#history.restart(staged.state.version)
    this.#publish({ view: staged.state, changes: 'all' })
  }

  /** The note of the last install(). */
  note(): Uint8Array | undefined {
    return this.#persister?.note
  }

  /**
   * Makes all applied entries durable. Without a KvStore nothing ever is, and the log must be kept.
   * @returns the index up to which a restart does not need the log
   * @throws ShoalError `state-write-failed` (internal); the state on disk then stays at an older index
   */
  async flush(): Promise<number> {
    return this.#persister === undefined ? 0 : this.#persister.flush(this.#state.version)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort(new ShoalError('unavailable', 'store-closed', 'the store is closed: this manager is stopping'))
    for (const watcher of [...this.#watchers.keys()]) watcher.fail(this.#stop.signal.reason)
    await this.#updates.idle()
    await this.#persister?.[Symbol.asyncDispose]()
  }

  /** @returns the entry's index; undefined when it did not apply */
  async #commit(draft: ProposalDraft): Promise<number | undefined> {
    if (this.#proposer === undefined)
      throw new ShoalError('unavailable', 'no-leader', 'the store is not connected to consensus yet; try again')
    this.#proposing += 1
    try {
      const index = await this.#proposer.propose(draft, this.#stop.signal)
      return this.#refused.delete(index) ? undefined : index
    } finally {
      this.#proposing -= 1
      if (this.#proposing === 0) this.#refused.clear()
    }
  }

  /** Answers the author of a change before it notifies watchers. */
  #publish(commit: StoreCommit): void {
    this.#later(() => {
      for (const [watcher, begun] of [...this.#watchers]) {
        if (commit.changes !== 'all' && commit.view.version <= begun) continue
        if (!watcher.push(commit)) this.#watchers.delete(watcher)
      }
    })
  }
}

function isSameService({ kind, action, object, old }: StoreChange): boolean {
  return kind === 'service' && action === 'update' && isSameData({ ...object, meta: old?.meta }, old)
}
