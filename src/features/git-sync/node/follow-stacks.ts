import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { FOLLOWS_RPC } from '../../../api/generated/methods.ts'
import type { FollowJob, FollowJobs } from '../../../api/generated/follow.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { streamOf, type RpcClient } from '../../../base/rpc.ts'
import type { NodeFeature, DaemonDeps } from '../../../daemon/node-feature.ts'
import type { DaemonConfig } from '../../../daemon/config/daemon-config.ts'
import { proxiesOf } from '../../../daemon/config/proxies.ts'
import type { Follower, FollowerParts } from './follower.ts'

/** Fetches and deploys followed repositories on the leader's host. */
export const GIT_SYNC_NODE: NodeFeature = { withDaemon: followStacks }

/** Interval for checking whether this host has become a manager, and for reconnecting to its manager. */
const RECONNECT_MS = 2_000
const FETCHES_AT_ONCE = 8
const DEPLOYMENTS_AT_ONCE = 4

type Parts = Pick<DaemonDeps, 'live' | 'server' | 'manager' | 'clock' | 'logger'>

export interface JobParts extends Pick<Parts, 'manager' | 'clock' | 'logger'> {
  readonly follow: (job: FollowJob, parts: FollowerParts) => Promise<Follower>
}

export function sandboxRoot({ execRoot }: Pick<DaemonConfig, 'execRoot'>): string {
  return join(execRoot, 'follow', 'root')
}

/** Follows the repositories of stacks while this host's manager leads, until the signal aborts. */
export async function followStacks(parts: Parts, signal: AbortSignal): Promise<void> {
  const { live, server, logger } = parts
  for (const root of [live.current.dataRoot, live.current.execRoot])
    await rm(join(root, 'follow'), { recursive: true, force: true }).catch((err: unknown) =>
      logger.warn('cannot remove the checkouts of an earlier daemon', { err }),
    )
  const follow: JobParts['follow'] = async (job, shared) =>
    (await import('./follower.ts')).followInFolder(job, join(live.current.dataRoot, 'follow', job.name), {
      ...shared,
      server,
      root: sandboxRoot(live.current),
      proxies: () => proxiesOf(live.current, process.env),
    })
  await runFollowJobs({ ...parts, follow }, signal)
}

/** Keeps a follower for each job of this host's manager, until the signal aborts. */
export async function runFollowJobs(parts: JobParts, signal: AbortSignal): Promise<void> {
  const { clock, logger } = parts
  for (; ; await clock.sleep(RECONNECT_MS, signal)) {
    const manager = parts.manager()
    if (manager === undefined) continue
    try {
      await serve(manager.stream(FOLLOWS_RPC.watch, streamOf({}), { signal }), manager, parts)
    } catch (err) {
      logger.debug('the watch of followed stacks ended', { err })
    }
  }
}

async function serve(all: AsyncIterable<FollowJobs>, manager: RpcClient, given: JobParts): Promise<void> {
  const parts = {
    ...given,
    manager,
    fetches: new Limiter(FETCHES_AT_ONCE),
    deployments: new Limiter(DEPLOYMENTS_AT_ONCE),
  }
  const followers = new Map<string, Follower>()
  const end = async (names: readonly string[]): Promise<void> => {
    const ending = names.flatMap(name => followers.get(name) ?? [])
    for (const name of names) followers.delete(name)
    await Promise.all(ending.map(async follower => follower[Symbol.asyncDispose]()))
  }
  try {
    for await (const { jobs } of all) {
      const generations = new Map(jobs.map(({ name, followed }) => [name, followed?.generation]))
      await end([...followers].flatMap(([name, { generation }]) => (generations.get(name) === generation ? [] : name)))
      for (const job of jobs) {
        if (followers.has(job.name)) followers.get(job.name)?.update(job)
        else followers.set(job.name, await given.follow(job, parts))
      }
    }
  } finally {
    await end([...followers.keys()])
  }
}
