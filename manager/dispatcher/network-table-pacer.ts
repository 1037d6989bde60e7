import type { Clock, Timer } from '../../src/base/clock.ts'
import type { NetworkTableCache } from './network-table-cache.ts'
import type { NodeSession } from './node-session.ts'

/** Endpoints sent per millisecond in the tables of all nodes together: about a quarter of a processor. */
const ENDPOINTS_PER_MS = 50
/** Cost of an incremental table, in endpoints. */
const INCREMENTAL_ENDPOINTS = 10
/** Longest delay of a table under load: tasks wait for it before they stop. */
const SPACING_MAX_MS = 1_500
/** From this many receivers on, tables are also spaced by the time that the nodes take to apply them. */
const MANY_NODES = 8
/** The spacing as a multiple of that time, so that tables take a quarter of a node's time at most. */
const APPLY_SPACING = 4

export interface NetworkTablePacerParts {
  readonly clock: Clock
  readonly tables: Pick<NetworkTableCache, 'refresh' | 'endpointCount' | 'sharedTable'>
  readonly sessions: () => Iterable<Pick<NodeSession, 'nodeId' | 'networks' | 'takesNetworkChanges' | 'wake'>>
  /** Whether the node has confirmed this revision of the network's table, or a later one. */
  readonly hasApplied: (nodeId: string, networkId: string, revision: number) => boolean
  /** Called after the tables were refreshed and the sessions woken. */
  readonly onSent: () => void
}

/** Tables that went to many nodes, until half of those have applied them. */
interface Round {
  readonly sentAtMs: number
  readonly revisions: ReadonlyMap<string, number>
  /** The networks that each node has yet to confirm. */
  readonly open: Map<string, readonly string[]>
  readonly openMax: number
}

/**
 * Decides when changed network tables go out. An idle leader sends them at once, so that a task leaves DNS as soon as
 * it is to stop. Under load they are spaced out by their cost for the leader and for the nodes, so that many
 * changes share one table (D-958).
 */
export class NetworkTablePacer implements Disposable {
  readonly #parts: NetworkTablePacerParts
  /** Networks whose tables may have changed since they were sent. */
  readonly #pending = new Set<string>()
  #dueAtMs = 0
  #round: Round | undefined
  #timer: Timer | undefined

  constructor(parts: NetworkTablePacerParts) {
    this.#parts = parts
  }

  /** Sends the tables of these networks, now or with the next batch. */
  add(networkIds: Iterable<string>): void {
    for (const id of networkIds) this.#pending.add(id)
    this.#sendWhenDue()
  }

  /** The node has confirmed tables. The median node sets the pace, so that a silent one delays nothing. */
  confirmed(nodeId: string): void {
    const { clock, hasApplied } = this.#parts
    const round = this.#round
    const isDone = round?.open.get(nodeId)?.every(id => hasApplied(nodeId, id, round.revisions.get(id) ?? 0))
    if (round === undefined || isDone !== true) return
    round.open.delete(nodeId)
    if (round.open.size > round.openMax) return
    const spacingMs = Math.min(SPACING_MAX_MS, APPLY_SPACING * (clock.monotonicMs() - round.sentAtMs))
    this.#dueAtMs = Math.max(this.#dueAtMs, round.sentAtMs + spacingMs)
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
    const { clock } = this.#parts
    const nowMs = clock.monotonicMs()
    const dueAtMs = this.#round === undefined ? this.#dueAtMs : this.#round.sentAtMs + SPACING_MAX_MS
    if (nowMs >= dueAtMs) return this.#send(nowMs)
    this.#timer = clock.after(dueAtMs - nowMs, () => {
      this.#timer = undefined
      this.#sendWhenDue()
    })
  }

  #send(nowMs: number): void {
    const { tables, sessions, hasApplied, onSent } = this.#parts
    tables.refresh(this.#pending)
    const revisions = new Map<string, number>()
    const open = new Map<string, readonly string[]>()
    let endpoints = 0
    for (const session of sessions()) {
      const { nodeId, networks, takesNetworkChanges } = session
      const changed = [...this.#pending].filter(id => networks.has(id))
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
    this.#round = open.size < MANY_NODES ? undefined : { sentAtMs: nowMs, revisions, open, openMax: open.size / 2 }
    onSent()
  }
}
