import { DASHBOARD_KEY_RPC } from '../src/api/codec/methods.ts'
import type { DashboardKeyResponse } from '../src/api/swarm/invitations.ts'
import { channelUntil } from '../src/base/channel.ts'
import type { Clock } from '../src/base/clock.ts'
import type { Logger } from '../src/base/logger.ts'
import type { Random } from '../src/base/random.ts'
import { cancellationOf, unaryHandler, type RpcServer } from '../src/base/rpc.ts'
import { TaskGroup } from '../src/base/task-group.ts'
import { noLeader } from './raft/not-leader.ts'
import { followStore } from './store/follow-store.ts'
import type { ObjectStore, StoreCommit } from './store/object-store.ts'

const KEY_BYTES = 32
/** A reader that is further behind gets an error, and watches again. */
const QUEUE_MAX = 16

export interface DashboardKeyParts {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** Registers the calls for the key of invitations. @param server guarded, as for registerServices() */
export function registerDashboardKey(server: Pick<RpcServer, 'handle'>, parts: DashboardKeyParts): void {
  server.handle(
    DASHBOARD_KEY_RPC.get,
    unaryHandler(({ renew }, context) =>
      parts.store.update(tx => {
        const cluster = tx.cluster()
        if (cluster === undefined) throw noLeader()
        if (!renew && cluster.dashboardKey !== undefined) return { key: cluster.dashboardKey }
        const key = parts.random.bytes(KEY_BYTES)
        tx.update('cluster', { ...cluster, dashboardKey: key })
        return { key }
      }, cancellationOf(context)),
    ),
  )
  server.handle(DASHBOARD_KEY_RPC.watch, (_requests, { signal }) => watchKey(parts, signal))
}

/** Yields the key in this manager's own state, and again when the cluster's object has changed. */
async function* watchKey(parts: DashboardKeyParts, signal: AbortSignal): AsyncIterable<DashboardKeyResponse> {
  await using following = new TaskGroup(parts.logger)
  const keys = channelUntil<DashboardKeyResponse>(signal, QUEUE_MAX, () => {})
  let seen: unknown
  const onCommit = ({ view }: StoreCommit): void => {
    const cluster = view.cluster()
    if (cluster === undefined || cluster === seen) return
    seen = cluster
    keys.push({ key: cluster.dashboardKey ?? new Uint8Array() })
  }
  following.run('follow the key of invitations', stop => followStore(parts, onCommit, stop))
  yield* keys
}
