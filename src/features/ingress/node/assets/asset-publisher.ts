import type { Engine } from '../../../../../agent/engine/engine.ts'
import type { AssetReport, TaskAssets } from '../../../../../agent/exec/feature-hooks.ts'
import type { ContainerInspectResponse } from '../../../../api/engine/engine-json.ts'
import type { NetworkTable } from '../../../../api/generated/dispatcher.ts'
import type { Task } from '../../../../api/generated/objects.ts'
import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import { ASSETS_LABEL } from '../../../../api/swarm/http/own-assets.ts'
import { abortable } from '../../../../base/async/abort.ts'
import { delayAfter } from '../../../../base/async/backoff.ts'
import type { Clock } from '../../../../base/clock.ts'
import { withoutMask } from '../../../../base/ip-address.ts'
import type { Logger } from '../../../../base/logger.ts'
import { Deadline } from '../../../../daemon/task-access/deadline.ts'
import { sha256Hex } from '../../../../system/sha256.ts'
import { waitForConnect } from '../probe-socket.ts'
import { IngressCache } from '../proxy/ingress-state.ts'
import type { AssetKeeper, RoutedService } from './asset-keeper.ts'
import type { AssetStore } from './asset-store.ts'

/** How long a task that joins others waits for its files. It then serves, and the collection goes on. */
const START_WAIT_MS = 30_000
const COLLECT_TIMEOUT_MS = 600_000
/** A task may need some time until it listens. */
const QUIET_FAILURES = 7
const BACKOFF = { baseMs: 500, maxMs: 600_000 }
const NO_FILES = `the folders in its label ${ASSETS_LABEL} have no scripts, styles, fonts or images`
const NONE_SERVED = `it serves no file of the folders in its label ${ASSETS_LABEL}; add their URL: /app/files=/cdn`

interface AssetPublisherDeps {
  readonly keeper: AssetKeeper
  readonly store: AssetStore
  readonly containers: Pick<Engine['containers'], 'inspect'>
  readonly clock: Clock
  readonly logger: Logger
}

/** What to collect from a task. */
interface Job {
  /** Tasks with the same key have the same assets. */
  readonly key: string
  readonly routed: RoutedService
  readonly routes: readonly HttpRoute[]
  readonly address: string
}

/** Collects the assets of this node's tasks, once for each version of a service (D-967). */
export class AssetPublisher implements TaskAssets, Disposable {
  readonly #deps: AssetPublisherDeps
  readonly #cache = new IngressCache()
  readonly #stopped = new AbortController()
  /** The last collection of each service. */
  readonly #collections = new Map<string, { readonly key: string; readonly result: Promise<AssetReport> }>()

  constructor(deps: AssetPublisherDeps) {
    this.#deps = deps
  }

  follow(table: NetworkTable): Promise<void> {
    const { keeper } = this.#deps
    const followed = keeper.follow(table)
    for (const id of this.#collections.keys()) if (keeper.service(id) === undefined) this.#collections.delete(id)
    return followed
  }

  async beforeServing(task: Task, container: ContainerInspectResponse, signal: AbortSignal) {
    const job = this.#jobOf(task, container)
    // Alone, a task gets every request for its own files.
    if (job?.routed.endpoints.some(({ ready }) => ready) !== true) return undefined
    using deadline = new Deadline(this.#deps.clock, START_WAIT_MS, signal)
    try {
      return (await abortable(this.#collect(job, container), deadline.signal)).assets
    } catch (err) {
      signal.throwIfAborted()
      const { name: service } = job.routed.service
      if (deadline.hasExpired) this.#deps.logger.warn('a task serves before its assets are collected', { service, err })
      return undefined
    }
  }

  async whileRunning(
    task: Task,
    container: ContainerInspectResponse,
    report: (outcome: AssetReport) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { keeper, store, clock, logger } = this.#deps
    // A restarted daemon does not ask the task again.
    let isKnown = store.version(task.status?.assets ?? '') !== undefined
    let [reportedKey, failures]: [string | undefined, number] = [undefined, 0]
    for (;;) {
      const job = this.#jobOf(task, container)
      if (job !== undefined && isKnown) [reportedKey, isKnown] = [job.key, false]
      if (job?.key === reportedKey) {
        await keeper.tables.wait(signal)
        continue
      }
      try {
        await report(job === undefined ? {} : await abortable(this.#collect(job, container), signal))
        reportedKey = job?.key
        failures = 0
      } catch (err) {
        signal.throwIfAborted()
        const level = failures < QUIET_FAILURES ? 'debug' : 'warn'
        logger[level]("cannot collect a task's assets, will try again", { service: job?.routed.service.name, err })
        await clock.sleep(delayAfter(++failures, BACKOFF), signal)
      }
    }
  }

  [Symbol.dispose](): void {
    this.#stopped.abort()
  }

  #jobOf({ serviceId, spec, networks }: Task, { Image }: ContainerInspectResponse): Job | undefined {
    const { keeper } = this.#deps
    const routed = keeper.service(serviceId)
    // The task's own address, since it may start before the table that lists it has arrived.
    const attachment = networks.find(({ networkId }) => networkId === keeper.networkId)
    const read = routed && this.#cache.routesOf(routed.service)
    if (routed === undefined || attachment === undefined || typeof read !== 'object') return undefined
    const routes = routePerPort(read.routes)
    if (routes.length === 0) return undefined
    const asked = routes.map(({ host, path, port, protocol }) => [host, path, port, protocol])
    const key = sha256Hex(JSON.stringify([Image, spec, asked, routed.folders]))
    return { key, routed, routes, address: withoutMask(attachment.addresses[0] ?? attachment.address6 ?? '') }
  }

  async #collect(job: Job, container: ContainerInspectResponse): Promise<AssetReport> {
    const { serviceId } = job.routed.service
    const known = this.#collections.get(serviceId)
    if (known?.key === job.key) {
      const result = await known.result
      if (result.assets === undefined || this.#deps.store.version(result.assets) !== undefined) return result
    }
    const collection = { key: job.key, result: this.#collectAnew(job, container) }
    this.#collections.set(serviceId, collection)
    try {
      return await collection.result
    } catch (error) {
      if (this.#collections.get(serviceId) === collection) this.#collections.delete(serviceId)
      throw error
    }
  }

  async #collectAnew({ routed, routes, address }: Job, container: ContainerInspectResponse): Promise<AssetReport> {
    const { keeper, store, containers, clock, logger } = this.#deps
    const { name: service, serviceId } = routed.service
    using deadline = new Deadline(clock, COLLECT_TIMEOUT_MS, this.#stopped.signal)
    const { signal } = deadline
    // Some tasks build their files at their start, before they listen.
    const isOpen = await Promise.allSettled(
      routes.map(async ({ port }) => (await waitForConnect(keeper.connect(address, port), signal)).destroy()),
    )
    const open = routes.filter((_, at) => isOpen[at]?.status === 'fulfilled')
    if (open.length === 0) throw (isOpen[0] as PromiseRejectedResult).reason
    const { findAssets } = await import('./find-assets.ts')
    const found = await findAssets(await containers.inspect(container.Id ?? ''), routed.folders, signal)
    const isNamed = routed.folders.length > 0
    if (found.length === 0 && !isNamed) return {}
    const { collectAssets } = await import('./collect-assets.ts')
    const sources = open.map(route => ({ ...route, connect: () => keeper.connect(address, route.port) }))
    return await keeper.adding(async () => {
      const { version, isComplete } = await collectAssets(found, { sources, isNamed }, { store, clock }, signal)
      if (!isComplete) logger.warn('a service has more assets than the ingress keeps', { service })
      const assets = store.add(serviceId, version, clock.nowMs())
      if (!isNamed || version.files.length > 0) return { assets }
      return { assets, warning: found.length === 0 ? NO_FILES : NONE_SERVED }
    })
  }
}

/** One route for each port that speaks HTTP/1. It is one without middlewares if possible, since that is public. */
function routePerPort(routes: readonly HttpRoute[]): readonly HttpRoute[] {
  const stepsOf = (route: HttpRoute): number => route.middlewares.steps?.length ?? 0
  const sorted = routes.filter(({ protocol }) => protocol !== 'h2c').sort((a, b) => stepsOf(a) - stepsOf(b))
  return sorted.filter((route, at) => sorted.findIndex(({ port }) => port === route.port) === at)
}
