import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ObjectStore } from '../store/object-store.ts'
import type { NodeSession } from './node-session.ts'

/** A connected host counts as gone after this many heartbeat periods of silence. */
const SILENT_PERIODS = 2
/** How often the time of a clone's last attempt is stored. */
const RECORD_INTERVAL_MS = 60_000
/** A clone's address may later be given to the real host, so it is forgotten after this long without an attempt. */
const REMEMBERED_MS = 24 * 3_600_000

export interface RegisteringHost {
  readonly addr: string
  readonly hostname: string
}

/**
 * Distinguishes a host cloned from a node's disk from the original host under a new address or name. Only with a clone
 * does the old session stay alive.
 */
export class CloneGuard {
  readonly #store: ObjectStore
  readonly #clock: Clock
  /** When another host first tried to take over each session. */
  readonly #challengedAtMs = new WeakMap<NodeSession, number>()

  constructor({ store, clock }: { readonly store: ObjectStore; readonly clock: Clock }) {
    this.#store = store
    this.#clock = clock
  }

  /** @param session the node's current session, which the registering host would replace */
  judge(
    nodeId: string,
    registering: RegisteringHost,
    session: NodeSession | undefined,
    periodMs: number,
  ): 'same' | 'undecided' | 'clone' {
    const { clone, status, description } = this.#store.view().get('node', nodeId) ?? {}
    if (isSameHost(registering, { addr: status?.addr, hostname: description?.hostname })) return 'same'
    if (clone !== undefined && isSameHost(registering, clone) && this.#clock.nowMs() < clone.atMs + REMEMBERED_MS)
      return 'clone'
    const nowMs = this.#clock.monotonicMs()
    if (session?.isConnected !== true || nowMs - session.heardAtMs > SILENT_PERIODS * periodMs) return 'same'
    const sinceMs = this.#challengedAtMs.get(session) ?? nowMs
    this.#challengedAtMs.set(session, sinceMs)
    // The old session proves a clone only if it is heard a full heartbeat period after the takeover attempt. An earlier
    // call may already have been in flight.
    if (session.heardAtMs < sinceMs + periodMs) return 'undecided'
    this.#challengedAtMs.delete(session)
    return 'clone'
  }

  /** Stores the clone, so that it also stays out while the real host restarts. @throws ShoalError `node-cloned` */
  async refuse(nodeId: string, registering: RegisteringHost, signal: AbortSignal): Promise<never> {
    const atMs = this.#clock.nowMs()
    const addr = await this.#store.update(tx => {
      const node = tx.get('node', nodeId)
      if (node !== undefined && atMs - (node.clone?.atMs ?? -Infinity) >= RECORD_INTERVAL_MS)
        tx.update('node', { ...node, clone: { ...registering, atMs } })
      return node?.status?.addr
    }, signal)
    throw new ShoalError(
      'failed-precondition',
      'node-cloned',
      `this host (${registering.addr}) is a clone of the node at ${addr}: run "shoal swarm leave --force", ` +
        'and join again',
    )
  }
}

function isSameHost(a: RegisteringHost, b: Partial<RegisteringHost>): boolean {
  return a.addr === b.addr && a.hostname === b.hostname
}
