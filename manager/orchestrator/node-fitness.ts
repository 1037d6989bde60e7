import type { Node } from '../../src/api/generated/objects.ts'

/** Whether the node's tasks have to be replaced elsewhere: it was removed, is down or drained. */
export function isNodeLost(node: Node | undefined): boolean {
  return isNodeDead(node) || node?.spec?.availability === 'drain'
}

/** Whether the node does not respond, so that waiting for its tasks to stop is pointless. */
export function isNodeDead(node: Node | undefined): boolean {
  return node === undefined || node.status?.state === 'down'
}

/** Whether a global service may start and replace tasks on the node. */
export function isNodeOpen(node: Node | undefined): boolean {
  return !isNodeLost(node) && node?.spec?.availability !== 'pause'
}
