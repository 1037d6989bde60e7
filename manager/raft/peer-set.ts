import type { Message, MessageType } from 'raft-ts/message'
import type { RaftEnvelope, RaftMember } from '../../src/api/generated/raft.ts'
import { isDialable } from './member-address.ts'
import { encodeMessage } from './message-codec.ts'
import { PeerAddresses } from './peer-addresses.ts'
import { Peer, type PeerContext } from './peer.ts'

/**
 * Senders that are not members (yet) but get answers. There are never more at once, since one membership change is
 * pending at a time.
 */
const STRANGERS_MAX = 16

/** Messages with data, and their answers. All others are small and must not wait behind them. */
const APPENDS: ReadonlySet<MessageType> = new Set<MessageType>(['MsgApp', 'MsgAppResp'])

/** Dependencies of PeerSet. */
export interface PeerSetOptions extends PeerContext {
  readonly clusterId: string
  readonly forkId: string
  readonly selfId: number
  /** Silence after which a member counts as missing, so that addresses reported by others are tried. */
  readonly silenceMaxMs: () => number
  /** This node's address, for answers of peers that do not know it yet. */
  readonly selfAddr: string
}

/** The connections to all other members. */
export class PeerSet implements AsyncDisposable {
  readonly #options: PeerSetOptions
  readonly #peers = new Map<number, Peer>()
  readonly #addresses = new PeerAddresses()
  readonly #strangers = new Map<number, string>()
  readonly #heardAtMs = new Map<number, number>()
  readonly #closing = new Set<Promise<void>>()
  #isClosed = false

  constructor(options: PeerSetOptions) {
    this.#options = options
  }

  /** Connects to new members and to changed addresses, and disconnects from removed members. */
  setMembers(members: readonly RaftMember[]): void {
    this.#addresses.setMembers(members)
    for (const { raftId } of members) this.#strangers.delete(raftId)
    this.#reconnect()
  }

  /**
   * Records a message from `addr`. A member that moved gets its answers there, whatever the log says: without them
   * there may be no quorum to commit the new address. Nodes that are not members get answers too.
   */
  heard(raftId: number, addr: string): void {
    if (raftId === this.#options.selfId) return
    this.#heardAtMs.set(raftId, this.#options.clock.monotonicMs())
    this.#peers.get(raftId)?.heard()
    if (this.#addresses.has(raftId)) {
      this.#moved(raftId, addr)
      return
    }
    if (this.#peers.has(raftId) || addr === '') return
    const [oldest] = this.#strangers.keys()
    if (this.#strangers.size >= STRANGERS_MAX && oldest !== undefined) {
      this.#strangers.delete(oldest)
      this.#drop(oldest)
    }
    this.#strangers.set(raftId, addr)
    this.#add(raftId, addr)
  }

  /** Another manager reports the member at `addr`, which is tried if the member is silent. */
  heardOf(raftId: number, addr: string): void {
    if (this.silentMs(raftId) > this.#options.silenceMaxMs()) this.#moved(raftId, addr)
  }

  /** The member's present address; undefined for other nodes. */
  addressOf(raftId: number): string | undefined {
    return this.#addresses.addressOf(raftId)
  }

  /** Milliseconds since the last message of this node; Infinity if there was none. */
  silentMs(raftId: number): number {
    const heardAtMs = this.#heardAtMs.get(raftId)
    return heardAtMs === undefined ? Infinity : this.#options.clock.monotonicMs() - heardAtMs
  }

  /** Sends a message; a snapshot is followed by the records of its state. Lost messages are reported, not thrown. */
  send(message: Message, records?: AsyncIterable<Uint8Array>): void {
    const peer = this.#peers.get(message.to)
    if (message.type === 'MsgSnap') {
      if (peer === undefined || records === undefined) this.#options.onSnapshotSent(message.to, 'failed')
      else peer.sendSnapshot({ ...this.#greeting(message.to), message: encodeMessage(message) }, records)
      return
    }
    if (peer === undefined) this.#options.onUnreachable(message.to)
    else peer.send(encodeMessage(message), APPENDS.has(message.type) ? 'appends' : 'control')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true
    this.#connect(new Map())
    await Promise.all(this.#closing)
  }

  #moved(raftId: number, addr: string): void {
    const before = this.#addresses.addressOf(raftId)
    if (before === addr || !isDialable(addr) || raftId === this.#options.selfId) return
    this.#addresses.found(raftId, addr)
    if (this.#addresses.addressOf(raftId) === before) return
    this.#options.logger.info('a manager is at another address', { raftId, before, addr })
    this.#reconnect()
  }

  #reconnect(): void {
    const wanted = new Map(this.#strangers)
    for (const raftId of this.#addresses.ids) {
      const addr = this.#addresses.addressOf(raftId)
      if (raftId !== this.#options.selfId && addr !== undefined && addr !== '') wanted.set(raftId, addr)
    }
    this.#connect(wanted)
  }

  #connect(wanted: ReadonlyMap<number, string>): void {
    for (const [raftId, peer] of [...this.#peers]) if (wanted.get(raftId) !== peer.addr) this.#drop(raftId)
    for (const [raftId, addr] of wanted) if (!this.#peers.has(raftId)) this.#add(raftId, addr)
  }

  #add(raftId: number, addr: string): void {
    if (!this.#isClosed) this.#peers.set(raftId, new Peer(addr, this.#greeting(raftId), this.#options))
  }

  #drop(raftId: number): void {
    const peer = this.#peers.get(raftId)
    if (peer === undefined) return
    this.#peers.delete(raftId)
    const closing = peer[Symbol.asyncDispose]().finally(() => this.#closing.delete(closing))
    this.#closing.add(closing)
  }

  #greeting(to: number): RaftEnvelope {
    const { clusterId, forkId, selfId, selfAddr } = this.#options
    return { clusterId, forkId, from: selfId, to, message: new Uint8Array(), fromAddr: selfAddr }
  }
}
