import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ObjectStore } from '../store/object-store.ts'
import type { NodeSession } from './node-session.ts'

/** A connected host counts as gone after this many heartbeat periods of silence. */
const SILENT_PERIODS = 2
/** How often the time of a clone's last attempt is stored. */
const NOTE_EVERY_MS = 60_000
/** A clone's address may later be given to the real host, so it is forgotten after this long without an attempt. */
const REMEMBERED_MS = 24 * 3_600_000

export interface Applicant {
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
    applicant: Applicant,
    session: NodeSession | undefined,
    periodMs: number,
  ): 'same' | 'undecided' | 'clone' {
    const { clone, status, description } = this.#store.view().get('node', nodeId) ?? {}
    if (isSameHost(applicant, { addr: status?.addr, hostname: description?.hostname })) return 'same'
    if (clone !== undefined && isSameHost(applicant, clone) && this.#clock.nowMs() < clone.atMs + REMEMBERED_MS)
      return 'clone'
    const nowMs = this.#clock.monotonicMs()
    if (session?.isConnected !== true || nowMs - session.heardAtMs > SILENT_PERIODS * periodMs) return 'same'
    const sinceMs = this.#challengedAtMs.get(session) ?? nowMs
    this.#challengedAtMs.set(session, sinceMs)
    // A call that arrives sooner may have been sent before the challenge.
    if (session.heardAtMs < sinceMs + periodMs) return 'undecided'
    this.#challengedAtMs.delete(session)
    return 'clone'
  }

  /** Stores the clone, so that it also stays out while the real host restarts. @throws ShoalError `node-cloned` */
  async refuse(nodeId: string, applicant: Applicant, signal: AbortSignal): Promise<never> {
    const atMs = this.#clock.nowMs()
    const addr = await this.#store.update(tx => {
      const node = tx.get('node', nodeId)
      if (node !== undefined && atMs - (node.clone?.atMs ?? -Infinity) >= NOTE_EVERY_MS)
        tx.update('node', { ...node, clone: { ...applicant, atMs } })
      return node?.status?.addr
    }, signal)
    throw new ShoalError(
      'failed-precondition',
      'node-cloned',
      `this host (${applicant.addr}) is a clone of the node at ${addr}: run "shoal swarm leave --force", ` +
        'and join again',
    )
  }
}

function isSameHost(a: Applicant, b: Partial<Applicant>): boolean {
  return a.addr === b.addr && a.hostname === b.hostname
}
