import { FOLLOWS_RPC } from '../../../api/generated/methods.ts'
import { servedDashboard } from '../../../api/swarm/http/ingress-settings.ts'
import { ShoalError } from '../../../base/errors.ts'
import { cancellationOf } from '../../../base/rpc.ts'
import type { FeatureWork, ManagerFeature, ManagerParts } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, OWN_HOST, rpc, unaryRpc, type Rpc } from '../../../../manager/feature/rpc.ts'
import { followFindings } from './problems.ts'
import { FOLLOWED } from './records.ts'
import { DriftNoter } from './drift.ts'
import { FollowBoard, watchJobs } from './follow-board.ts'
import { followedStack, orderSync, putFollow } from './put-follow.ts'
import { reportHead, reportSync } from './sync-runs.ts'

interface FollowWork extends FeatureWork {
  readonly board: FollowBoard
}

/** Stacks that follow a git repository. The leader's daemon fetches and deploys them: src/features/git-sync/node. */
export const FOLLOW: ManagerFeature<FollowWork> = {
  name: 'git-sync',
  findProblems: followFindings,
  deployers: view =>
    FOLLOWED.list(view).map(({ name, value }) => ({
      who: 'a followed repository',
      stacks: value.source?.isTrusted ? [] : [name],
    })),
  kinds: [FOLLOWED],
  lead: parts => {
    const board = new FollowBoard(parts)
    return { board, services: [board], reconcilers: [new DriftNoter()] }
  },
  rpcs: (parts, work) => [...forUsers(parts, work), ...forOwnDaemon(parts, work)],
}

function forUsers({ store }: ManagerParts, work: () => FollowWork): readonly Rpc[] {
  return [
    unaryRpc(FOLLOWS_RPC.put, MANAGER_WRITE, async (request, context) => {
      await store.update(tx => putFollow(tx, request), cancellationOf(context))
      const followed = followedStack(store.view(), request.name)
      return {
        status: work().board.statusOf(request.name, followed),
        webhookSecret: followed.keys?.webhookSecret ?? '',
        dashboardHost: servedDashboard(store.view().cluster())?.host ?? '',
      }
    }),
    unaryRpc(FOLLOWS_RPC.remove, MANAGER_WRITE, async ({ name }, context) => {
      await store.update(tx => {
        followedStack(tx, name)
        FOLLOWED.remove(tx, name)
      }, cancellationOf(context))
      work().board.forget(name)
      return {}
    }),
    unaryRpc(FOLLOWS_RPC.list, MANAGER_READ, ({ name }) => {
      const all = name === '' ? FOLLOWED.list(store.view()) : [{ name, value: followedStack(store.view(), name) }]
      return { stacks: all.map(each => work().board.statusOf(each.name, each.value)) }
    }),
    unaryRpc(FOLLOWS_RPC.order, MANAGER_WRITE, (request, context) =>
      store.update(tx => orderSync(tx, request), cancellationOf(context)),
    ),
    unaryRpc(FOLLOWS_RPC.nudge, MANAGER_WRITE, ({ name }) => {
      followedStack(store.view(), name)
      work().board.nudge(name)
      return {}
    }),
  ]
}

/** Reports are not forwarded, so the daemon of a former leader cannot make any. */
function forOwnDaemon(parts: ManagerParts, work: () => FollowWork): readonly Rpc[] {
  const { store, clock } = parts
  const boardNow = (): FollowBoard | undefined => {
    try {
      return work().board
    } catch (error) {
      if (error instanceof ShoalError) return undefined
      throw error
    }
  }
  return [
    // From this manager's own state, so that strangers' requests do not reach the leader.
    unaryRpc(FOLLOWS_RPC.readWebhookSecret, OWN_HOST, ({ name }) => ({
      secret: FOLLOWED.get(store.view(), name)?.value.keys?.webhookSecret ?? '',
    })),
    rpc(FOLLOWS_RPC.watch, OWN_HOST, (_requests, { signal }) => watchJobs(parts, boardNow, signal)),
    unaryRpc(FOLLOWS_RPC.reportHead, OWN_HOST, async (request, context) => {
      const [{ board }, nowMs] = [work(), clock.nowMs()]
      const answer = await store.update(tx => reportHead(tx, request, nowMs), cancellationOf(context))
      if (!request.begins) board.noteCheck(request.name)
      return answer
    }),
    unaryRpc(FOLLOWS_RPC.reportSync, OWN_HOST, async (request, context) => {
      const nowMs = clock.nowMs()
      await store.update(tx => reportSync(tx, request, nowMs), cancellationOf(context))
      return {}
    }),
  ]
}
