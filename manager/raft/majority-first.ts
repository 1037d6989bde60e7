import type { Entry, Message } from 'raft-ts/message'
import type { Raft } from 'raft-ts/raft'
import type { Clock, Timer } from '../../src/base/clock.ts'
import { AckPace } from './ack-pace.ts'

/** Time that appends to a spare voter are gathered: some writes of a single client, one or two of many clients. */
const GATHER_MS = 20
/** Gathered appends above this size are sent at once. */
const GATHERED_BYTES_MAX = 256 * 1024
/** A needed voter is replaced by a spare one only if it takes MUCH_SLOWER times as long, plus MUCH_SLOWER_MS. */
const MUCH_SLOWER = 2
const MUCH_SLOWER_MS = 10

/** Dependencies of MajorityFirst. */
export interface MajorityFirstOptions {
  readonly raft: Pick<Raft, 'id' | 'tracker' | 'leaderTransferee' | 'pendingConfIndex' | 'log' | 'readOnly'>
  readonly send: (message: Message, records?: AsyncIterable<Uint8Array>) => void
  readonly clock: Clock
  /** Aborted when nothing may be sent any more. */
  readonly signal: AbortSignal
}

/** Consecutive appends to one member, sent as one message. */
interface Gathered {
  readonly first: Message
  readonly entries: Entry[]
  commit: number
  bytes: number
}

/**
 * Sends a leader's appends at once to as many voters as a majority needs. The spare voters get them up to 20 ms later
 * as one message (D-743), which looks like a slow network to the core. Heartbeats that confirm reads go to the spare
 * voters only if a read still waits after that time. A needed voter is replaced by a spare one only if it is much
 * slower, since the spare one has to catch up first.
 */
export class MajorityFirst {
  readonly #options: MajorityFirstOptions
  readonly #gathered = new Map<number, Gathered>()
  /** The last delayed heartbeat to each spare voter; it confirms all reads before it. */
  readonly #heartbeats = new Map<number, Message>()
  /** The round of reads for which `#readTimer` was started. */
  #awaitedRound: Uint8Array = new Uint8Array()
  #readTimer: Timer | undefined
  readonly #paces = new Map<number, AckPace>()
  /** The other voters, beginning with those that a majority needs. */
  #ranked: readonly number[] = []
  #term = 0
  #timer: Timer | undefined

  constructor(options: MajorityFirstOptions) {
    this.#options = options
    const cancel = (): void => {
      this.#timer?.cancel()
      this.#readTimer?.cancel()
    }
    options.signal.addEventListener('abort', cancel, { once: true })
  }

  /** Sends a message of the core, or gathers it with others. */
  send(message: Message, records?: AsyncIterable<Uint8Array>): void {
    const round = readRoundOf(message)
    if (round !== undefined && this.#isSpareNow(message.to)) {
      this.#heartbeats.set(message.to, message)
      if (this.#readTimer === undefined) this.#askSparesLater(round)
      return
    }
    if (message.type !== 'MsgApp') return this.#options.send(message, records)
    if (message.term !== this.#term) this.#paces.clear()
    this.#term = message.term
    if (!this.#mayWait(message)) {
      this.#flush(message.to)
      return this.#sendNow(message)
    }
    if (this.#gather(message) > GATHERED_BYTES_MAX) this.#flush(message.to)
    else this.#flushLater()
  }

  /** The core has processed an acknowledgement of this member. */
  acknowledged(raftId: number): void {
    const {
      raft: { tracker },
      clock,
    } = this.#options
    this.#paces.get(raftId)?.acknowledged(tracker.progressOf(raftId)?.match ?? 0, clock.monotonicMs())
  }

  /**
   * Whether the append can be delayed. Probes cannot, nor appends that a membership change or a leadership transfer
   * waits for.
   */
  #mayWait({ to, context }: Message): boolean {
    return context === undefined && this.#isSpareNow(to)
  }

  #isSpareNow(to: number): boolean {
    const { tracker, leaderTransferee, pendingConfIndex, log } = this.#options.raft
    return (
      tracker.progressOf(to)?.state === 'replicate' &&
      leaderTransferee === 0 &&
      pendingConfIndex <= log.applied &&
      this.#isSpare(to)
    )
  }

  #isSpare(to: number): boolean {
    const { id, tracker } = this.#options.raft
    const { incoming, outgoing } = tracker.config.voters
    if (outgoing.size > 0 || !incoming.has(to)) return false
    // Upwards from the leader's id, which is the order of campaigns after its death (early-campaign.ts): the first
    // candidate should have every acknowledged entry.
    const upwards = [...tracker.voterIds.filter(voter => voter > id), ...tracker.voterIds.filter(voter => voter < id)]
    this.#ranked = [
      ...this.#ranked.filter(voter => incoming.has(voter)),
      ...upwards.filter(voter => !this.#ranked.includes(voter)),
    ]
    const needed = Math.floor(incoming.size / 2) + (incoming.has(id) ? 0 : 1)
    this.#exchange(needed)
    return this.#ranked.indexOf(to) >= needed
  }

  /** Replaces the slowest needed voter by the fastest spare one, if that is much faster. */
  #exchange(needed: number): void {
    const {
      raft: { tracker },
      clock,
    } = this.#options
    const nowMs = clock.monotonicMs()
    const delayMs = (voter: number): number =>
      tracker.progressOf(voter)?.state === 'replicate' ? (this.#paces.get(voter)?.delayMs(nowMs) ?? 0) : Infinity
    const slowest = this.#ranked.slice(0, needed).sort((a, b) => delayMs(b) - delayMs(a))[0]
    const quickest = this.#ranked.slice(needed).sort((a, b) => delayMs(a) - delayMs(b))[0]
    if (
      slowest === undefined ||
      quickest === undefined ||
      delayMs(slowest) <= delayMs(quickest) * MUCH_SLOWER + MUCH_SLOWER_MS
    )
      return
    this.#ranked = this.#ranked.map(voter => (voter === slowest ? quickest : voter === quickest ? slowest : voter))
  }

  /** @returns the bytes gathered for the member */
  #gather(message: Message): number {
    const { to, term, index, entries, commit } = message
    const before = this.#gathered.get(to)
    if (before !== undefined && (before.first.term !== term || before.first.index + before.entries.length !== index))
      this.#flush(to)
    const gathered = this.#gathered.get(to) ?? { first: message, entries: [], commit, bytes: 0 }
    this.#gathered.set(to, gathered)
    gathered.entries.push(...entries)
    gathered.commit = Math.max(gathered.commit, commit)
    for (const { data } of entries) gathered.bytes += data.length
    return gathered.bytes
  }

  #flush(to: number): void {
    const gathered = this.#gathered.get(to)
    if (gathered === undefined) return
    this.#gathered.delete(to)
    this.#sendNow({ ...gathered.first, entries: gathered.entries, commit: gathered.commit })
  }

  #sendNow(message: Message): void {
    const {
      raft: { tracker },
      send,
      clock,
    } = this.#options
    const { to, index, entries } = message
    if (entries.length > 0 && tracker.progressOf(to)?.state === 'replicate')
      this.#paceOf(to).sent(index + entries.length, clock.monotonicMs())
    send(message)
  }

  #paceOf(raftId: number): AckPace {
    const pace = this.#paces.get(raftId) ?? new AckPace()
    this.#paces.set(raftId, pace)
    return pace
  }

  #askSparesLater(round: Uint8Array): void {
    this.#awaitedRound = round
    this.#readTimer = this.#options.clock.after(GATHER_MS, () => this.#askSpares())
  }

  /** Sends the delayed heartbeats if the needed voters have not confirmed a read in time. */
  #askSpares(): void {
    const { raft, send } = this.#options
    this.#readTimer = undefined
    const waiting = raft.readOnly.heartbeatContext()
    if (waiting !== undefined) {
      // One round is under way at a time: another one began after the timer.
      if (!isSameRound(waiting, this.#awaitedRound)) return this.#askSparesLater(waiting)
      for (const heartbeat of this.#heartbeats.values()) send(heartbeat)
    }
    this.#heartbeats.clear()
  }

  #flushLater(): void {
    this.#timer ??= this.#options.clock.after(GATHER_MS, () => this.#flushAll())
  }

  #flushAll(): void {
    this.#timer = undefined
    for (const to of [...this.#gathered.keys()]) this.#flush(to)
  }
}

/** The round of reads (D-600) that the message confirms, if it is such a heartbeat. */
function readRoundOf({ type, context }: Message): Uint8Array | undefined {
  return type === 'MsgHeartbeat' && context !== undefined && context.length > 0 ? context : undefined
}

function isSameRound(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, at) => byte === other[at])
}
