import type { ObserveAddressesRequest, ObserveAddressesResponse } from '../../src/api/generated/addresses.ts'
import type { AddressReport, ObservedAddress, StackRevision } from '../../src/api/generated/objects.ts'
import { ADDRESS_PATIENCE_MS, addressFault, isServerError, meansNotYet } from '../../src/api/swarm/address-report.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { abortable } from '../../src/base/async/abort.ts'
import { delayAfter } from '../../src/base/async/backoff.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { mayAwaitDependency } from '../start-order/starting-dependencies.ts'
import { followStore } from '../store/follow-store.ts'
import type { ObjectStore, StoreCommit, StoreView } from '../store/object-store.ts'
import { rolloutOf } from '../store/rollout.ts'
import { absentNodes } from './absent-nodes.ts'
import { listAddresses, outgoingAddresses, servicesNamed, type StackAddress } from './list-addresses.ts'
import { observeAddresses, type AskNode } from './observe-addresses.ts'
import { updateNewest } from './revisions.ts'

const RETRY_BACKOFF = { baseMs: 100, maxMs: 2_000 }
/** For a revision that has failed and stays in place. */
const RECOVERY_BACKOFF = { baseMs: 10_000, maxMs: 300_000 }
/** Later, the new version may answer already. */
const BASELINE_AGE_MAX_MS = 1_000

interface Deps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly askNode: AskNode
}

/**
 * Sends requests along the addresses of each stack's newest revision once they are due, and stores what was seen.
 * StackReconciler derives the outcome from that.
 */
export class AddressObserver implements AsyncDisposable {
  readonly #deps: Deps
  readonly #group: TaskGroup
  readonly #routes = new ServiceRoutes()
  /** The keys of the revisions that are being observed. */
  readonly #observed = new Set<string>()
  /** By stack: what its routes answered as its running revision began. A new leader does without. */
  readonly #baselines = new Map<string, { readonly number: number; addresses: readonly ObservedAddress[] }>()

  constructor(deps: Deps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
  }

  start(): void {
    this.#group.run('watch the stacks', signal => followStore(this.#deps, commit => this.#onCommit(commit), signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  /** For a client: what is stored for a revision, or else one new attempt. */
  async report({ name, revision, services: names }: ObserveAddressesRequest): Promise<ObserveAddressesResponse> {
    const view = this.#deps.store.view()
    const services = servicesNamed(view, name, names)
    const report =
      revision === 0
        ? await observeAddresses(listAddresses(view, services, this.#routes), 0, this.#deps)
        : view.get('stack', name)?.revisions.find(({ number }) => number === revision)?.addressCheck?.report
    return { report, absentNodes: absentNodes(view, services) }
  }

  #onCommit({ view, changes }: StoreCommit): void {
    const stacks =
      changes === 'all' ? view.list('stack') : changes.flatMap(each => (each.kind === 'stack' ? [each.object] : []))
    for (const { id: name } of stacks) {
      if (changes !== 'all') this.#takeBaseline(view, name)
      const key = dueRevision(view, name)?.key
      if (key === undefined || this.#observed.has(key)) continue
      this.#observed.add(key)
      this.#group.run('observe the addresses of a stack', signal => this.#observe(name, key, signal))
    }
  }

  /** Asks the old version once more, so that a new one is not blamed for errors that began since the last check. */
  #takeBaseline(view: StoreView, name: string): void {
    const revisions = view.get('stack', name)?.revisions ?? []
    const revision = revisions.at(-1)
    if (revision?.outcome?.state !== 'running' || revision.rollbackTo !== undefined)
      return void this.#baselines.delete(name)
    const { number, addressCheck, createdAtMs, awaited } = revision
    if (revisions.length === 1 || this.#baselines.get(name)?.number === number) return
    // A change by Docker's clients becomes a revision only after it has settled.
    const starts = servicesNamed(view, name, awaited).map(service => rolloutOf(service).startedAtMs)
    if (this.#deps.clock.nowMs() - Math.min(createdAtMs, Math.max(0, ...starts)) >= BASELINE_AGE_MAX_MS) return
    const services = servicesNamed(view, name, addressCheck?.services ?? [])
    const routes = listAddresses(view, services, this.#routes).filter(({ isRoute }) => isRoute)
    const baseline = { number, addresses: [] as readonly ObservedAddress[] }
    this.#baselines.set(name, baseline)
    if (routes.length > 0)
      this.#group.run('observe the routes before a deployment', async signal => {
        baseline.addresses = (await abortable(observeAddresses(routes, 0, this.#deps), signal)).addresses
      })
  }

  async #observe(name: string, key: string, signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#deps
    const beganMs = clock.monotonicMs()
    for (let turn = 0, recoveries = 0; ; turn++) {
      const view = store.view()
      const due = dueRevision(view, name)
      if (due?.key !== key) return void this.#observed.delete(key)
      const { services = [], report: stored } = due.revision.addressCheck ?? {}
      const baseline = this.#baselines.get(name)
      const compared = withHistory(
        view,
        name,
        due.revision,
        baseline?.number === due.revision.number ? baseline.addresses : [],
      )
      const checked = servicesNamed(view, name, services)
      const addresses = listAddresses(view, checked, this.#routes).map(compared)
      const seen = await abortable(
        observeAddresses(addresses, turn, this.#deps, outgoingAddresses(view, checked)),
        signal,
      )
      const hasFailed = stored?.isFinal === true
      const known = moreTelling(stored, seen)
      const isLate = clock.monotonicMs() - beganMs >= patienceMs(view, known, clock.nowMs())
      const report = { ...known, isFinal: known.isFinal || isLate }
      if (hasFailed ? hasRecovered(stored, seen) : !isSameData(report, stored))
        await this.#store(name, key, report, signal).catch((err: unknown) =>
          logger.debug('failed to store the observed addresses', { stack: name, err }),
        )
      const delayMs = hasFailed ? delayAfter(++recoveries, RECOVERY_BACKOFF) : delayAfter(turn + 1, RETRY_BACKOFF)
      await clock.sleep(delayMs, signal)
    }
  }

  async #store(name: string, key: string, report: AddressReport, signal: AbortSignal): Promise<void> {
    await this.#deps.store.update(tx => {
      if (dueRevision(tx, name)?.key !== key) return
      updateNewest(tx, name, ({ addressCheck, ...revision }) => ({
        ...revision,
        addressCheck: addressCheck && { ...addressCheck, report },
      }))
    }, signal)
  }
}

/** The newest revision, if it waits for an observation, or has failed by one and is not rolled back. */
function dueRevision(
  view: StoreView,
  name: string,
): { readonly revision: StackRevision; readonly key: string } | undefined {
  const revision = view.get('stack', name)?.revisions.at(-1)
  if (revision?.addressCheck?.isDue !== true) return undefined
  const { outcome, onFailure, addressCheck, number, createdAtMs } = revision
  const isDue =
    addressCheck.report?.isFinal === true
      ? outcome?.state === 'failed' && onFailure === undefined && addressFault(addressCheck.report) !== undefined
      : outcome?.state === 'running'
  return isDue ? { revision, key: `${name} ${number} ${createdAtMs} ${outcome?.state}` } : undefined
}

/**
 * Adds to an address how it answered before the revision. The last successful check counts for the services that the
 * revision has changed; the baseline is so recent that it counts for all.
 */
function withHistory(
  view: StoreView,
  name: string,
  { awaited, addressCheck }: StackRevision,
  baseline: readonly ObservedAddress[],
): (address: StackAddress) => StackAddress {
  const last = view
    .get('stack', name)
    ?.revisions.findLast(each => each.outcome?.state === 'succeeded' && each.addressCheck?.report)
  const keyOf = ({ service, key }: ObservedAddress): string => `${service} ${key}`
  const byKey = (all: readonly ObservedAddress[]) => new Map(all.map(each => [keyOf(each), each.seen]))
  const checked = byKey(
    (last?.addressCheck?.report?.addresses ?? []).filter(({ service }) => awaited.includes(service)),
  )
  const recent = byKey(baseline.filter(({ seen }) => seen?.status !== undefined))
  // The baseline ends with the revision, but one that has failed must go on comparing.
  const stored = new Map((addressCheck?.report?.addresses ?? []).map(each => [keyOf(each), each.earlierStatus]))
  return address => {
    const earlier = recent.get(keyOf(address)) ?? checked.get(keyOf(address))
    const earlierStatus = stored.get(keyOf(address)) ?? (isServerError(earlier) ? undefined : earlier?.status)
    const { checksResponses } = updateLabelsOf(view.findByName('service', address.service)?.spec?.annotations)
    return {
      ...address,
      ...(checked.get(keyOf(address))?.state === 'answered' && { hasAnswered: true }),
      ...(checksResponses && { earlierStatus }),
    }
  }
}

/** A proxy that is busy with a change cannot be asked. That must not clear a service that was seen to be at fault. */
export function moreTelling(stored: AddressReport | undefined, seen: AddressReport): AddressReport {
  const isProxyBusy = !seen.isFinal && addressFault(seen)?.service === ''
  return isProxyBusy && stored !== undefined && addressFault(stored)?.service ? stored : seen
}

/** How long a fault may last. Errors get the service's warm-up, and its listen timeout if it may still be starting. */
function patienceMs(view: StoreView, report: AddressReport, nowMs: number): number {
  const { service: name = '', status } = addressFault(report) ?? {}
  const service = status === undefined ? undefined : view.findByName('service', name)
  if (service === undefined) return ADDRESS_PATIENCE_MS
  const { warmUpMs, listenTimeoutMs } = updateLabelsOf(service.spec?.annotations)
  const mayBeStarting = meansNotYet(status) || mayAwaitDependency(view, service, nowMs)
  return Math.max(ADDRESS_PATIENCE_MS, warmUpMs, mayBeStarting ? listenTimeoutMs : 0)
}

/** An address that can no longer be checked has not recovered. */
function hasRecovered(failed: AddressReport, now: AddressReport): boolean {
  const checked = (report: AddressReport): number =>
    report.addresses.filter(({ seen }) => seen?.state !== 'unchecked').length
  return addressFault(now) === undefined && checked(now) >= checked(failed)
}
