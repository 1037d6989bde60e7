import type { FeatureWork, ManagerFeature, ManagerParts } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, OWN_HOST, rpc, unaryRpc, type Rpc } from '../../../../manager/feature/rpc.ts'
import { MINUTE_MS, type Finding, type DetectionContext } from '../../../../manager/troubles/finding.ts'
import { FOLLOWS_RPC } from '../../../api/generated/methods.ts'
import { servedDashboard } from '../../../api/swarm/http/ingress-settings.ts'
import { ShoalError } from '../../../base/errors.ts'
import { cancellationOf } from '../../../base/rpc.ts'
import { driftStatus, failureStatus, unreachableRepoStatus, type StatusSummary } from '../model/status.ts'
import { DriftDetector } from './drift.ts'
import { FOLLOWED_STACK, getFollowedStack, putFollow, requestSync } from './records.ts'
import { recordHeadAndPlanRun, recordSyncResult } from './sync-runs.ts'
import { LeaderSyncTracker, watchJobs } from './sync-state.ts'

interface FollowWork extends FeatureWork {
  readonly state: LeaderSyncTracker
}

/** Stacks that follow a git repository. The leader's daemon fetches and deploys them: src/features/follow/node. */
export const FOLLOWED_STACKS: ManagerFeature<FollowWork> = {
  name: 'follow',
  findTroubles: followFindings,
  deployers: view =>
    FOLLOWED_STACK.list(view).map(({ name, value }) => ({
      who: 'a followed repository',
      stacks: value.source?.isTrusted ? [] : [name],
    })),
  kinds: [FOLLOWED_STACK],
  lead: deps => {
    const state = new LeaderSyncTracker(deps)
    return { state, services: [state], reconcilers: [new DriftDetector()] }
  },
  rpcs: (deps, work) => [...userRpcs(deps, work), ...localDaemonRpcs(deps, work)],
}

function userRpcs({ store }: ManagerParts, work: () => FollowWork): readonly Rpc[] {
  return [
    unaryRpc(FOLLOWS_RPC.put, MANAGER_WRITE, async (request, context) => {
      await store.update(tx => putFollow(tx, request), cancellationOf(context))
      const followed = getFollowedStack(store.view(), request.name)
      return {
        status: work().state.statusOf(request.name, followed),
        webhookSecret: followed.keys?.webhookSecret ?? '',
        dashboardHost: servedDashboard(store.view().cluster())?.host ?? '',
      }
    }),
    unaryRpc(FOLLOWS_RPC.remove, MANAGER_WRITE, async ({ name }, context) => {
      await store.update(tx => {
        getFollowedStack(tx, name)
        FOLLOWED_STACK.remove(tx, name)
      }, cancellationOf(context))
      work().state.forget(name)
      return {}
    }),
    unaryRpc(FOLLOWS_RPC.list, MANAGER_READ, ({ name }) => {
      const all =
        name === '' ? FOLLOWED_STACK.list(store.view()) : [{ name, value: getFollowedStack(store.view(), name) }]
      return { stacks: all.map(each => work().state.statusOf(each.name, each.value)) }
    }),
    unaryRpc(FOLLOWS_RPC.order, MANAGER_WRITE, (request, context) =>
      store.update(tx => requestSync(tx, request), cancellationOf(context)),
    ),
    unaryRpc(FOLLOWS_RPC.nudge, MANAGER_WRITE, ({ name }) => {
      getFollowedStack(store.view(), name)
      work().state.recordWebhook(name)
      return {}
    }),
  ]
}

/**
 * RPCs for the daemon on this host. They are not forwarded to the leader, so a former leader's daemon cannot report.
 */
function localDaemonRpcs(deps: ManagerParts, work: () => FollowWork): readonly Rpc[] {
  const { store, clock } = deps
  const currentState = (): LeaderSyncTracker | undefined => {
    try {
      return work().state
    } catch (error) {
      if (error instanceof ShoalError) return undefined
      throw error
    }
  }
  return [
    // Served from the local store, so that unauthenticated webhook requests do not reach the leader.
    unaryRpc(FOLLOWS_RPC.readWebhookSecret, OWN_HOST, ({ name }) => ({
      secret: FOLLOWED_STACK.get(store.view(), name)?.value.keys?.webhookSecret ?? '',
    })),
    rpc(FOLLOWS_RPC.watch, OWN_HOST, (_requests, { signal }) => watchJobs(deps, currentState, signal)),
    unaryRpc(FOLLOWS_RPC.reportHead, OWN_HOST, async (request, context) => {
      const [{ state }, nowMs] = [work(), clock.nowMs()]
      const answer = await store.update(tx => recordHeadAndPlanRun(tx, request, nowMs), cancellationOf(context))
      if (!request.begins) state.recordPoll(request.name)
      return answer
    }),
    unaryRpc(FOLLOWS_RPC.reportSync, OWN_HOST, async (request, context) => {
      const nowMs = clock.nowMs()
      await store.update(tx => recordSyncResult(tx, request, nowMs), cancellationOf(context))
      return {}
    }),
  ]
}

/** Reports followed stacks that are unreachable, failed or drifted. A manual rollback is not a trouble. */
function followFindings({ view }: DetectionContext): readonly Finding[] {
  return FOLLOWED_STACK.list(view).flatMap(({ name, value: followed }) => {
    const { run, result, resultCommit, resultSinceMs, sourceErrorSinceMs, driftSinceMs } = followed
    const found = (summary: StatusSummary | undefined, rest: Pick<Finding, 'kind' | 'title'> & Partial<Finding>) => {
      const common = { key: name, subject: { type: 'stack', id: name, name }, holdMs: 0 }
      return summary === undefined ? [] : [{ ...common, cause: summary.reason, remedy: summary.remedy, ...rest }]
    }
    return [
      ...found(unreachableRepoStatus(name, followed), {
        kind: 'repository-unreachable',
        title: followed.isRefError
          ? `The stack ${name} cannot follow its branch or tag`
          : `The repository of stack ${name} cannot be read`,
        sinceMs: sourceErrorSinceMs,
        tellAfterMs: 5 * MINUTE_MS,
      }),
      ...found(run?.heldBy ? undefined : failureStatus(name, followed), {
        kind: 'sync-failed',
        // Keyed by digest, so that a failing version is reported once, however many commits contain it.
        key: `${name}@${(result?.digests.at(-1) ?? resultCommit?.id)?.slice(0, 7)}`,
        title: `The stack ${name} is not at its last commit`,
        sinceMs: resultSinceMs,
        tellAfterMs: run?.retryAtMs ? 2 * MINUTE_MS : 0,
      }),
      ...found(driftStatus(name, followed), {
        kind: 'stack-drifted',
        title: `The stack ${name} differs from its repository`,
        sinceMs: driftSinceMs,
        tellAfterMs: 5 * MINUTE_MS,
      }),
    ]
  })
}
