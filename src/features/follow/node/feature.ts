import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { FollowJob, FollowJobs } from '../../../api/generated/follow.ts'
import { FOLLOWS_RPC } from '../../../api/generated/methods.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { streamOf, type RpcClient } from '../../../base/rpc.ts'
import type { DaemonConfig } from '../../../daemon/config/daemon-config.ts'
import { proxiesOf } from '../../../daemon/config/proxies.ts'
import type { DaemonDeps, NodeFeature } from '../../../daemon/node-feature.ts'
import type { StackFollower, StackFollowerDeps } from './stack-follower.ts'

/** Fetches and deploys followed repositories on the leader's host. */
export const FOLLOW_NODE: NodeFeature = { withDaemon: followStacks }

/** Interval for checking whether this host has become a manager, and for reconnecting to its manager. */
const RECONNECT_MS = 2_000
const CONCURRENT_FETCHES_MAX = 8
const CONCURRENT_DEPLOYMENTS_MAX = 4

type Deps = Pick<DaemonDeps, 'live' | 'server' | 'manager' | 'clock' | 'logger'>

export interface SyncJobDeps extends Pick<Deps, 'manager' | 'clock' | 'logger'> {
  readonly follow: (job: FollowJob, deps: StackFollowerDeps) => Promise<StackFollower>
}

export function sandboxRoot({ execRoot }: Pick<DaemonConfig, 'execRoot'>): string {
  return join(execRoot, 'follow', 'root')
}

/** Syncs all followed stacks whenever this host's manager is the leader, until the signal aborts. */
async function followStacks(deps: Deps, signal: AbortSignal): Promise<void> {
  const { live, server, logger } = deps
  for (const root of [live.current.dataRoot, live.current.execRoot])
    await rm(join(root, 'follow'), { recursive: true, force: true }).catch((err: unknown) =>
      logger.warn('cannot remove the checkouts of an earlier daemon', { err }),
    )
  const follow: SyncJobDeps['follow'] = async (job, shared) =>
    (await import('./stack-follower.ts')).createStackFollower(job, join(live.current.dataRoot, 'follow', job.name), {
      ...shared,
      server,
      root: sandboxRoot(live.current),
      proxies: () => proxiesOf(live.current, process.env),
    })
  await runSyncJobs({ ...deps, follow }, signal)
}

/** Runs one StackFollower for each stack that the local manager assigns, until the signal aborts. */
export async function runSyncJobs(deps: SyncJobDeps, signal: AbortSignal): Promise<void> {
  const { clock, logger } = deps
  for (; ; await clock.sleep(RECONNECT_MS, signal)) {
    const manager = deps.manager()
    if (manager === undefined) continue
    try {
      await reconcileFollowers(manager.stream(FOLLOWS_RPC.watch, streamOf({}), { signal }), manager, deps)
    } catch (err) {
      logger.debug('the watch of followed stacks ended', { err })
    }
  }
}

async function reconcileFollowers(
  all: AsyncIterable<FollowJobs>,
  manager: RpcClient,
  given: SyncJobDeps,
): Promise<void> {
  const deps = {
    ...given,
    manager,
    fetches: new Limiter(CONCURRENT_FETCHES_MAX),
    deployments: new Limiter(CONCURRENT_DEPLOYMENTS_MAX),
  }
  const followers = new Map<string, StackFollower>()
  const stop = async (names: readonly string[]): Promise<void> => {
    const stopping = names.flatMap(name => followers.get(name) ?? [])
    for (const name of names) followers.delete(name)
    await Promise.all(stopping.map(async follower => follower[Symbol.asyncDispose]()))
  }
  try {
    for await (const { jobs } of all) {
      const generations = new Map(jobs.map(({ name, followed }) => [name, followed?.generation]))
      await stop([...followers].flatMap(([name, { generation }]) => (generations.get(name) === generation ? [] : name)))
      for (const job of jobs) {
        if (followers.has(job.name)) followers.get(job.name)?.update(job)
        else followers.set(job.name, await given.follow(job, deps))
      }
    }
  } finally {
    await stop([...followers.keys()])
  }
}
