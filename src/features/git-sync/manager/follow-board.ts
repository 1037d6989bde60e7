import { make } from '../../../api/codec/codec.ts'
import type { FollowedStack, FollowJobs, FollowStatus } from '../../../api/generated/follow.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { Wakeup } from '../../../base/async/wakeup.ts'
import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import { stackObjects } from '../../../../manager/store/stack-objects.ts'
import { FOLLOWED } from './records.ts'
import { followStore } from '../../../../manager/store/follow-store.ts'
import type { StoreCommit } from '../../../../manager/store/object-store.ts'

/** While stacks are followed, a manager that does not lead looks this often whether it does now. */
const LEADER_LOOK_MS = 500

type Parts = Pick<FeatureParts, 'store' | 'clock' | 'logger'>

/** What the leader keeps of followed stacks in memory alone, so that polls and webhooks write nothing. */
export class FollowBoard implements LeaderService {
  readonly #parts: Parts
  readonly #counts = new Map<string, { nudges: number; checks: number; checkedAtMs: number }>()
  readonly #listeners = new Set<() => void>()
  #hasEnded = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  start(): void {
    // It only answers.
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#hasEnded = true
    this.#tell()
  }

  nudge(name: string): void {
    this.#of(name).nudges++
    this.#tell()
  }

  noteCheck(name: string): void {
    this.#of(name).checks++
    this.#of(name).checkedAtMs = this.#parts.clock.nowMs()
  }

  forget(name: string): void {
    this.#counts.delete(name)
  }

  statusOf(name: string, followed: FollowedStack): FollowStatus {
    const view = this.#parts.store.view()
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
      checks: this.#of(name).checks,
      checkedAtMs: this.#of(name).checkedAtMs,
      isPaused: services.some(({ updateStatus }) => updateStatus?.state.endsWith('paused')),
    })
  }

  /** None once this leadership has ended. */
  jobs(): FollowJobs['jobs'] {
    return (this.#hasEnded ? [] : FOLLOWED.list(this.#parts.store.view())).map(({ name, value }) => {
      const { result: _, lastDeployment: __, ...needed } = value
      return { name, followed: { ...needed, fingerprints: {} }, nudges: this.#of(name).nudges }
    })
  }

  /** Told of webhooks, and of the end of this leadership. */
  listen(listener: () => void): Disposable {
    this.#listeners.add(listener)
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) }
  }

  #tell(): void {
    for (const listener of this.#listeners) listener()
  }

  #of(name: string) {
    const counts = this.#counts.get(name) ?? { nudges: 0, checks: 0, checkedAtMs: 0 }
    this.#counts.set(name, counts)
    return counts
  }
}

/**
 * Yields the jobs of this manager's daemon whenever they change. Without followed stacks it only waits.
 * @param boardNow undefined while this manager does not lead
 */
export async function* watchJobs(
  parts: Parts,
  boardNow: () => FollowBoard | undefined,
  signal: AbortSignal,
): AsyncIterable<FollowJobs> {
  await using following = new TaskGroup(parts.logger)
  const wakeup = new Wakeup(parts.clock)
  const news = { count: 0 }
  const wake = (): void => {
    news.count++
    wakeup.wake()
  }
  const onCommit = ({ changes }: StoreCommit): void => {
    if (changes === 'all' || changes.some(change => FOLLOWED.namesIn(change).length > 0)) wake()
  }
  following.run('watch the followed stacks', stop => followStore(parts, onCommit, stop))
  for (let hadJobs = false; ;) {
    const [board, seen] = [boardNow(), news.count]
    using _ = board?.listen(wake)
    const jobs = board?.jobs() ?? []
    if (hadJobs || jobs.length > 0) yield { jobs }
    hadJobs = jobs.length > 0
    const mayLead = !hadJobs && parts.store.view().resourcesOfType(FOLLOWED.type).length > 0
    if (news.count === seen) await wakeup.wait(signal, mayLead ? LEADER_LOOK_MS : undefined)
  }
}
