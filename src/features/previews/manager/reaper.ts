import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import { removeStack } from '../../../../manager/stack/remove-stack.ts'
import { followStore } from '../../../../manager/store/follow-store.ts'
import { imagesOf, removeImage } from '../../../../manager/store/image-catalog.ts'
import type { StoreChange, StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { stackObjects } from '../../../../manager/store/stack-objects.ts'
import { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { previewIdOf, previewMarkOf } from '../../../api/swarm/labels/preview.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { Wakeup } from '../../../base/async/wakeup.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { hostsOfPreview, livePreviews, PREVIEW_RECORD } from './records.ts'
import { expiryNowMs } from '../../../base/clock.ts'

/** Longest sleep between expiry checks, because timers ignore changes of the wall clock and host suspends. */
const POLL_INTERVAL_MS = 60_000
const RETRY_MS = 5_000
/** How long a removed preview's record is kept, so that certificates from pending ACME orders are deleted too. */
const ACME_ORDER_GRACE_MS = 30 * 60_000

type Deps = Pick<FeatureParts, 'store' | 'clock' | 'logger'>

/** Removes expired previews, and garbage-collects what removed previews leave in the store. */
export class PreviewReaper implements LeaderService {
  readonly #deps: Deps
  readonly #group: TaskGroup
  readonly #wakeup: Wakeup
  readonly #routes = new ServiceRoutes()
  /** Ids of expired previews that could not be removed. The reason is logged only once. */
  readonly #blocked = new Set<string>()
  #isDirty = false

  constructor(deps: Deps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
    this.#wakeup = new Wakeup(deps.clock)
  }

  start(): void {
    this.#group.run('remove previews', signal => this.#run(signal))
    this.#group.run('follow the previews', signal =>
      followStore(
        this.#deps,
        ({ changes }) => {
          if (changes !== 'all' && !changes.some(affectsPreviews)) return
          this.#isDirty = true
          this.#wakeup.wake()
        },
        signal,
      ),
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  async #run(signal: AbortSignal): Promise<void> {
    for (let waitMs: number | undefined; ;) {
      if (!this.#isDirty) await this.#wakeup.wait(signal, waitMs)
      this.#isDirty = false
      try {
        await this.#reap(signal)
        waitMs = this.#nextPollDelayMs()
      } catch (err) {
        signal.throwIfAborted()
        const isUnavailable = err instanceof ShoalError && err.kind === 'unavailable'
        if (!isUnavailable) this.#deps.logger.warn('cannot remove previews, trying again', { err })
        waitMs = RETRY_MS
      }
    }
  }

  /** Removes expired previews, each in its own transaction, which bounds the Raft entry's size after a long outage. */
  async #reap(signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#deps
    const nowMs = expiryNowMs(clock)
    for (const { name: id, value } of livePreviews(store.view())) {
      if (value.expiresAtMs > nowMs) continue
      const obstacle = await this.#expire(id, nowMs, signal)
      if (obstacle === undefined) logger.info('a preview has expired, and is removed', { stack: value.stack })
      else if (obstacle !== '' && !this.#blocked.has(id))
        logger.warn('a part of an expired preview stays while others use it', { stack: value.stack, obstacle })
      if (obstacle === undefined) this.#blocked.delete(id)
      else this.#blocked.add(id)
    }
    await store.update(tx => {
      removePreviewArtifacts(tx, this.#routes)
      recordHostsAndPrunePreviews(tx, this.#routes, nowMs)
    }, signal)
  }

  /**
   * Removes an expired preview's stack, or only its services if the rest cannot be removed.
   * @returns undefined on success, or the reason for the failure; empty if the preview was extended or removed
   * meanwhile
   */
  async #expire(id: string, nowMs: number, signal: AbortSignal): Promise<string | undefined> {
    const { store } = this.#deps
    const ifDue = (work: (tx: StoreTx, stack: string) => void): Promise<boolean> =>
      store.update(tx => {
        const preview = PREVIEW_RECORD.get(tx, id)?.value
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

  #nextPollDelayMs(): number | undefined {
    const { store, clock } = this.#deps
    if (PREVIEW_RECORD.list(store.view()).length === 0) return undefined
    const nowMs = expiryNowMs(clock)
    const waits = livePreviews(store.view()).map(({ name: id, value }) =>
      this.#blocked.has(id) ? Math.max(RETRY_MS, value.expiresAtMs - nowMs) : value.expiresAtMs - nowMs,
    )
    return Math.max(0, Math.min(POLL_INTERVAL_MS, ...waits))
  }
}

/** Records the new host names of live previews, and deletes the records of removed previews after the grace period. */
function recordHostsAndPrunePreviews(tx: StoreTx, routes: ServiceRoutes, nowMs: number): void {
  for (const record of PREVIEW_RECORD.list(tx)) {
    const { name: id, value } = record
    if (value.isRemoved) {
      if (value.expiresAtMs === 0 && value.hosts.length > 0)
        PREVIEW_RECORD.put(tx, id, { ...value, expiresAtMs: nowMs + ACME_ORDER_GRACE_MS })
      else if (nowMs >= value.expiresAtMs) PREVIEW_RECORD.remove(tx, id)
      continue
    }
    const hosts = hostsOfPreview(tx, record, routes)
    if (hosts.length > value.hosts.length) PREVIEW_RECORD.put(tx, id, { ...value, hosts })
  }
}

/**
 * Whether a store change should wake the reaper. Includes what can arrive after a preview's removal: a built image, a
 * certificate or a volume record.
 */
function affectsPreviews(change: StoreChange): boolean {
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
      return PREVIEW_RECORD.namesIn(change).length > 0
  }
}

/** Returns a predicate for volume and image names: true if their preview is gone and no service uses them. */
export function leftoverFilter(view: StoreView): (name: string) => boolean {
  const live = new Set(livePreviews(view).map(({ name }) => name))
  let used: readonly string[] | undefined
  return name => {
    const id = previewMarkOf(name)
    if (id === undefined || live.has(id)) return false
    used ??= previewArtifactsInUse(view)
    return !used.includes(imageBaseName(name))
  }
}

function previewArtifactsInUse(view: StoreView): readonly string[] {
  return view
    .list('service')
    .flatMap(({ spec }) => spec?.task?.container ?? [])
    .flatMap(({ image, mounts }) => [image, ...mounts.map(({ source }) => source)])
    .filter(name => previewMarkOf(name) !== undefined)
    .map(imageBaseName)
}

/** Strips the registry, tag and digest from an image name. */
function imageBaseName(name: string): string {
  return name.replace(/^.*\//, '').replace(/[:@].*/, '')
}

/** Removes the volume records, pushed images and certificates of previews that are gone. */
function removePreviewArtifacts(tx: StoreTx, routes: ServiceRoutes): void {
  const isLeftover = leftoverFilter(tx)
  for (const volume of tx.list('volume')) if (isLeftover(volumeName(volume))) tx.remove('volume', volume.id)
  const images = imagesOf(tx).filter(({ repository }) => isLeftover(repository))
  for (const reference of new Set(images.map(({ repository, tag }) => `${repository}:${tag}`)))
    removeImage(tx, reference, true)
  removeCertificates(tx, routes)
}

/**
 * Deletes the certificates of removed previews. A certificate that predates the preview, or whose host still has a
 * route, belongs to another stack and stays.
 */
function removeCertificates(tx: StoreTx, routes: ServiceRoutes): void {
  const removed = PREVIEW_RECORD.list(tx).filter(({ value }) => value.isRemoved)
  if (removed.length === 0) return
  const served = new Set(routes.allServed(tx.list('service'), tx.cluster()).map(({ host }) => host))
  for (const { id, meta, certificate } of tx.list('secret')) {
    if (certificate === undefined || served.has(certificate.host)) continue
    // An object has no creation time until it is committed.
    const createdAtMs = meta?.createdAtMs || Infinity
    const isOwn = removed.some(
      ({ value }) => value.hosts.includes(certificate.host) && createdAtMs >= value.createdAtMs,
    )
    if (isOwn) tx.remove('secret', id)
  }
}
