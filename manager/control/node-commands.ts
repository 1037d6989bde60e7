import { capabilityOf, withVersions } from '../../src/api/swarm/capability.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { DEFAULT_NODE_CERT_EXPIRY_MS, nodeCertExpiryMsOf } from '../../src/api/swarm/defaults.ts'
import type { Cluster, Node } from '../../src/api/generated/objects.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { isTaskLive } from '../../src/api/swarm/task-state.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { orphaned } from '../store/node-status.ts'
import type { StoreTx } from '../store/object-store.ts'
import { findObject } from '../store/find-object.ts'
import { refuseOldManager } from '../store/outdated-managers.ts'

const REMOVED_MARGIN_MS = 7 * 24 * 3_600_000

/** The raft membership of managers. */
export interface ManagerMembership {
  /** The node is a member of the raft group now. */
  isMember(nodeId: string): boolean
  /** The remaining members, without this one, have a reachable majority. */
  canRemove(nodeId: string): boolean
}

/**
 * Changes labels, availability and the desired role, which the role manager then applies.
 * @throws ShoalError `last-manager`, `quorum-loss`, `manager-too-old` (failed-precondition), `out-of-sequence`
 */
export function updateNode(tx: StoreTx, request: UpdateObjectRequest, membership: ManagerMembership): void {
  const node = findObject(tx, 'node', request.id)
  const spec = request.spec?.node
  if (spec === undefined) throw invalidSpec('the update has no node spec')
  if (node.spec?.role === 'manager' && spec.role === 'worker') refuseBadDemotion(tx, node, membership)
  // A node that has never connected is checked when it joins the managers.
  if (node.spec?.role !== 'manager' && spec.role === 'manager' && node.description !== undefined)
    refuseOldManager(tx, withVersions([node]), capabilityOf(node))
  tx.update('node', { ...node, spec, meta: { createdAtMs: 0, updatedAtMs: 0, ...node.meta, version: request.version } })
}

/**
 * Removes a node: its certificate is refused from now on, and its tasks are orphaned.
 * @throws ShoalError `node-is-manager`, `node-not-down` (failed-precondition)
 */
export function removeNode(
  tx: StoreTx,
  options: { readonly ref: string; readonly force: boolean; readonly nowMs: number; readonly expiryNowMs?: number },
  membership: Pick<ManagerMembership, 'isMember'>,
): void {
  const node = findObject(tx, 'node', options.ref)
  if (membership.isMember(node.id)) {
    throw new ShoalError(
      'failed-precondition',
      'node-is-manager',
      `node ${node.id} is a cluster manager and is a member of the raft cluster. It must be demoted to worker ` +
        'before removal',
    )
  }
  if (node.status?.state === 'ready' && !options.force) {
    throw new ShoalError('failed-precondition', 'node-not-down', `node ${node.id} is not down and can't be removed`)
  }
  const cluster = tx.cluster()
  if (cluster !== undefined) {
    tx.update('cluster', {
      ...cluster,
      removedNodes: [
        ...cluster.removedNodes.filter(
          removed => !isForgettable(cluster, removed.removedAtMs, options.expiryNowMs ?? options.nowMs),
        ),
        { nodeId: node.id, removedAtMs: options.nowMs },
      ],
    })
  }
  for (const task of tx.tasksOfNode(node.id))
    if (isTaskLive(task))
      tx.update('task', orphaned(task, options.nowMs, 'Task belonged to a node that has been deleted'))
  tx.remove('node', node.id)
}

/** Whether every certificate that the removed node can have has expired. */
function isForgettable(cluster: Cluster, removedAtMs: number, nowMs: number): boolean {
  return (
    removedAtMs +
      Math.max(cluster.longestCertExpiryMs, nodeCertExpiryMsOf(cluster), DEFAULT_NODE_CERT_EXPIRY_MS) +
      REMOVED_MARGIN_MS <
    nowMs
  )
}

function refuseBadDemotion(tx: StoreTx, node: Node, membership: ManagerMembership): void {
  const managers = tx.list('node').filter(candidate => candidate.spec?.role === 'manager')
  if (managers.length === 1)
    throw new ShoalError('failed-precondition', 'last-manager', 'attempting to demote the last manager of the swarm')
  if (membership.isMember(node.id) && !membership.canRemove(node.id)) {
    throw new ShoalError(
      'failed-precondition',
      'quorum-loss',
      "can't remove member from the raft: this would result in a loss of quorum",
    )
  }
}
