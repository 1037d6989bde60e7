import { make } from '../../../api/codec/codec.ts'
import type {
  FollowedStack,
  FollowJob,
  ReportHeadRequest,
  ReportHeadResponse,
  SyncResult,
} from '../../../api/generated/follow.ts'
import { FOLLOWS_RPC } from '../../../api/generated/methods.ts'
import type { StackCommit } from '../../../api/generated/objects.ts'
import { sentence } from '../../../api/swarm/trouble/new-trouble.ts'
import { abortable } from '../../../base/async/abort.ts'
import { Alarm } from '../../../base/async/wakeup.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import type { Limiter } from '../../../base/async/limiter.ts'
import { poll } from '../../../base/async/poll.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import type { RpcClient } from '../../../base/rpc.ts'
import type { DeployRequest } from '../model/deploy-request.ts'
import { Checkout } from './checkout.ts'
import { deployCheckout, type DeployDeps } from './deploy-checkout.ts'
import type { GitDeps } from './git.ts'

/** Minimum time between two polls, however many webhooks arrive. */
const POLL_GAP_MIN_MS = 500
const RETRY_BASE_MS = 2_000
/** How often the branch is read during a deployment. */
const OVERTAKE_POLL_MS = 20_000

export interface StackFollowerDeps {
  readonly manager: RpcClient
  readonly clock: Clock
  readonly logger: Logger
  /** Concurrency limits, shared by all stacks. */
  readonly fetches: Limiter
  readonly deployments: Limiter
}

/** The programs that a StackFollower runs: git, and `shoal up` for a fetched commit. Simulations replace them. */
export interface SyncPrograms {
  readonly checkout: Pick<Checkout, 'fetched' | 'findHead' | 'fetch' | 'write'> & AsyncDisposable
  deploy(order: Omit<DeployRequest, 'tree'>, signal: AbortSignal): Promise<SyncResult>
}

/** Creates a StackFollower that keeps its clone in `folder`. */
export function createStackFollower(
  job: FollowJob,
  folder: string,
  deps: StackFollowerDeps & GitDeps & DeployDeps,
): StackFollower {
  const checkout = new Checkout(folder, job.followed ?? make('FollowedStack', {}), deps)
  const deploy: SyncPrograms['deploy'] = (order, signal) => deployCheckout(deps, checkout.tree, order, signal)
  return new StackFollower(job, { checkout, deploy }, deps)
}

/**
 * Keeps one stack in sync with its branch, until the stack's settings (their generation) change. Deploys one commit at
 * a time and queues none: the next poll takes the newest, which overtakes a rollout that is stuck.
 */
export class StackFollower implements AsyncDisposable {
  readonly generation: number
  readonly #deps: StackFollowerDeps
  readonly #name: string
  readonly #checkout: SyncPrograms['checkout']
  readonly #workspace: SyncPrograms
  readonly #group: TaskGroup
  readonly #alarm: Alarm
  #followed: FollowedStack
  #webhookCount: number
  /** The webhook count at the time of the last poll. */
  #seenWebhookCount: number

  constructor(
    { name, followed = make('FollowedStack', {}), nudges }: FollowJob,
    workspace: SyncPrograms,
    deps: StackFollowerDeps,
  ) {
    this.generation = followed.generation
    this.#deps = deps
    this.#name = name
    this.#followed = followed
    this.#webhookCount = this.#seenWebhookCount = nudges
    this.#workspace = workspace
    this.#checkout = workspace.checkout
    this.#alarm = new Alarm(deps.clock)
    this.#group = new TaskGroup(deps.logger)
    this.#group.run(`follow the repository of ${name}`, signal => this.#run(signal))
  }

  update({ followed = this.#followed, nudges }: FollowJob): void {
    const reasons = ({ order, intervalMs, run }: FollowedStack): string =>
      [order?.number, intervalMs, run?.retryAtMs ?? 0].join()
    if (nudges !== this.#webhookCount || reasons(followed) !== reasons(this.#followed)) this.#alarm.ring()
    this.#followed = followed
    this.#webhookCount = nudges
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    await this.#checkout[Symbol.asyncDispose]()
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps
    for (let failures = 0; ;) {
      const beganMs = clock.monotonicMs()
      const isRead = await this.#poll(signal).catch((err: unknown) => {
        signal.throwIfAborted()
        logger.warn('cannot follow a repository now, trying again', { stack: this.#name, err })
        return false
      })
      failures = isRead ? 0 : failures + 1
      await this.#alarm.wait(this.#waitMs(failures), signal)
      await clock.sleep(Math.max(0, beganMs + POLL_GAP_MIN_MS - clock.monotonicMs()), signal)
    }
  }

  #waitMs(failures: number): number {
    const { intervalMs, run } = this.#followed
    if (failures > 0) return delayAfter(failures, { baseMs: RETRY_BASE_MS, maxMs: intervalMs })
    const isRetried = run !== undefined && run.retryAtMs > 0 && run.heldBy === 0
    return isRetried ? Math.min(intervalMs, Math.max(0, run.retryAtMs - this.#deps.clock.nowMs())) : intervalMs
  }

  /** Polls the branch once, and deploys its head if needed. @returns false if the repository could not be read */
  async #poll(signal: AbortSignal): Promise<boolean> {
    const { manager, fetches, deployments, logger } = this.#deps
    const about = { name: this.#name, generation: this.generation }
    const order = this.#followed.order?.number ?? 0
    const report = async (fields: Partial<ReportHeadRequest>) =>
      manager.unary(FOLLOWS_RPC.reportHead, make('ReportHeadRequest', { ...about, order, ...fields }), { signal })
    const read = async <T>(work: () => Promise<T>): Promise<T | undefined> =>
      abortable(
        fetches.run(async () => (signal.aborted ? undefined : work())),
        signal,
      ).catch(async (error: unknown) => {
        signal.throwIfAborted()
        await report({ sourceError: messageOf(error), isRefError: hasCode(error, 'unresolved-ref') })
        return undefined
      })
    // After a webhook there is probably a new commit, so skip ls-remote and fetch directly, which saves a login.
    const known = this.#seenWebhookCount === this.#webhookCount ? undefined : this.#checkout.fetched
    this.#seenWebhookCount = this.#webhookCount
    const prefetched = known && (await read(() => this.#checkout.fetch(known, signal)))
    const head = known
      ? prefetched && { ...known, id: prefetched.id }
      : await read(() => this.#checkout.findHead(this.#followed, signal))
    if (head === undefined) return false
    if ((await report({ head: { id: head.id, subject: '' }, ref: head.ref })).run === undefined) return true
    const commit = prefetched ?? (await read(() => this.#checkout.fetch(head, signal)))
    if (commit === undefined) return false
    const due = await report({ head: commit, begins: true })
    if (due.run === undefined) return true
    const isOvertaken = async (until: AbortSignal): Promise<boolean> => {
      const { id } = await fetches.run(() => this.#checkout.findHead(this.#followed, until))
      return id !== commit.id && (await report({ head: { id, subject: '' }, order: 0 })).isStuck === true
    }
    const result = await this.#unless(isOvertaken, signal, until =>
      deployments.run(() => this.#deploy(commit, due, until)),
    )
    if (result === undefined) return this.#poll(signal)
    logger.info('a commit was handled', {
      stack: this.#name,
      commit: commit.id,
      outcome: result.isUnchanged ? 'unchanged' : result.outcome,
    })
    await manager.unary(FOLLOWS_RPC.reportSync, { ...about, result }, { signal })
    return true
  }

  /** Runs a deployment, and leaves its rollout to the leader once it is overtaken. @returns undefined in that case */
  async #unless(
    isOvertaken: (signal: AbortSignal) => Promise<boolean>,
    signal: AbortSignal,
    deploy: (signal: AbortSignal) => Promise<SyncResult>,
  ): Promise<SyncResult | undefined> {
    const { clock } = this.#deps
    const end = new AbortController()
    const until = AbortSignal.any([signal, end.signal])
    const watch = async (): Promise<void> => {
      await clock.sleep(OVERTAKE_POLL_MS, until)
      await poll(() => isOvertaken(until).catch(() => false), { clock, intervalMs: OVERTAKE_POLL_MS, signal: until })
      end.abort()
    }
    const watching = watch().catch(() => undefined)
    try {
      return await abortable(deploy(until), signal)
    } catch (error) {
      if (signal.aborted || !end.signal.aborted) throw error
      return undefined
    } finally {
      end.abort()
      await abortable(watching, signal)
    }
  }

  async #deploy(commit: StackCommit, { run, ...known }: ReportHeadResponse, signal: AbortSignal): Promise<SyncResult> {
    const { source: stored = make('FollowSource', {}), keys, registryAuth } = this.#followed
    const order = run?.order
    const source = {
      ...stored,
      prunes: stored.prunes || order?.prunes === true,
      isAgreed: stored.isAgreed || order?.isAgreed === true,
      skipsBackup: stored.skipsBackup || order?.skipsBackup === true,
      isPlanOnly: stored.isPlanOnly && order === undefined,
    }
    const given = {
      stack: this.#name,
      source,
      commit,
      ageIdentity: keys?.ageIdentity ?? '',
      registryAuth,
      ...known,
    }
    try {
      const unfetched = await this.#checkout.write(commit, signal)
      return await this.#workspace.deploy({ ...given, unfetched }, signal)
    } catch (error) {
      signal.throwIfAborted()
      const isFinal = hasCode(error, 'checkout-too-large')
      return make('SyncResult', { reason: sentence(messageOf(error)), retry: isFinal ? 'never' : 'always' })
    }
  }
}
