import { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { previewIdOf, previewMarkOf } from '../../../api/swarm/labels/preview.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { Wakeup } from '../../../base/async/wakeup.ts'
import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import { removeStack } from '../../../../manager/stack/remove-stack.ts'
import { stackObjects } from '../../../../manager/store/stack-objects.ts'
import { followStore } from '../../../../manager/store/follow-store.ts'
import type { StoreChange, StoreTx } from '../../../../manager/store/object-store.ts'
import { hostsOfPreview, livePreviews, PREVIEW } from './records.ts'
import { removeLeftovers } from './leftovers.ts'

/** Timers do not follow the wall clock when it is set, or when the host sleeps. */
const LOOK_MS = 60_000
const RETRY_MS = 5_000
/** The record of a removed preview outlasts the orders of its certificates. */
const ORDERS_END_MS = 30 * 60_000

type Parts = Pick<FeatureParts, 'store' | 'clock' | 'logger'>

/** Removes previews when they expire, and what removed ones leave in the store. */
export class PreviewReaper implements LeaderService {
  readonly #parts: Parts
  readonly #group: TaskGroup
  readonly #wakeup: Wakeup
  readonly #routes = new ServiceRoutes()
  /** Ids of expired previews of which the log has said why they stay. */
  readonly #told = new Set<string>()
  #hasNews = false

  constructor(parts: Parts) {
    this.#parts = parts
    this.#group = new TaskGroup(parts.logger)
    this.#wakeup = new Wakeup(parts.clock)
  }

  start(): void {
    this.#group.run('remove previews', signal => this.#work(signal))
    this.#group.run('follow the previews', signal =>
      followStore(
        this.#parts,
        ({ changes }) => {
          if (changes !== 'all' && !changes.some(isNews)) return
          this.#hasNews = true
          this.#wakeup.wake()
        },
        signal,
      ),
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  async #work(signal: AbortSignal): Promise<void> {
    for (let waitMs: number | undefined; ;) {
      if (!this.#hasNews) await this.#wakeup.wait(signal, waitMs)
      this.#hasNews = false
      try {
        await this.#reap(signal)
        waitMs = this.#untilNextLook()
      } catch (err) {
        signal.throwIfAborted()
        const isUnavailable = err instanceof ShoalError && err.kind === 'unavailable'
        if (!isUnavailable) this.#parts.logger.warn('cannot remove previews, trying again', { err })
        waitMs = RETRY_MS
      }
    }
  }

  /** One update for each preview, which bounds the entry of the log after a long outage. */
  async #reap(signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#parts
    const nowMs = clock.nowMs()
    for (const { name: id, value } of livePreviews(store.view())) {
      if (value.expiresAtMs > nowMs) continue
      const obstacle = await this.#expire(id, nowMs, signal)
      if (obstacle === undefined) logger.info('a preview has expired, and is removed', { stack: value.stack })
      else if (obstacle !== '' && !this.#told.has(id))
        logger.warn('a part of an expired preview stays while others use it', { stack: value.stack, obstacle })
      if (obstacle === undefined) this.#told.delete(id)
      else this.#told.add(id)
    }
    await store.update(tx => {
      removeLeftovers(tx, this.#routes)
      tendRecords(tx, this.#routes, nowMs)
    }, signal)
  }

  /** @returns why a part of it stays; empty if it was extended or removed meanwhile */
  async #expire(id: string, nowMs: number, signal: AbortSignal): Promise<string | undefined> {
    const { store } = this.#parts
    const ifDue = (work: (tx: StoreTx, stack: string) => void): Promise<boolean> =>
      store.update(tx => {
        const preview = PREVIEW.get(tx, id)?.value
        const isDue = preview !== undefined && !preview.isRemoved && preview.expiresAtMs <= nowMs
        if (isDue) work(tx, preview.stack)
        return isDue
      }, signal)
    try {
      return (await ifDue(removeStack)) ? undefined : ''
    } catch (error) {
      if (!(error instanceof ShoalError) || error.kind === 'unavailable') throw error
      await ifDue((tx, stack) => stackObjects(tx, stack).services.forEach(service => tx.remove('service', service.id)))
      return messageOf(error)
    }
  }

  #untilNextLook(): number | undefined {
    const { store, clock } = this.#parts
    if (PREVIEW.list(store.view()).length === 0) return undefined
    const waits = livePreviews(store.view()).map(({ name: id, value }) =>
      this.#told.has(id) ? Math.max(RETRY_MS, value.expiresAtMs - clock.nowMs()) : value.expiresAtMs - clock.nowMs(),
    )
    return Math.max(0, Math.min(LOOK_MS, ...waits))
  }
}

/** Notes new host names of previews, and drops the records of removed ones. */
function tendRecords(tx: StoreTx, routes: ServiceRoutes, nowMs: number): void {
  for (const record of PREVIEW.list(tx)) {
    const { name: id, value } = record
    if (value.isRemoved) {
      if (value.expiresAtMs === 0 && value.hosts.length > 0)
        PREVIEW.put(tx, id, { ...value, expiresAtMs: nowMs + ORDERS_END_MS })
      else if (nowMs >= value.expiresAtMs) PREVIEW.remove(tx, id)
      continue
    }
    const hosts = hostsOfPreview(tx, record, routes)
    if (hosts.length > value.hosts.length) PREVIEW.put(tx, id, { ...value, hosts })
  }
}

/** Also what can arrive after a removal: the image of a build, a certificate, the record of a volume. */
function isNews(change: StoreChange): boolean {
  switch (change.kind) {
    case 'service':
      return previewIdOf(change.object.spec?.annotations?.labels) !== undefined
        ? change.object.specVersion !== change.old?.specVersion
        : change.action === 'remove'
    case 'secret':
      return change.object.certificate !== undefined
    case 'volume':
      return change.action === 'create' && previewMarkOf(volumeName(change.object)) !== undefined
    case 'cluster':
      return true
    default:
      return PREVIEW.namesIn(change).length > 0
  }
}
