import type { Clock, Timer } from '../../src/base/clock.ts'
import type { NetworkTableCache } from './network-table-cache.ts'
import type { NodeSession } from './node-session.ts'

/**
 * Rate limit on the endpoints sent, summed over the tables of all nodes. It costs the leader about a quarter of a CPU.
 */
const ENDPOINTS_PER_MS = 50
/** Cost of an incremental table, in endpoints. */
const INCREMENTAL_ENDPOINTS = 10
/** Cost of going through an endpoint or a session, as a share of sending an endpoint. */
const SCAN_SHARE = 0.25
/** Longest delay of a table while the nodes keep up: tasks wait for it before they stop. */
const SPACING_MAX_MS = 1_500
/** Longest additional delay for slow nodes. */
const LAG_MAX_MS = 12_000
/** Nodes no longer count as slow once no table has been sent for this long. */
const LAG_MEMORY_MS = 60_000
/** From this many receivers on, tables are also spaced by the time that the nodes take to apply them. */
const MANY_NODES = 8
/** The spacing as a multiple of the nodes' apply time, so that tables take at most a quarter of a node's time. */
const APPLY_SPACING = 4

export interface NetworkTablePacerDeps {
  readonly clock: Clock
  readonly tables: Pick<NetworkTableCache, 'refresh' | 'endpointCount' | 'sharedTable'>
  readonly sessions: () => Iterable<Pick<NodeSession, 'nodeId' | 'networks' | 'takesNetworkChanges' | 'wake'>>
  /** Whether the node has confirmed this revision of the network's table, or a later one. */
  readonly hasApplied: (nodeId: string, networkId: string, revision: number) => boolean
  /** Called after the tables were refreshed and the sessions woken. */
  readonly onSent: () => void
}

/**
 * A measurement of how long nodes take to apply one batch of tables. It ends when half of the receivers have confirmed
 * them.
 */
interface Round {
  readonly sentAtMs: number
  readonly revisions: ReadonlyMap<string, number>
  /** The networks that each node has yet to confirm. */
  readonly open: Map<string, readonly string[]>
  readonly unconfirmedMax: number
}

/**
 * Decides when changed network tables go out. An idle leader sends them at once, so that a task leaves DNS as soon as
 * it is to stop. Under load they are spaced out by their cost for the leader and for the nodes, so that many
 * changes share one table (D-958).
 */
export class NetworkTablePacer implements Disposable {
  readonly #deps: NetworkTablePacerDeps
  /** Networks whose tables may have changed since they were sent. */
  readonly #pending = new Set<string>()
  #dueAtMs = 0
  /** The measurement in progress. Later batches do not replace it, so that late confirmations are measured too. */
  #round: Round | undefined
  #sentAtMs = 0
  /** Durations of the last two rounds. */
  #tookMs: readonly [number, number] = [0, 0]
  #timer: Timer | undefined

  constructor(deps: NetworkTablePacerDeps) {
    this.#deps = deps
  }

  /**
   * Time that tables need beyond the usual, because most nodes are slow. A single slow round does not count: it may
   * have been a partition.
   */
  get lagMs(): number {
    return Math.min(LAG_MAX_MS, Math.max(0, APPLY_SPACING * Math.min(...this.#tookMs) - SPACING_MAX_MS))
  }

  /** Sends the tables of these networks, now or with the next batch. */
  add(networkIds: Iterable<string>): void {
    for (const id of networkIds) this.#pending.add(id)
    this.#sendWhenDue()
  }

  /** The node has confirmed tables. The median node sets the pace, so that a silent one delays nothing. */
  confirmed(nodeId: string): void {
    const { clock, hasApplied } = this.#deps
    const round = this.#round
    const isDone = round?.open.get(nodeId)?.every(id => hasApplied(nodeId, id, round.revisions.get(id) ?? 0))
    if (round === undefined || isDone !== true) return
    round.open.delete(nodeId)
    if (round.open.size > round.unconfirmedMax) return
    const tookMs = clock.monotonicMs() - round.sentAtMs
    this.#tookMs = [tookMs, this.#tookMs[0]]
    const spacingMs = Math.min(SPACING_MAX_MS + this.lagMs, APPLY_SPACING * tookMs)
    this.#dueAtMs = Math.max(this.#dueAtMs, this.#sentAtMs + spacingMs)
    this.#round = undefined
    this.#timer?.cancel()
    this.#timer = undefined
    this.#sendWhenDue()
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel()
  }

  #sendWhenDue(): void {
    if (this.#pending.size === 0 || this.#timer !== undefined) return
    const { clock } = this.#deps
    const nowMs = clock.monotonicMs()
    const dueAtMs = this.#round === undefined ? this.#dueAtMs : this.#sentAtMs + SPACING_MAX_MS + this.lagMs
    if (nowMs >= dueAtMs) return this.#send(nowMs)
    this.#timer = clock.after(dueAtMs - nowMs, () => {
      this.#timer = undefined
      this.#sendWhenDue()
    })
  }

  /** Whether the round can still end: false once most of its nodes have lost their session or left the network. */
  #canEnd({ open, unconfirmedMax }: Round): boolean {
    let gone = open.size
    for (const { nodeId, networks } of this.#deps.sessions())
      if (open.get(nodeId)?.every(id => networks.has(id)) === true) gone--
    return gone <= unconfirmedMax
  }

  #send(nowMs: number): void {
    const { tables, sessions, hasApplied, onSent } = this.#deps
    const refreshed = new Set(tables.refresh(this.#pending))
    const revisions = new Map<string, number>()
    const open = new Map<string, readonly string[]>()
    let endpoints = 0
    for (const id of this.#pending) endpoints += tables.endpointCount(id) * SCAN_SHARE
    for (const session of refreshed.size === 0 ? [] : sessions()) {
      const { nodeId, networks, takesNetworkChanges } = session
      const changed = [...networks].filter(id => refreshed.has(id))
      endpoints += SCAN_SHARE
      if (changed.length === 0) continue
      for (const id of changed) {
        endpoints += Math.min(tables.endpointCount(id), takesNetworkChanges ? INCREMENTAL_ENDPOINTS : Infinity)
        if (!revisions.has(id)) revisions.set(id, tables.sharedTable(id)?.revision ?? 0)
      }
      const missing = changed.filter(id => !hasApplied(nodeId, id, revisions.get(id) ?? 0))
      if (missing.length > 0) open.set(nodeId, missing)
      session.wake('assignments')
    }
    this.#pending.clear()
    this.#dueAtMs = nowMs + Math.min(SPACING_MAX_MS, Math.floor(endpoints / ENDPOINTS_PER_MS))
    if (nowMs - this.#sentAtMs > LAG_MEMORY_MS) this.#tookMs = [0, 0]
    this.#sentAtMs = nowMs
    if (this.#round !== undefined && !this.#canEnd(this.#round)) this.#round = undefined
    if (open.size >= MANY_NODES) this.#round ??= { sentAtMs: nowMs, revisions, open, unconfirmedMax: open.size / 2 }
    onSent()
  }
}
