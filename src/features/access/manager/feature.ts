import { isDeepStrictEqual } from 'node:util'
import type { FeatureParts, ManagerFeature } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, OWN_HOST, rpc, unaryRpc } from '../../../../manager/feature/rpc.ts'
import { followStore } from '../../../../manager/store/follow-store.ts'
import type { StoreCommit, StoreTx } from '../../../../manager/store/object-store.ts'
import type { AccessState } from '../../../api/generated/access.ts'
import { ACCESS_RPC, DASHBOARD_KEY_RPC } from '../../../api/generated/methods.ts'
import { channelUntil } from '../../../base/async/channel.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { Random } from '../../../base/random.ts'
import { cancellationOf } from '../../../base/rpc.ts'
import { expiringTokens, restoredCredentials } from './findings.ts'
import { ACCESS_KINDS, changeAccess, readAccessState, removeInvitations, TOKEN, TRUST } from './records.ts'
import { expiryNowMs } from '../../../base/clock.ts'

const SIGNING_KEY_BYTES = 32
/** Maximum number of updates buffered for a watcher. A slower watcher gets an error and reconnects. */
const WATCH_QUEUE_MAX = 64

/** Tokens, trusted issuers, single sign-on, and the key that signs links and sessions. */
export const ACCESS: ManagerFeature = {
  name: 'access',
  deployers: view => [
    ...TOKEN.list(view).map(({ value }) => ({ who: `the token ${value.name}`, stacks: value.stacks })),
    ...TRUST.list(view).map(({ value }) => ({ who: `the trust ${value.name}`, stacks: value.stacks })),
  ],
  kinds: ACCESS_KINDS,
  findTroubles: context => [...expiringTokens(context), ...restoredCredentials(context)],
  rpcs: deps => [
    unaryRpc(ACCESS_RPC.get, MANAGER_READ, () => readAccessState(deps.store.view())),
    unaryRpc(ACCESS_RPC.change, MANAGER_WRITE, (request, context) =>
      deps.store.update(tx => {
        changeAccess(tx, request, expiryNowMs(deps.clock))
        return ensureOrRotateSigningKey(tx, deps.random, false)
      }, cancellationOf(context)),
    ),
    rpc(ACCESS_RPC.watch, OWN_HOST, (_requests, { signal }) => watchAccess(deps, signal)),
    unaryRpc(DASHBOARD_KEY_RPC.get, MANAGER_READ, ({ renew }, context) =>
      deps.store.update(tx => {
        if (renew) removeInvitations(tx)
        const { key, host } = ensureOrRotateSigningKey(tx, deps.random, renew)
        return { key, ...(host !== '' && { host }) }
      }, cancellationOf(context)),
    ),
  ],
}

/** Creates the signing key in the cluster object if it is missing, or rotates it if `renew` is set. */
function ensureOrRotateSigningKey(tx: StoreTx, random: Random, renew: boolean): AccessState {
  const cluster = tx.cluster()
  if (cluster === undefined) throw new ShoalError('unavailable', 'not-leader', 'the cluster is still being created')
  if (renew || cluster.dashboardKey === undefined)
    tx.update('cluster', { ...cluster, dashboardKey: random.bytes(SIGNING_KEY_BYTES) })
  return readAccessState(tx)
}

async function* watchAccess(deps: FeatureParts, signal: AbortSignal): AsyncIterable<AccessState> {
  await using following = new TaskGroup(deps.logger)
  const states = channelUntil<AccessState>(signal, WATCH_QUEUE_MAX, () => {})
  let seen: { readonly key: unknown } | undefined
  const onCommit = ({ view, changes }: StoreCommit): void => {
    const cluster = view.cluster()
    const isChanged =
      changes === 'all' || changes.some(change => ACCESS_KINDS.some(kind => kind.namesIn(change).length > 0))
    if (
      cluster === undefined ||
      (!isChanged && seen !== undefined && isDeepStrictEqual(seen.key, cluster.dashboardKey))
    )
      return
    seen = { key: cluster.dashboardKey }
    states.push(readAccessState(view))
  }
  following.run('watch access records', stop => followStore(deps, onCommit, stop))
  yield* states
}
