import { decodeConfChange } from 'raft-ts/conf-change-codec'
import { ConfChangeError } from 'raft-ts/confchange'
import type { Entry, Message, MessageType, Snapshot } from 'raft-ts/message'
import type { RawNode } from 'raft-ts/raw-node'
import type { Ready } from 'raft-ts/ready'
import { decodeStored } from '../../src/api/codec/codec.ts'
import type { Clock } from '../../src/base/clock.ts'
import { messageOf } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { compactionPoint, mayFlushBehind, type CompactionSettings } from './compaction.ts'
import type { MajorityFirst } from './majority-first.ts'
import type { MemberHistory } from './member-history.ts'
import { changedTable, withRoles } from './member-table.ts'
import type { PeerSet } from './peer-set.ts'
import { encodeBaseNote, type LogBase, type RaftLogStore } from './raft-log-store.ts'
import { failedStop, type RaftStop } from './raft-stop.ts'
import { SnapshotCaptures } from './snapshot-captures.ts'
import type { SnapshotReceiver } from './snapshot-receiver.ts'
import type { StateMachine } from './state-machine.ts'

/**
 * Messages that a leader sends in parallel with its own disk write (Raft thesis, 10.2.1). That is safe because it
 * counts itself for the quorum only once the write is durable. All other messages wait for the disk.
 */
const LEADER_MESSAGES: ReadonlySet<MessageType> = new Set<MessageType>([
  'MsgApp',
  'MsgHeartbeat',
  'MsgSnap',
  'MsgTimeoutNow',
])

/** Callbacks of the loop, called synchronously and in this order for each Ready. */
export interface ReadyListener {
  /** Called before each check for a Ready. Inputs given to the Raft core now are included in that Ready. */
  beforeReady(): void
  /** A Ready was taken, and nothing of it is done yet. */
  taken(ready: Ready, appliedIndex: number): void
  /** The state machine has applied this entry. */
  applied(entry: Entry): void
  /** The Ready is written, sent and applied, and the core has advanced. */
  done(appliedIndex: number): void
  /** The node has stopped taking part. */
  stopped(stop: RaftStop): void
}

/** A compaction up to `point` that waits for the flush of the state. */
interface BegunCompaction {
  readonly point: number
  readonly flushed: Promise<number>
  isSettled: boolean
}

export interface ReadyLoopOptions {
  readonly node: RawNode
  readonly log: RaftLogStore
  readonly machine: StateMachine
  /** The base of the log when this process opened it. */
  readonly base: LogBase
  /** The Raft membership tables by log index. Changed by the loop alone. */
  readonly tables: MemberHistory
  readonly receiver: Pick<SnapshotReceiver, 'accepted'>
  readonly peers: Pick<PeerSet, 'send' | 'setMembers'>
  /** Sends a leader's messages, first to the voters that it needs for a majority. */
  readonly first: Pick<MajorityFirst, 'send'>
  readonly logger: Logger
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** Aborted when no further Ready may be taken. */
  readonly signal: AbortSignal
  /** Read after each Ready. */
  readonly compaction: () => CompactionSettings | undefined
  readonly listener: ReadyListener
}

/**
 * Performs the work that the Raft core produces, one Ready at a time: writes it to the log, sends its messages, applies
 * its committed entries, and advances the core. LEADER_MESSAGES are sent without waiting for the write.
 */
export class ReadyLoop {
  readonly #options: ReadyLoopOptions
  readonly #captures = new SnapshotCaptures()
  #appliedIndex: number
  #isStartupCompactionPending = true
  #compactedAtMs: number
  #compaction: BegunCompaction | undefined
  #isChangingConf = false
  #isWorking = false
  #work: Promise<void> = Promise.resolve()

  constructor(options: ReadyLoopOptions) {
    this.#options = options
    this.#appliedIndex = options.base.index
    this.#compactedAtMs = options.clock.monotonicMs()
  }

  /** Resolves when the Ready in progress is done. */
  get work(): Promise<void> {
    return this.#work
  }

  /** Restores the state machine's position and the peers from the base of the log. Once, before wake(). */
  begin(): void {
    const { machine, base, tables, peers } = this.#options
    if (machine.appliedIndex < base.index) machine.applyCommitted(base.index, undefined)
    tables.add(base.index, base.table)
    peers.setMembers(base.table.members)
  }

  /** Starts processing Readys, unless the loop is running. Call it whenever the Raft core may have work. */
  wake(): void {
    if (this.#isWorking || this.#options.signal.aborted) return
    this.#isWorking = true
    this.#work = this.#drain()
  }

  /**
   * Called by the core when a peer needs a snapshot. Captures the present state, and keeps it until its message is
   * sent.
   */
  captureSnapshot(): Snapshot | undefined {
    const { machine, log, tables } = this.#options
    const index = this.#appliedIndex
    if (this.#isChangingConf || machine.appliedIndex !== index || index === 0) return undefined
    this.#captures.add(index, machine.snapshot(tables.current))
    return {
      metadata: { index, term: log.term(index), confState: tables.current.confState },
      data: new Uint8Array(),
    }
  }

  async #drain(): Promise<void> {
    const { node, signal, listener } = this.#options
    // Proposals of one turn of the event loop share a write.
    await Promise.resolve()
    try {
      while (!signal.aborted && this.#hasWork()) await this.#handle(node.ready())
    } catch (error) {
      listener.stopped(failedStop(error))
    } finally {
      this.#isWorking = false
    }
  }

  #hasWork(): boolean {
    const { node, listener } = this.#options
    listener.beforeReady()
    return node.hasReady()
  }

  async #handle(ready: Ready): Promise<void> {
    const { node, log, peers, signal, listener } = this.#options
    listener.taken(ready, this.#appliedIndex)
    this.#sendAsLeader(ready)
    if (ready.snapshot !== undefined) await this.#installSnapshot(ready.snapshot, ready)
    await log.save(ready.entries, ready.hardState, ready.mustSync, { isAwaited: this.#isOnlyVoter })
    if (signal.aborted) return
    for (const message of ready.messages) if (!LEADER_MESSAGES.has(message.type)) peers.send(message)
    for (const entry of ready.committedEntries) this.#apply(entry)
    node.advance()
    listener.done(this.#appliedIndex)
    await this.#maybeCompact()
  }

  #sendAsLeader({ messages }: Ready): void {
    const { node, first } = this.#options
    for (const message of messages)
      if (LEADER_MESSAGES.has(message.type) && !isCommitOnly(node, message))
        first.send(message, message.snapshot && this.#captures.take(message.snapshot.metadata.index))
  }

  /** Whether this node is the only voter: an append is then committed once it is flushed here. */
  get #isOnlyVoter(): boolean {
    const { tables, base } = this.#options
    const { voters } = tables.current.confState
    return voters.length === 1 && voters[0] === base.raftId
  }

  #apply(entry: Entry): void {
    const { node, machine, tables, listener } = this.#options
    this.#appliedIndex = entry.index
    if (entry.type !== 'normal') this.#applyConfChange(entry)
    const isProposal = entry.type === 'normal' && entry.data.length > 0 && entry.index > machine.appliedIndex
    machine.applyCommitted(entry.index, isProposal ? decodeStored('Proposal', entry.data) : undefined)
    listener.applied(entry)
    if (entry.type !== 'normal' && tables.current.removed.includes(node.raft.id)) listener.stopped({ kind: 'removed' })
  }

  #applyConfChange(entry: Entry): void {
    const { node, tables, peers, logger } = this.#options
    const change = decodeConfChange(entry.data)
    this.#isChangingConf = true
    try {
      const confState = node.applyConfChange(change)
      tables.add(entry.index, changedTable(tables.current, change, confState))
      peers.setMembers(tables.current.members)
    } catch (error) {
      // An invalid membership change is safe to skip: all members have the same configuration at this index, so all
      // refuse it.
      if (!(error instanceof ConfChangeError)) throw error
      logger.warn('a membership change was refused', { reason: messageOf(error) })
    } finally {
      this.#isChangingConf = false
    }
  }

  async #installSnapshot({ metadata: { index, term, confState } }: Snapshot, ready: Ready): Promise<void> {
    const { machine, log, base, tables, receiver, peers } = this.#options
    const staged = receiver.accepted(index)
    const { members, removed } = staged.header
    const table = withRoles({ confState, members, removed })
    const next: LogBase = { ...base, index, term, table }
    await machine.install(staged, encodeBaseNote(next))
    await log.reset(next, ready.hardState ?? { ...log.hardState, commit: index })
    this.#appliedIndex = index
    tables.reset(index, table)
    peers.setMembers(table.members)
  }

  #beginCompaction(): BegunCompaction | undefined {
    const { machine, log, compaction, clock } = this.#options
    // The first check after startup drops every log entry that is not needed, because an idle cluster would never reach
    // the compaction interval.
    const isStart = this.#isStartupCompactionPending && this.#appliedIndex >= log.hardState.commit
    const ageMs = clock.monotonicMs() - this.#compactedAtMs
    const { objectCount } = machine
    const point = compactionPoint(log, this.#appliedIndex, { ...compaction(), isStart, ageMs, objectCount })
    if (isStart) this.#isStartupCompactionPending = false
    if (point === undefined) return undefined
    this.#compactedAtMs = clock.monotonicMs()
    const begun = { point, flushed: machine.flush(), isSettled: false }
    void Promise.allSettled([begun.flushed]).then(() => (begun.isSettled = true))
    return begun
  }

  async #maybeCompact(): Promise<void> {
    const { machine, log, tables, signal } = this.#options
    const begun = (this.#compaction ??= this.#beginCompaction())
    if (begun === undefined || (!begun.isSettled && mayFlushBehind(log, machine.objectCount))) return
    this.#compaction = undefined
    const flushed = await begun.flushed
    if (signal.aborted) return
    const index = Math.min(begun.point, flushed)
    const table = tables.at(index)
    if (table === undefined || index <= (log.base?.index ?? 0)) return
    await log.compact(index, table)
    tables.forgetBefore(index)
  }
}

/**
 * Whether the message only has a higher commit index for a member that has all entries. It can be dropped, because the
 * next append or heartbeat carries the index too, at most a tick later.
 */
export function isCommitOnly(node: RawNode, { type, to, entries, index, context }: Message): boolean {
  // A member that is being removed needs the commit index now, since it gets no later message.
  if (
    type !== 'MsgApp' ||
    entries.length > 0 ||
    context !== undefined ||
    node.raft.pendingConfIndex > node.raft.log.applied
  )
    return false
  const progress = node.raft.tracker.progressOf(to)
  return progress?.state === 'replicate' && progress.match === index
}
