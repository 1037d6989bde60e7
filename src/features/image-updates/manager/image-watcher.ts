import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import { followStore } from '../../../../manager/store/follow-store.ts'
import type { StoreCommit, StoreView } from '../../../../manager/store/object-store.ts'
import type { Service } from '../../../api/generated/objects.ts'
import { imageOf, imagePolicyOf } from '../../../api/swarm/labels/image-policy.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { Wakeup } from '../../../base/async/wakeup.ts'
import { ShoalError } from '../../../base/errors.ts'
import { checkAndUpdateService, type CheckDeps } from './check-service.ts'
import { IMAGE_WATCH } from './records.ts'
import { RegistryCache, type QueryRegistry } from './registry-lookups.ts'

const RETRY_MS = 5_000
/**
 * Longest sleep of a service's loop, because timers ignore changes of the wall clock and cannot wait for a month. An
 * early wake-up is served from the cache and queries no registry.
 */
const WATCH_SLEEP_MAX_MS = 10 * 60_000

/** Loop state of a service that has the label `shoal.update`, or whose record is yet to be removed. */
interface WatchLoopState {
  readonly wakeup: Wakeup
  image: string
  imageSinceMs: number
  /** Counts changes to the service and its stack, to detect a change during a check. */
  changes: number
  checkedAtMs: number
}

/** Runs a loop for each service with the label `shoal.update`, so that a slow registry holds up no other. */
export class ImageWatcher implements LeaderService {
  readonly #watched = new Map<string, WatchLoopState>()
  readonly #deps: CheckDeps
  readonly #group: TaskGroup
  #evictedAtMs = 0

  constructor({ store, clock, logger }: Pick<FeatureParts, 'store' | 'clock' | 'logger'>, query: QueryRegistry) {
    this.#deps = { store, clock, logger, cache: new RegistryCache(query, clock) }
    this.#group = new TaskGroup(logger)
  }

  /** Aborted when this manager stops being the leader. */
  get signal(): AbortSignal {
    return this.#group.signal
  }

  start(): void {
    this.#group.run('follow the labels for image updates', signal =>
      followStore(this.#deps, commit => this.#onCommit(commit), signal),
    )
  }

  /** When the service's registry was last queried; 0 if this leader has not checked the service yet. */
  checkedAtMs(serviceId: string): number {
    return this.#watched.get(serviceId)?.checkedAtMs ?? 0
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  #onCommit({ view, changes }: StoreCommit): void {
    if (changes === 'all') {
      for (const { id } of view.list('service')) this.#wake(view, id)
      for (const { name } of IMAGE_WATCH.list(view)) this.#wake(view, name)
      return
    }
    for (const change of changes) {
      if (change.kind === 'service' && (change.action === 'remove' || needsCheck(change.object, change.old)))
        this.#wake(view, change.object.id)
      if (change.kind !== 'stack') continue
      for (const id of this.#watched.keys())
        if (stackOf(view.get('service', id)?.spec?.annotations) === change.object.id) this.#wake(view, id)
    }
  }

  #wake(view: StoreView, id: string): void {
    const { clock } = this.#deps
    const spec = view.get('service', id)?.spec
    const known = this.#watched.get(id)
    if (known === undefined && imagePolicyOf(spec) === undefined && IMAGE_WATCH.get(view, id) === undefined) return
    const watched = known ?? { wakeup: new Wakeup(clock), image: '', imageSinceMs: 0, changes: 0, checkedAtMs: 0 }
    if (watched.image !== imageOf(spec)) [watched.image, watched.imageSinceMs] = [imageOf(spec), clock.monotonicMs()]
    watched.changes++
    watched.wakeup.wake()
    this.#watched.set(id, watched)
    if (known === undefined) this.#group.run('check for image updates', signal => this.#watch(id, watched, signal))
  }

  async #watch(id: string, watched: WatchLoopState, signal: AbortSignal): Promise<void> {
    // Yield, so that all services of one commit are registered before the first lookup and can share its result.
    await Promise.resolve()
    for (;;) {
      const { changes } = watched
      const waitMs = await this.#check(id, watched, signal).catch((err: unknown) => {
        signal.throwIfAborted()
        if (err instanceof ShoalError && err.kind === 'unavailable') return RETRY_MS
        this.#deps.logger.warn('cannot check for image updates', { serviceId: id, err })
        return WATCH_SLEEP_MAX_MS
      })
      if (watched.changes !== changes) continue
      if (waitMs === undefined) return void this.#watched.delete(id)
      await watched.wakeup.wait(signal, Math.max(1, Math.min(waitMs, WATCH_SLEEP_MAX_MS)))
    }
  }

  /** Checks one service. @returns the delay until the next check; undefined if the service is no longer watched */
  async #check(id: string, watched: WatchLoopState, signal: AbortSignal): Promise<number | undefined> {
    const { store, clock, cache } = this.#deps
    if (clock.monotonicMs() > this.#evictedAtMs + WATCH_SLEEP_MAX_MS) {
      this.#evictedAtMs = clock.monotonicMs()
      cache.evictExpired()
    }
    const service = store.view().get('service', id)
    const policy = imagePolicyOf(service?.spec)
    if (service === undefined || policy === undefined) {
      await store.update(tx => IMAGE_WATCH.get(tx, id) && IMAGE_WATCH.remove(tx, id), signal)
      return undefined
    }
    const { queriedAtMs, waitMs } = await checkAndUpdateService(this.#deps, { ...watched, service, policy }, signal)
    watched.checkedAtMs = queriedAtMs
    return waitMs
  }
}

function needsCheck(service: Service, old: Service | undefined): boolean {
  return service.specVersion !== old?.specVersion || service.updateStatus?.state !== old.updateStatus?.state
}
