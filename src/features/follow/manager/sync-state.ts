import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import { followStore } from '../../../../manager/store/follow-store.ts'
import type { StoreCommit } from '../../../../manager/store/object-store.ts'
import { stackObjects } from '../../../../manager/store/stack-objects.ts'
import { make } from '../../../api/codec/codec.ts'
import type { FollowedStack, FollowJobs, FollowStatus } from '../../../api/generated/follow.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { Wakeup } from '../../../base/async/wakeup.ts'
import { FOLLOWED_STACK } from './records.ts'

/** How often a non-leader checks whether it has become the leader, while any stack is followed. */
const LEADERSHIP_POLL_MS = 500

type Deps = Pick<FeatureParts, 'store' | 'clock' | 'logger'>

/**
 * The leader's poll and webhook counters for each stack. Kept in memory, so that polls and webhooks cause no Raft
 * writes.
 */
export class LeaderSyncTracker implements LeaderService {
  readonly #deps: Deps
  readonly #counts = new Map<string, { nudges: number; checks: number; checkedAtMs: number }>()
  readonly #listeners = new Set<() => void>()
  #hasEnded = false

  constructor(deps: Deps) {
    this.#deps = deps
  }

  start(): void {
    // There is no background work to start.
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#hasEnded = true
    this.#notify()
  }

  recordWebhook(name: string): void {
    this.#countersOf(name).nudges++
    this.#notify()
  }

  recordPoll(name: string): void {
    this.#countersOf(name).checks++
    this.#countersOf(name).checkedAtMs = this.#deps.clock.nowMs()
  }

  forget(name: string): void {
    this.#counts.delete(name)
  }

  statusOf(name: string, followed: FollowedStack): FollowStatus {
    const view = this.#deps.store.view()
    const { lastDeployment: _, ...shown } = followed
    const { keys, login, run } = shown
    const revisions = view.get('stack', name)?.revisions ?? []
    const { services } = stackObjects(view, name)
    const deployed = run?.heldBy ? revisions.find(({ number }) => number === run.heldBy)?.commit : followed.synced
    return make('FollowStatus', {
      name,
      followed: {
        ...shown,
        keys: { publicKey: keys?.publicKey, ageRecipient: keys?.ageRecipient },
        login: { server: login?.server, knownHosts: login?.knownHosts },
        registryAuth: '',
        fingerprints: {},
      },
      deployed: services.length === 0 ? undefined : deployed,
      checks: this.#countersOf(name).checks,
      checkedAtMs: this.#countersOf(name).checkedAtMs,
      isPaused: services.some(({ updateStatus }) => updateStatus?.state.endsWith('paused')),
    })
  }

  /** The stacks for the local daemon to sync; empty once this manager has lost leadership. */
  jobs(): FollowJobs['jobs'] {
    return (this.#hasEnded ? [] : FOLLOWED_STACK.list(this.#deps.store.view())).map(({ name, value }) => {
      const { result: _, lastDeployment: __, ...needed } = value
      return { name, followed: { ...needed, fingerprints: {} }, nudges: this.#countersOf(name).nudges }
    })
  }

  /** Registers a listener that is called on each webhook, and when leadership is lost. */
  listen(listener: () => void): Disposable {
    this.#listeners.add(listener)
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) }
  }

  #notify(): void {
    for (const listener of this.#listeners) listener()
  }

  #countersOf(name: string) {
    const counts = this.#counts.get(name) ?? { nudges: 0, checks: 0, checkedAtMs: 0 }
    this.#counts.set(name, counts)
    return counts
  }
}

/**
 * Streams the stacks that the local daemon should sync, whenever they change. Idle while no stack is followed.
 * @param currentState returns undefined while this manager is not the leader
 */
export async function* watchJobs(
  deps: Deps,
  currentState: () => LeaderSyncTracker | undefined,
  signal: AbortSignal,
): AsyncIterable<FollowJobs> {
  await using following = new TaskGroup(deps.logger)
  const wakeup = new Wakeup(deps.clock)
  const wakeups = { count: 0 }
  const wake = (): void => {
    wakeups.count++
    wakeup.wake()
  }
  const onCommit = ({ changes }: StoreCommit): void => {
    if (changes === 'all' || changes.some(change => FOLLOWED_STACK.namesIn(change).length > 0)) wake()
  }
  following.run('watch the followed stacks', stop => followStore(deps, onCommit, stop))
  for (let hadJobs = false; ;) {
    const [state, seen] = [currentState(), wakeups.count]
    using _ = state?.listen(wake)
    const jobs = state?.jobs() ?? []
    if (hadJobs || jobs.length > 0) yield { jobs }
    hadJobs = jobs.length > 0
    const mayLead = !hadJobs && deps.store.view().resourcesOfType(FOLLOWED_STACK.type).length > 0
    if (wakeups.count === seen) await wakeup.wait(signal, mayLead ? LEADERSHIP_POLL_MS : undefined)
  }
}
