import type { Node } from '../../src/api/generated/objects.ts'

/**
 * How long operations wait for healthy nodes to find a new leader (D-962). A node takes five seconds to notice that the
 * old leader is silent.
 */
export const RECONNECT_MS = 8_000
export const RECONNECT_POLL_MS = 100

/** Whether the node has yet to register with the present leader, and is not down. */
export function isReconnecting(node: Node | undefined): boolean {
  return node?.status?.state === 'unknown' || node?.status?.state === 'disconnected'
}
