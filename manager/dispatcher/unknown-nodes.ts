import { heartbeatPeriodMsOf } from '../../src/api/swarm/defaults.ts'
import { RESTARTING } from '../../src/api/swarm/status-messages.ts'
import type { Clock, Timer } from '../../src/base/clock.ts'
import { afterRunning } from '../../src/base/async/patient-timer.ts'
import { isRestarting } from '../store/node-status.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { withState } from './node-registration.ts'
import { RESTART_GRACE_MS } from './node-session.ts'
import type { Overload } from './overload.ts'

/** Heartbeat periods until an unknown node is down: agents have to find the new leader first. */
export const GRACE_PERIODS_UNKNOWN = 6
const UNKNOWN_MESSAGE = 'Node moved to "unknown" state due to leadership change in cluster'

export interface UnknownNodesDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly overload: Overload
  readonly hasSession: (nodeId: string) => boolean
  readonly declareDown: (nodeId: string, message: string) => void
}

/** Nodes that registered with the previous leader and have yet to register with this one. */
export class UnknownNodes implements Disposable {
  readonly #deps: UnknownNodesDeps
  readonly #timers = new Map<string, Timer>()

  constructor(deps: UnknownNodesDeps) {
    this.#deps = deps
  }

  /**
   * Moves all nodes that are not down to `unknown`, and gives each a deadline to register. Nodes that the previous
   * leader marked as `disconnected` keep that state.
   */
  async start(): Promise<void> {
    const { store, clock, hasSession } = this.#deps
    const nowMs = clock.nowMs()
    const nodeIds = await store.update(tx => {
      const nodes = tx.list('node').filter(node => node.status?.state !== 'down')
      for (const node of nodes) {
        const message = isRestarting(node) ? RESTARTING : UNKNOWN_MESSAGE
        if (node.status?.state !== 'disconnected')
          tx.update('node', withState(node, { addr: '', ...node.status, state: 'unknown', message }, nowMs))
      }
      return nodes.map(node => node.id)
    })
    for (const nodeId of nodeIds) if (!hasSession(nodeId)) this.#startTimer(nodeId)
  }

  /** Restarts the deadline of a node that is queued for registration. */
  heard(nodeId: string): void {
    const timer = this.#timers.get(nodeId)
    if (timer === undefined) return
    timer.cancel()
    this.#startTimer(nodeId)
  }

  /** Cancels the deadline of a node that registers or shuts down. */
  forget(nodeId: string): void {
    this.#timers.get(nodeId)?.cancel()
    this.#timers.delete(nodeId)
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers.values()) timer.cancel()
  }

  #startTimer(nodeId: string): void {
    const { store, clock, overload, declareDown } = this.#deps
    const view = store.view()
    const node = view.get('node', nodeId)
    // After a restore from a backup, a node has until `expectedUntilMs` to connect.
    const delayMs = Math.max(
      GRACE_PERIODS_UNKNOWN * heartbeatPeriodMsOf(view.cluster()),
      (node?.expectedUntilMs ?? 0) - clock.nowMs(),
      isRestarting(node) ? RESTART_GRACE_MS : 0,
    )
    const expire = (): void => {
      this.#timers.delete(nodeId)
      const state = store.view().get('node', nodeId)?.status?.state ?? 'unknown'
      declareDown(nodeId, `heartbeat failure for node in "${state}" state`)
    }
    const start = (onEnd: () => void): Timer => afterRunning(clock, delayMs, onEnd)
    this.#timers.set(nodeId, overload.deadline(start, expire))
  }
}
