import type { ObserveAddressesRequest, ObserveAddressesResponse } from '../../src/api/generated/addresses.ts'
import type { AddressReport, StackRevision } from '../../src/api/generated/objects.ts'
import { ADDRESS_PATIENCE_MS, addressFault } from '../../src/api/swarm/address-report.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { abortable } from '../../src/base/async/abort.ts'
import { delayAfter } from '../../src/base/async/backoff.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { followStore } from '../store/follow-store.ts'
import type { ObjectStore, StoreCommit, StoreView } from '../store/object-store.ts'
import { absentNodes } from './absent-nodes.ts'
import { listAddresses, servicesNamed } from './list-addresses.ts'
import { observeAddresses, type AskNode } from './observe-addresses.ts'
import { updateNewest } from './revisions.ts'

const RETRY_BACKOFF = { baseMs: 100, maxMs: 2_000 }
/** For a revision that has failed and stays in place. */
const RECOVERY_BACKOFF = { baseMs: 10_000, maxMs: 300_000 }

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
      const key = dueRevision(view, name)?.key
      if (key === undefined || this.#observed.has(key)) continue
      this.#observed.add(key)
      this.#group.run('observe the addresses of a stack', signal => this.#observe(name, key, signal))
    }
  }

  async #observe(name: string, key: string, signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#deps
    const endMs = clock.monotonicMs() + ADDRESS_PATIENCE_MS
    for (let turn = 0, recoveries = 0; ; turn++) {
      const view = store.view()
      const due = dueRevision(view, name)
      if (due?.key !== key) return void this.#observed.delete(key)
      const { services = [], report: stored } = due.revision.addressCheck ?? {}
      const answered = answeredBefore(view, name, due.revision)
      const addresses = listAddresses(view, servicesNamed(view, name, services), this.#routes).map(address =>
        answered.has(`${address.service} ${address.key}`) ? { ...address, hasAnswered: true } : address,
      )
      const seen = await abortable(observeAddresses(addresses, turn, this.#deps), signal)
      const hasFailed = stored?.isFinal === true
      const report = { ...seen, isFinal: seen.isFinal || clock.monotonicMs() >= endMs }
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

/** As "SERVICE KEY": the addresses that answered at the last success, of the services that `revision` has changed. */
function answeredBefore(view: StoreView, name: string, { awaited }: StackRevision): ReadonlySet<string> {
  const last = view
    .get('stack', name)
    ?.revisions.findLast(({ outcome, addressCheck }) => outcome?.state === 'succeeded' && addressCheck?.report)
  const answered = (last?.addressCheck?.report?.addresses ?? []).filter(({ seen }) => seen?.state === 'answered')
  return new Set(answered.flatMap(({ service, key }) => (awaited.includes(service) ? `${service} ${key}` : [])))
}

/** An address that can no longer be checked has not recovered. */
function hasRecovered(failed: AddressReport, now: AddressReport): boolean {
  const checked = (report: AddressReport): number =>
    report.addresses.filter(({ seen }) => seen?.state !== 'unchecked').length
  return addressFault(now) === undefined && checked(now) >= checked(failed)
}
