import type { ConfChange, Entry } from 'raft-ts/message'
import type { RaftStatus, RawNode } from 'raft-ts/raw-node'
import { RaftError } from 'raft-ts/storage'
import { encode } from '../../src/api/codec/codec.ts'
import type { Proposal, RaftEnvelope, RaftMember, SnapshotChunk } from '../../src/api/generated/raft.ts'
import { abortable, type Cancellation } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import { hasCode, messageOf, ShoalError } from '../../src/base/errors.ts'
import { createId } from '../../src/base/ids.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { MessageDialer } from '../../src/base/message-channel.ts'
import type { Random } from '../../src/base/random.ts'
import type { AppendLog } from '../../src/base/storage.ts'
import { beginAsMember, beginCluster, beginFromState, continueLog, type JoinedCluster } from './begin-log.ts'
import type { CompactionSettings } from './compaction.ts'
import { createCore } from './create-core.ts'
import { EarlyCampaign } from './early-campaign.ts'
import { LeadershipBoard, type Leadership } from './leadership.ts'
import { MajorityFirst } from './majority-first.ts'
import { isDialable } from './member-address.ts'
import { MemberHistory } from './member-history.ts'
import type { MemberTable } from './member-table.ts'
import { decodeMessage } from './message-codec.ts'
import { noLeader, notLeader } from './not-leader.ts'
import { PeerSet } from './peer-set.ts'
import { PendingEntries } from './pending-entries.ts'
import { entriesOfProposal } from './proposal-parts.ts'
import { ReadConfirmations } from './read-confirmations.ts'
import { memberOf, RaftLogStore, type LogBase } from './raft-log-store.ts'
import { RaftClock, type RaftTiming } from './raft-timing.ts'
import { errorOfStop, failedStop, OTHER_FORK_MESSAGE, type RaftStop } from './raft-stop.ts'
import { ReadyLoop, type ReadyListener } from './ready-loop.ts'
import { SnapshotReceiver } from './snapshot-receiver.ts'
import type { StateMachine } from './state-machine.ts'
import { Ticker } from './ticker.ts'

/** Size of one proposal. Every manager holds it in memory twice while it is assembled and applied. */
const PROPOSAL_BYTES_MAX = 512 * 1024 * 1024
/** Attempts to propose, one tick apart, while the core certainly did not accept the proposal. */
const OFFERS_MAX = 20

/** Refusals that are shown to the operator, because they do not go away by themselves. */
const REFUSALS = [
  'raft-wrong-cluster',
  'wrong-cluster',
  'member-mismatch',
  'not-a-manager',
  'not-allowed',
  'node-removed',
] as const

/** Dependencies and options of RaftNode. */
export interface RaftNodeOptions {
  readonly clusterId: string
  readonly nodeId: string
  /** Address on which the other managers reach this one: "host:port". */
  readonly addr: string
  /** Used by this node alone; the caller opens it before and disposes it after. */
  readonly log: AppendLog
  readonly machine: StateMachine
  readonly dialer: MessageDialer
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly timing?: RaftTiming
  /**
   * Keeps the state and drops all other members (docker swarm init --force-new-cluster). Only if the others will never
   * return.
   */
  readonly forceNewCluster?: boolean
  /**
   * Whether restore() will follow if there is no log. A state without a log then comes from an interrupted restore, and
   * is replaced.
   */
  readonly isRestoring?: boolean
  /** Read after each Ready. */
  readonly compaction?: () => CompactionSettings
  /** Larger proposals are split into entries of this size. */
  readonly partBytes?: number
}

/** The parts that exist once the log has a base. */
interface Running {
  readonly node: RawNode
  readonly peers: PeerSet
  readonly first: MajorityFirst
  readonly early: EarlyCampaign
  readonly ticker: Ticker
  readonly loop: ReadyLoop
  readonly base: LogBase
}

/**
 * Drives raft-ts: passes it ticks, messages and proposals, and publishes the leadership. ReadyLoop performs the
 * resulting work. Implements the store's Proposer. open() continues an existing log; a new one needs bootstrap() or
 * start(). raft-service.ts serves the peers; membership.ts changes them.
 */
export class RaftNode implements AsyncDisposable {
  readonly #options: RaftNodeOptions
  readonly #time: RaftClock
  readonly #board = new LeadershipBoard()
  readonly #pending = new PendingEntries()
  readonly #reads = new ReadConfirmations()
  readonly #receiver: SnapshotReceiver
  readonly #abort = new AbortController()
  #logStore!: RaftLogStore
  #running: Running | undefined
  readonly #tables = new MemberHistory()
  #isLeaderReady = false
  /** The term in which #isLeaderReady became true. */
  #leaderReadyTerm = 0
  #refusal = ''
  /** The last refusal at each member's address, which has been logged. */
  readonly #refusals = new Map<number, string>()
  #resolveStopped: (stop: RaftStop) => void = () => {}
  /** Resolves when this node has stopped taking part. */
  readonly stopped = new Promise<RaftStop>(resolve => {
    this.#resolveStopped = resolve
  })

  private constructor(options: RaftNodeOptions) {
    this.#options = options
    this.#time = new RaftClock(options.timing ?? {})
    this.#receiver = new SnapshotReceiver(options.machine)
  }

  /**
   * Reads the log, and takes part again if it has begun.
   * @throws ShoalError `log-damaged`, `log-missing`, `log-behind-state`, `state-behind-log` (internal),
   * `raft-wrong-cluster` (failed-precondition)
   */
  static async open(options: RaftNodeOptions): Promise<RaftNode> {
    const raft = new RaftNode(options)
    raft.#logStore = await RaftLogStore.open(options.log, () => raft.#running?.loop.captureSnapshot())
    const base = await continueLog(raft.#logStore, options)
    if (base !== undefined) raft.#run(base)
    return raft
  }

  /** Why other managers refuse this one; empty while a leader is known. */
  get refusal(): string {
    return this.leadership.leaderId === 0 ? this.#refusal : ''
  }
  /** False until there is a log: then bootstrap() or start() has to be called. */
  get isStarted(): boolean {
    return this.#running !== undefined
  }
  get clusterId(): string {
    return this.#options.clusterId
  }
  get nodeId(): string {
    return this.#options.nodeId
  }
  get addr(): string {
    return this.#options.addr
  }
  /** 0 before start. */
  get raftId(): number {
    return this.#running?.base.raftId ?? 0
  }
  /** Empty before the first force-new-cluster. */
  get forkId(): string {
    return this.#running?.base.forkId ?? ''
  }
  get leadership(): Leadership {
    return this.#board.current
  }
  get isLeader(): boolean {
    return this.#board.current.isLeader
  }
  get table(): MemberTable {
    return this.#tables.current
  }
  /** Aborted when the node stops. */
  get signal(): AbortSignal {
    return this.#abort.signal
  }

  /** The present leadership, then each change of it. */
  onLeadership(signal: AbortSignal): AsyncIterable<Leadership> {
    return this.#board.watch(signal)
  }

  /** Status of the core, with the progress of members on the leader. Undefined before start. */
  status(): RaftStatus | undefined {
    return this.#running?.node.status()
  }

  /** The end of the log on disk; `term` is that of the last vote. Zeros before start. */
  logEnd(): { readonly term: number; readonly lastIndex: number; readonly lastTerm: number; readonly commit: number } {
    if (this.#running === undefined) return { term: 0, lastIndex: 0, lastTerm: 0, commit: 0 }
    const {
      hardState: { term, commit },
    } = this.#logStore
    const lastIndex = this.#logStore.lastIndex()
    return { term, lastIndex, lastTerm: this.#logStore.term(lastIndex), commit }
  }

  /** Silence after which a member counts as missing. */
  get silenceMaxMs(): number {
    return this.#time.silenceMaxMs
  }

  /** Milliseconds since the last message of the member; 0 for this node. */
  silentMs(raftId: number): number {
    if (this.#running === undefined) return Infinity
    return raftId === this.#running.base.raftId ? 0 : this.#running.peers.silentMs(raftId)
  }

  /** Begins as the first member of a new cluster, and leads within a moment. */
  async bootstrap(): Promise<void> {
    this.#checkNotStarted()
    this.#run(await beginCluster(this.#logStore, this.#options))
    this.#give(node => node.campaign())
  }

  /**
   * Begins as the first member of a cluster restored from a saved state, and leads within a moment.
   * @throws ShoalError `snapshot-malformed`
   */
  async restore(records: AsyncIterable<Uint8Array>): Promise<void> {
    this.#checkNotStarted()
    this.#run(await beginFromState(this.#logStore, this.#options, records))
    this.#give(node => node.campaign())
  }

  /**
   * Begins as a member that a leader has added (requested by membership-client.ts). The state comes from the leader.
   * @throws ShoalError `log-write-failed`: the node stops
   */
  async start(joined: JoinedCluster): Promise<void> {
    this.#checkNotStarted()
    try {
      this.#run(await beginAsMember(this.#logStore, this.#options, joined))
    } catch (error) {
      // A log that failed accepts nothing until it is opened again, so this process cannot retry.
      if (hasCode(error, 'log-write-failed')) this.#fail(error)
      throw error
    }
  }

  newRequestId(): string {
    return createId(this.#options.random)
  }

  /** As Proposer.propose. @throws ShoalError also `entry-too-large` (resource-exhausted) */
  async propose(
    draft: Pick<Proposal, 'requestId' | 'after' | 'actions' | 'requests'>,
    signal?: AbortSignal,
  ): Promise<number> {
    const data = encode('Proposal', { ...draft, proposedAtMs: this.#options.clock.nowMs() })
    if (data.length > PROPOSAL_BYTES_MAX) {
      throw new ShoalError(
        'resource-exhausted',
        'entry-too-large',
        `a change of ${data.length} bytes exceeds the ${PROPOSAL_BYTES_MAX} that managers take at once; make it ` +
          'in several steps',
      )
    }
    const entries = entriesOfProposal(data, draft.requestId, this.#options.partBytes)
    const entry = await this.#commit(node => node.propose(...entries), signal)
    return entry.index
  }

  /**
   * Resolves once this node is confirmed as leader and has applied everything acknowledged before this call. Reads of
   * the state machine right after it are linearizable, even if this process was paused (D-600).
   * @throws ShoalError `not-leader`, `no-leader` (unavailable): ask the next leader; `reads-busy` (resource-exhausted)
   */
  async confirmRead(signal?: Cancellation): Promise<void> {
    signal?.throwIfAborted()
    const { loop } = this.#checkLeads()
    const confirmed = this.#reads.wait()
    loop.wake()
    return abortable(confirmed, signal)
  }

  /**
   * Commits a membership change.
   * @throws ShoalError as propose(), and `membership-busy` (unavailable) while another change is under way
   */
  async changeMembers(change: ConfChange, signal?: AbortSignal): Promise<void> {
    const entry = await this.#commit(node => node.proposeConfChange(change), signal)
    if (entry.type === 'normal')
      throw new ShoalError('unavailable', 'membership-busy', 'another change of the managers is under way; try again')
  }

  /** Asks a member to take over. The leadership shows whether it did. */
  transferTo(raftId: number): void {
    this.#checkLeads()
    this.#give(node => node.transferLeader(raftId))
  }

  /**
   * Checks the greeting of a peer.
   * @throws ShoalError `raft-wrong-cluster`, `member-removed`, `member-mismatch` (failed-precondition)
   */
  greet(sender: RaftEnvelope): void {
    this.#admit(sender).peers.heard(sender.from, sender.fromAddr)
  }

  /** Handles a message from a peer. @throws ShoalError as greet(), `malformed-message` */
  receive(sender: RaftEnvelope, bytes: Uint8Array): void {
    const { peers, first, early, ticker } = this.#admit(sender)
    peers.heard(sender.from, sender.fromAddr)
    const message = decodeMessage(bytes)
    if (message.from !== sender.from || message.type === 'MsgProp' || message.type === 'MsgSnap') return
    ticker.hearing(message)
    this.#give(node => node.step(message))
    if (message.type === 'MsgAppResp') first.acknowledged(message.from)
    early.asked(message)
  }

  /** Receives a snapshot from the leader: `chunks` after the first. Resolves when the core has it. */
  async receiveSnapshot(envelope: RaftEnvelope, chunks: AsyncIterator<SnapshotChunk>): Promise<void> {
    const { peers, loop } = this.#admit(envelope)
    peers.heard(envelope.from, envelope.fromAddr)
    const message = decodeMessage(envelope.message)
    if (message.type !== 'MsgSnap' || message.snapshot === undefined || message.from !== envelope.from) {
      throw new ShoalError(
        'invalid-argument',
        'snapshot-malformed',
        'a snapshot stream does not begin with its message',
      )
    }
    await this.#receiver.receive({ index: message.snapshot.metadata.index, term: message.term }, chunks, async () => {
      await loop.work
      this.#give(node => node.step(message))
      await loop.work
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop({ kind: 'disposed' })
    await this.#running?.peers[Symbol.asyncDispose]()
    await this.#running?.loop.work
    if (this.#running !== undefined)
      await this.#logStore.saveHardState().catch((error: unknown) => {
        if (!hasCode(error, 'log-write-failed') && !hasCode(error, 'log-closed')) throw error
      })
  }

  /** The member's address in the log, or a newer one found since (D-710). Undefined for other nodes. */
  addressOf(raftId: number): string | undefined {
    if (raftId === this.raftId && isDialable(this.addr)) return this.addr
    return this.#running?.peers.addressOf(raftId) ?? memberOf(this.#tables.current, raftId)?.addr
  }

  /** The members with their present addresses. */
  get membersWhereTheyAre(): readonly RaftMember[] {
    return this.table.members.map(member => ({ ...member, addr: this.addressOf(member.raftId) ?? member.addr }))
  }

  /** Records a member's address, reported by the member itself or by another one. */
  foundMember(raftId: number, addr: string, by: 'itself' | 'another'): void {
    if (by === 'itself') this.#running?.peers.heard(raftId, addr)
    else this.#running?.peers.heardOf(raftId, addr)
  }

  // --- start and stop

  #checkNotStarted(): void {
    if (this.#running !== undefined)
      throw new ShoalError('failed-precondition', 'raft-started', 'this manager takes part in a cluster already')
  }

  #run(base: LogBase): void {
    const { clusterId, addr, machine, clock, random, logger, dialer } = this.#options
    const node = createCore(base.raftId, this.#logStore, { random, logger, ticks: this.#time.counts })
    const early = new EarlyCampaign({
      node,
      clock,
      random,
      logger,
      tickMs: this.#time.tickMs,
      signal: this.signal,
      give: input => {
        this.#give(input)
      },
    })
    const peers = new PeerSet({
      clusterId,
      forkId: base.forkId ?? '',
      selfId: base.raftId,
      selfAddr: addr,
      clock,
      random,
      logger,
      dialer,
      silenceMaxMs: () => this.silenceMaxMs,
      onUnreachable: raftId => this.#give(() => node.reportUnreachable(raftId)),
      onSnapshotSent: (raftId, outcome) => this.#give(() => node.reportSnapshot(raftId, outcome)),
      onRefused: (to, error) => this.#refused(to, error),
      onGone: raftId => early.leaderGone(raftId),
    })
    const first = new MajorityFirst({
      raft: node.raft,
      clock,
      signal: this.signal,
      send: (message, records) => peers.send(message, records),
    })
    const loop = new ReadyLoop({
      node,
      log: this.#logStore,
      machine,
      base,
      tables: this.#tables,
      receiver: this.#receiver,
      peers,
      first,
      logger,
      signal: this.signal,
      clock: this.#options.clock,
      compaction: () => this.#options.compaction?.(),
      listener: this.#listener(node),
    })
    const ticker = new Ticker({
      node,
      clock,
      time: this.#time,
      objectCount: () => this.#options.machine.objectCount,
      give: input => {
        this.#give(input)
      },
    })
    this.#running = { node, peers, first, early, ticker, loop, base }
    loop.begin()
    loop.wake()
  }

  #refused(to: number, error: unknown): void {
    if (hasCode(error, 'member-removed')) this.#stop({ kind: 'removed' })
    else if (hasCode(error, 'raft-other-fork')) this.#stop({ kind: 'other-fork' })
    else if (REFUSALS.some(code => hasCode(error, code))) {
      this.#refusal = messageOf(error)
      if (this.#refusals.get(to) !== this.#refusal)
        this.#options.logger.warn('a manager refuses this one', { to, reason: this.#refusal })
      this.#refusals.set(to, this.#refusal)
    }
  }

  #stop(stop: RaftStop): void {
    if (this.#abort.signal.aborted) return
    const error = errorOfStop(stop)
    if (stop.kind === 'failed') this.#options.logger.error('raft stopped', { err: stop.error })
    this.#abort.abort(error)
    this.#running?.ticker[Symbol.dispose]()
    this.#isLeaderReady = false
    this.#pending.rejectAll()
    this.#reads.rejectAll(notLeader(''))
    this.#board.set({ ...this.#board.current, isLeader: false, leaderId: 0, leaderAddr: '' })
    this.#board.close(error)
    this.#resolveStopped(stop)
  }

  #fail(cause: unknown): void {
    this.#stop(failedStop(cause))
  }

  // --- inputs

  /**
   * Passes one input to the core.
   * @returns the core's refusal, after which it is unchanged: for answers of removed members, or proposals that do not
   * fit. Any other error leaves the core in an undefined state: the node stops, and nothing more is sent, written or
   * acknowledged.
   */
  #give(input: (node: RawNode) => void): RaftError | undefined {
    if (this.#running === undefined || this.#abort.signal.aborted) return undefined
    let refusal: RaftError | undefined
    try {
      input(this.#running.node)
    } catch (error) {
      if (error instanceof RaftError) refusal = error
      else this.#fail(error)
    }
    this.#noticeDeposed(this.#running.node)
    this.#running.loop.wake()
    return refusal
  }

  /**
   * Ends the leadership when the core no longer leads. At once, because the next Ready may wait for a disk that hangs
   * (D-601).
   */
  #noticeDeposed(node: RawNode): void {
    const { role, term, leader } = node.raft
    if (!this.#isLeaderReady || (role === 'leader' && term === this.#leaderReadyTerm)) return
    this.#endLeadership(leader)
    this.#publishLeadership(node)
  }

  #endLeadership(nextLeader: number): void {
    this.#isLeaderReady = false
    this.#pending.rejectAll()
    this.#reads.rejectAll(this.#notLeader(nextLeader))
  }

  #admit(envelope: RaftEnvelope): Running {
    const running = this.#running
    this.#abort.signal.throwIfAborted()
    if (running === undefined)
      throw new ShoalError('unavailable', 'raft-not-started', 'this manager does not take part in raft yet')
    if (envelope.clusterId !== this.#options.clusterId)
      throw new ShoalError(
        'failed-precondition',
        'raft-wrong-cluster',
        `this manager belongs to cluster ${this.#options.clusterId}, not ${envelope.clusterId}`,
      )
    if (envelope.forkId !== (running.base.forkId ?? ''))
      throw new ShoalError('not-found', 'raft-other-fork', OTHER_FORK_MESSAGE)
    if (this.#tables.current.removed.includes(envelope.from))
      throw new ShoalError(
        'not-found',
        'member-removed',
        'this manager was removed from the cluster: leave it and join again',
      )
    if (envelope.to !== running.base.raftId)
      throw new ShoalError(
        'failed-precondition',
        'member-mismatch',
        `raft member ${envelope.to} is not at this address`,
      )
    return running
  }

  #checkLeads(): Running {
    const running = this.#running
    this.#abort.signal.throwIfAborted()
    if (running === undefined) throw noLeader()
    const { role, leader } = running.node.raft.softState
    if (role === 'leader') return running
    throw leader === 0 ? noLeader() : this.#notLeader(leader)
  }

  #notLeader(leader: number): ShoalError {
    return notLeader(this.addressOf(leader))
  }

  async #commit(offer: (node: RawNode) => void, signal: AbortSignal | undefined): Promise<Entry> {
    signal?.throwIfAborted()
    for (let offers = 1; ; offers++) {
      const { node } = this.#checkLeads()
      const refusal = this.#give(offer)
      this.#abort.signal.throwIfAborted()
      if (refusal === undefined) return abortable(this.#pending.wait(node.raft.log.lastIndex, node.raft.term), signal)
      if (offers === OFFERS_MAX)
        throw new ShoalError(
          'unavailable',
          'proposal-dropped',
          'the leader could not take the change (too much is uncommitted, or leadership is moving); nothing was ' +
            'changed, try again',
          { cause: refusal },
        )
      await this.#options.clock.sleep(this.#time.tickMs, signal)
    }
  }

  // --- outputs

  /** Handles the steps of the Ready loop. */
  #listener(node: RawNode): ReadyListener {
    return {
      // Start the round for gathered reads right before a Ready is taken, so that it includes their heartbeats.
      beforeReady: () => {
        if (node.raft.role === 'leader' && this.#reads.isRoundDue) node.readIndex(this.#reads.begin(node.raft.term))
      },
      taken: ({ readStates, softState }, appliedIndex) => {
        this.#reads.confirmed(readStates, appliedIndex)
        if (softState !== undefined && softState.role !== 'leader') this.#endLeadership(softState.leader)
        this.#reads.rejectIfOlder(node.raft.term, () => this.#notLeader(node.raft.leader))
      },
      applied: entry => {
        // A leader has applied all earlier entries once it applies the first one of its own term.
        if (node.raft.role === 'leader' && entry.term === node.raft.term) {
          this.#isLeaderReady = true
          this.#leaderReadyTerm = entry.term
        }
        this.#pending.applied(entry)
      },
      done: appliedIndex => {
        this.#reads.applied(appliedIndex)
        this.#running?.ticker.notice()
        this.#publishLeadership(node)
      },
      stopped: stop => this.#stop(stop),
    }
  }

  #publishLeadership(node: RawNode): void {
    if (this.#abort.signal.aborted) return
    const { leader, term, role } = node.raft
    // The core may have changed during the write; the next Ready has that change.
    const isLeader = this.#isLeaderReady && role === 'leader' && this.#leaderReadyTerm === term
    this.#board.set({ isLeader, leaderId: leader, leaderAddr: this.addressOf(leader) ?? '', term })
  }
}
