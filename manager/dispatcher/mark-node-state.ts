import { GOING_DOWN, NOT_RESTARTED, RESTARTING } from '../../src/api/swarm/status-messages.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import { isRestarting } from '../store/node-status.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { withState } from './node-registration.ts'

const DISCONNECTED_MESSAGE = 'node is currently trying to find new manager'
/** Limits how long the write delays the next leader: without a quorum it would not end. */
const WRITE_TIMEOUT_MS = 1_000

export interface MarkDisconnectedDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
}

/** Moves ready nodes to `disconnected` before the leadership is transferred (D-960). */
export async function markDisconnected(deps: MarkDisconnectedDeps, nodeIds: Iterable<string>): Promise<void> {
  await changeState(deps, nodeIds, { from: 'ready', to: 'disconnected', message: DISCONNECTED_MESSAGE })
}

/** Undoes markDisconnected() after a failed transfer. */
export async function markReconnected(deps: MarkDisconnectedDeps, nodeIds: Iterable<string>): Promise<void> {
  await changeState(deps, nodeIds, { from: 'disconnected', to: 'ready', message: '' })
}

async function changeState(
  { store, clock, logger }: MarkDisconnectedDeps,
  nodeIds: Iterable<string>,
  {
    from,
    to,
    message,
  }: { readonly from: 'ready' | 'disconnected'; readonly to: typeof from; readonly message: string },
): Promise<void> {
  const timeout = new AbortController()
  const timer = clock.after(WRITE_TIMEOUT_MS, () => timeout.abort(new Error('the write took too long')))
  try {
    const nowMs = clock.nowMs()
    await store.update(tx => {
      for (const id of nodeIds) {
        const node = tx.get('node', id)
        if (node?.status?.state === from && !isRestarting(node))
          tx.update('node', withState(node, { ...node.status, state: to, message }, nowMs))
      }
    }, timeout.signal)
  } catch (err) {
    // The state is only shown to users, so the transfer goes on.
    logger.debug('the state of nodes could not be written while the leadership is handed over', { err })
  } finally {
    timer.cancel()
  }
}

/** Stores that a node's daemon restarts, so that the next leader waits for it too. */
export async function markRestarting(
  store: ObjectStore,
  nodeId: string,
  answersProbes: boolean,
  signal: AbortSignal,
): Promise<void> {
  await store.update(tx => {
    const node = tx.get('node', nodeId)
    if (node?.status !== undefined && node.status.state !== 'down')
      tx.update('node', { ...node, status: { ...node.status, message: RESTARTING, isRestarting: true, answersProbes } })
  }, signal)
}

export interface MarkDownDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly hasSession: (nodeId: string) => boolean
}

/** Moves a node to `down`, unless it has registered again before the write gets its turn. */
export async function markDown(
  { store, clock, logger, hasSession }: MarkDownDeps,
  nodeId: string,
  reason: string,
  signal: AbortSignal,
): Promise<void> {
  logger.info('node is down', { nodeId, reason })
  const nowMs = clock.nowMs()
  await store.update(tx => {
    const node = tx.get('node', nodeId)
    if (node === undefined || hasSession(nodeId)) return
    const message = isRestarting(node) && reason !== GOING_DOWN ? NOT_RESTARTED : reason
    const { isRestarting: _, ...status } = node.status ?? { addr: '' }
    tx.update('node', withState(node, { ...status, state: 'down', message }, nowMs))
  }, signal)
}
