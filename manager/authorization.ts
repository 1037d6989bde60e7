import { CallerContext } from '../src/base/caller-context.ts'
import { ShoalError } from '../src/base/errors.ts'
import { addressOf, cancellationOf, type RpcContext, type RpcIdentity } from '../src/base/rpc.ts'
import type { RpcPolicy } from './feature/rpc.ts'
import { managerNotWanted } from './raft/manager-not-wanted.ts'

const FORWARDED = 'x-shoal-forwarded'
const NODE_ID = 'x-shoal-forwarded-node-id'
const ROLE = 'x-shoal-forwarded-role'
const CLUSTER_ID = 'x-shoal-forwarded-cluster-id'
const ADDRESS = 'x-shoal-forwarded-address'
/** Metadata key: node id of the manager that forwarded the call. */
const FORWARDER = 'x-shoal-forwarder'

/** Identity of this manager, which callers over its own Unix socket act as. */
export interface LocalIdentity {
  readonly nodeId: string
  readonly clusterId: string
}

/**
 * Finds the original caller: this node itself over the Unix socket, or the one named by a forwarding manager. Forwarded
 * identities are accepted only from managers of this cluster.
 * @throws ShoalError `forwarding-refused` (permission-denied)
 */
export function effectiveContext(context: RpcContext, local: LocalIdentity): RpcContext {
  if (context.isLocal)
    return withCaller(
      context,
      { nodeId: local.nodeId, clusterId: local.clusterId, role: 'manager' },
      context.remoteAddress,
    )
  if (!isForwarded(context)) return context
  if (context.identity?.role !== 'manager' || context.identity.clusterId !== local.clusterId) {
    throw new ShoalError(
      'permission-denied',
      'forwarding-refused',
      'only managers of this cluster may forward calls of others',
    )
  }
  const metadata: RpcContext['metadata'] = { ...context.metadata, [FORWARDER]: context.identity.nodeId }
  const nodeId = metadata[NODE_ID] ?? ''
  const identity: RpcIdentity = {
    nodeId,
    role: metadata[ROLE] === 'manager' ? 'manager' : 'worker',
    clusterId: metadata[CLUSTER_ID] ?? '',
  }
  return withCaller(context, nodeId === '' ? undefined : identity, metadata[ADDRESS] ?? '', metadata)
}

function withCaller(
  context: RpcContext,
  identity: RpcIdentity | undefined,
  remoteAddress: string,
  metadata = context.metadata,
): RpcContext {
  const { isLocal } = context
  return new CallerContext({ identity, remoteAddress, isLocal, metadata }, cancellationOf(context), context)
}

/** Whether another manager forwarded the call. */
export function isForwarded(context: RpcContext): boolean {
  return context.metadata[FORWARDED] === '1'
}

/** Metadata that names the caller to the leader. @param localAddress address of this host, for callers on it */
export function forwardingMetadata(caller: RpcContext, localAddress: string): Readonly<Record<string, string>> {
  const address = addressOf(caller, localAddress)
  const { identity } = caller
  if (identity === undefined) return { [FORWARDED]: '1', [ADDRESS]: address }
  return {
    [FORWARDED]: '1',
    [ADDRESS]: address,
    [NODE_ID]: identity.nodeId,
    [ROLE]: identity.role,
    [CLUSTER_ID]: identity.clusterId,
  }
}

/**
 * Refuses callers that the policy does not admit.
 * @param isRemoved whether the node was removed from the cluster, which invalidates its certificate
 * @throws ShoalError `no-certificate` (unauthenticated), `wrong-cluster`, `node-removed`, `not-allowed`
 * (permission-denied)
 */
export function authorize(
  context: RpcContext,
  policy: RpcPolicy,
  cluster: { readonly clusterId: string; readonly isRemoved: (nodeId: string) => boolean },
): void {
  const { identity } = context
  if (identity === undefined) {
    if (policy.callers === 'anyone') return
    throw new ShoalError('unauthenticated', 'no-certificate', 'this call needs a certificate of the cluster')
  }
  if (identity.clusterId !== cluster.clusterId) {
    throw new ShoalError(
      'permission-denied',
      'wrong-cluster',
      `node ${identity.nodeId} belongs to cluster ${identity.clusterId}, not to ${cluster.clusterId}`,
    )
  }
  if (cluster.isRemoved(identity.nodeId)) {
    throw new ShoalError(
      'permission-denied',
      'node-removed',
      `node ${identity.nodeId} was removed from the swarm (docker node rm): to use that host again, run docker ` +
        'swarm leave --force there and join anew',
    )
  }
  const isAllowed =
    policy.callers === 'local' ? context.isLocal : policy.callers !== 'manager' || identity.role === 'manager'
  if (!isAllowed)
    throw new ShoalError(
      'permission-denied',
      'not-allowed',
      `node ${identity.nodeId} (${identity.role}) is not allowed to call this; it is for ` +
        `${policy.callers === 'local' ? 'the host itself' : 'managers'}`,
    )
}

/**
 * Refuses former managers, whose certificates outlive their demotion (D-757). Only for a manager that has the present
 * roles: the leader, or one that answers without a leader.
 * @param caller the result of effectiveContext()
 * @throws ShoalError `manager-not-wanted` (permission-denied), as checkForwarder()
 */
export function checkRole(caller: RpcContext, { callers }: RpcPolicy, isManager: (nodeId: string) => boolean): void {
  const { isLocal, identity } = caller
  if (isLocal) return
  if (callers === 'manager' && identity !== undefined && !isManager(identity.nodeId))
    throw managerNotWanted(identity.nodeId)
  checkForwarder(caller, isManager)
}

/**
 * Refuses a call forwarded by a node that may not forward. The error makes the caller try another manager.
 * @throws ShoalError `forwarder-refused` (unavailable)
 */
export function checkForwarder({ metadata }: RpcContext, mayForward: (nodeId: string) => boolean): void {
  const nodeId = metadata[FORWARDER]
  if (nodeId === undefined || mayForward(nodeId)) return
  throw new ShoalError(
    'unavailable',
    'forwarder-refused',
    `node ${nodeId} passed this call on, but is no manager of this cluster any more: ask another manager`,
  )
}
