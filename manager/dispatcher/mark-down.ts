import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { withState } from './node-registration.ts'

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
  message: string,
  signal: AbortSignal,
): Promise<void> {
  logger.info('node is down', { nodeId, reason: message })
  const nowMs = clock.nowMs()
  await store.update(tx => {
    const node = tx.get('node', nodeId)
    if (node === undefined || hasSession(nodeId)) return
    tx.update('node', withState(node, { addr: '', ...node.status, state: 'down', message }, nowMs))
  }, signal)
}
