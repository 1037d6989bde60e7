import { NODE_CLUSTER_VOLUMES_RPC } from '../../src/api/generated/methods.ts'
import type { PollAssignmentsResponse } from '../../src/api/generated/cluster-volumes.ts'
import type { Clock } from '../../src/base/clock.ts'
import { hasCode } from '../../src/base/errors.ts'
import { unaryHandler, type RpcServer } from '../../src/base/rpc.ts'
import { callerOf } from '../feature/rpc.ts'
import type { ObjectStore, StoreChange } from '../store/object-store.ts'
import { assignmentsOf, storeReport } from './node-assignments.ts'

/** Longest wait of a poll; well below the timeouts of the node and of a forwarding manager. */
const POLL_WAIT_MS = 5_000

interface Deps {
  readonly store: ObjectStore
  readonly clock: Clock
}

/**
 * Serves the nodes' calls about their cluster volumes. A poll is a confirmed read (rpc-policy.ts), so no answer is
 * older than the node's previous one, also after a change of leader.
 */
export function registerClusterVolumes(server: Pick<RpcServer, 'handle'>, deps: Deps): void {
  server.handle(
    NODE_CLUSTER_VOLUMES_RPC.poll,
    unaryHandler(({ known }, context) => poll(deps, callerOf(context), known, context.signal)),
  )
  server.handle(
    NODE_CLUSTER_VOLUMES_RPC.report,
    unaryHandler(async (report, context) => {
      const nodeId = callerOf(context)
      await deps.store.update(tx => storeReport(tx, nodeId, report), context.signal)
      return {}
    }),
  )
}

async function poll(
  { store, clock }: Deps,
  nodeId: string,
  knownRevision: string,
  signal: AbortSignal,
): Promise<PollAssignmentsResponse> {
  const view = store.view()
  const first = assignmentsOf(view, nodeId)
  if (first.revision !== knownRevision) return first
  const limit = new AbortController()
  const timer = clock.after(POLL_WAIT_MS, () => limit.abort(new Error('nothing has changed')))
  try {
    for await (const { changes } of store.watchAfter(view.version, AbortSignal.any([signal, limit.signal]))) {
      const isRelevant = changes.some(change => concerns(change, nodeId))
      if (isRelevant && assignmentsOf(store.view(), nodeId).revision !== knownRevision) break
    }
  } catch (error) {
    if (!limit.signal.aborted && !hasCode(error, 'lagged')) throw error
  } finally {
    timer.cancel()
  }
  return assignmentsOf(store.view(), nodeId)
}

function concerns(change: StoreChange, nodeId: string): boolean {
  if (change.kind === 'task') return change.object.nodeId === nodeId && change.object.clusterVolumes !== undefined
  if (change.kind !== 'clustervolume') return change.kind === 'secret'
  return [...change.object.publications, ...(change.old?.publications ?? [])].some(one => one.nodeId === nodeId)
}
