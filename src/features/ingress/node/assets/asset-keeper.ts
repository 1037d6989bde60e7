import type { Server } from 'node:http'
import { Socket } from 'node:net'
import type { IngressProxy } from '../../../../../agent/exec/feature-hooks.ts'
import type { NetnsSockets } from '../../../../../agent/kernel/dns-sockets.ts'
import type { NetworkEndpoint, NetworkService, NetworkTable } from '../../../../api/generated/dispatcher.ts'
import { readAssetSettings, type AssetSettings } from '../../../../api/swarm/http/own-assets.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'
import { delayAfter } from '../../../../base/async/backoff.ts'
import { TaskGroup } from '../../../../base/async/task-group.ts'
import { Wakeup } from '../../../../base/async/wakeup.ts'
import type { Clock, Timer } from '../../../../base/clock.ts'
import { withoutMask } from '../../../../base/ip-address.ts'
import type { Logger } from '../../../../base/logger.ts'
import { isSameData } from '../../../../base/same-data.ts'
import { Deadline } from '../../../../daemon/task-access/deadline.ts'
import { assetMapLines, type KeptAssets } from '../proxy/asset-rules.ts'
import { expiryOf, filesToAnswer, presentVersions, retain, withinLimits, type AssetService } from './asset-retention.ts'
import type { AssetStore } from './asset-store.ts'

/** On the nodes' addresses in the ingress network, so no firewall of a host needs to know it. */
const ASSET_PORT = 7481
/** How long a node delays the confirmation of a table for the files of a starting task. */
const FETCH_WAIT_MS = 15_000
const REFRESH_DELAY_MS = 5_000
const FETCH_TIMEOUT_MS = 120_000
const FETCH_BACKOFF = { baseMs: 500, maxMs: 600_000 }
/** Timers stand still while a machine sleeps, and overflow after 24 days. */
const EXPIRY_CHECK_MAX_MS = 3_600_000

export interface AssetKeeperDeps {
  readonly store: AssetStore
  readonly sockets: Pick<NetnsSockets, 'bind' | 'connect'>
  readonly netnsOf: (networkId: string) => string
  /** Makes the proxy read `answers` again. */
  readonly refreshProxy: () => Promise<void>
  readonly clock: Clock
  readonly logger: Logger
}

/** A routed service in the newest table. */
export interface RoutedService extends AssetService, AssetSettings {
  readonly service: NetworkService
}

/**
 * Keeps this node's copies of assets in step with the ingress network's table (D-967): fetches the versions that tasks
 * announce, serves them to other nodes, and drops them when their time is over.
 */
export class AssetKeeper implements AsyncDisposable {
  /** Woken after each table. */
  readonly tables: Wakeup
  readonly #deps: AssetKeeperDeps
  readonly #group: TaskGroup
  /** Running fetches by service and version. Each resolves when the proxy has the files, or after FETCH_WAIT_MS. */
  readonly #fetches = new Map<string, Promise<void>>()
  /** Versions that did not fit into the node's limits, and are not fetched again. */
  readonly #dropped = new Set<string>()
  /** The services whose earlier versions another node has been asked for. */
  readonly #caughtUp = new Set<string>()
  #table: NetworkTable | undefined
  #services: ReadonlyMap<string, RoutedService> = new Map()
  #answers = new Map<string, { readonly key: string; readonly lines: string }>()
  #listener: { readonly place: string; readonly server: Server } | undefined
  #timer: Timer | undefined
  /** The store's list as it was when it last met the limits. */
  #checked: AssetStore['kept'] | undefined
  #additions = 0
  /** The store may have unused files, or the proxy an outdated map. */
  #needsRefresh = true

  constructor(deps: AssetKeeperDeps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
    this.tables = new Wakeup(deps.clock)
  }

  /** What the proxy answers itself; undefined while no service has assets. */
  get answers(): KeptAssets | undefined {
    if (this.#answers.size === 0) return undefined
    this.#deps.store.createFolder()
    return { folder: this.#deps.store.folder, services: this.#answers }
  }

  get networkId(): string | undefined {
    return this.#table?.networkId
  }

  /** Undefined for a service without routes, or whose label turns this off. */
  service(id: string): RoutedService | undefined {
    return this.#services.get(id)
  }

  /** Begins a connection in the ingress network. */
  connect(address: string, port: number): Socket {
    const { sockets, netnsOf } = this.#deps
    return new Socket({ fd: sockets.connect(netnsOf(this.#table?.networkId ?? ''), address, port) })
  }

  /** See TaskAssets.follow(). */
  async follow(table: NetworkTable): Promise<void> {
    this.#table = table
    this.#services = routedServices(table)
    this.#update()
    this.#schedule()
    this.tables.wake()
    const awaited = []
    for (const id of this.#caughtUp) if (!this.#services.has(id)) this.#caughtUp.delete(id)
    for (const [serviceId, { endpoints }] of table.httpIngress === undefined ? [] : this.#services)
      for (const assets of new Set(endpoints.flatMap(each => each.assets ?? []))) {
        const isStarting = endpoints.some(each => each.assets === assets && !each.ready)
        const lacks = this.#lacks(serviceId, assets)
        const fetched = lacks || !this.#caughtUp.has(serviceId) ? this.#fetch(serviceId, assets) : undefined
        if (lacks && isStarting) awaited.push(fetched)
      }
    await Promise.all([this.#listen(), ...awaited])
  }

  /** Wraps the proxy, to delete all copies when the node leaves the ingress network. */
  observe(proxy: IngressProxy): IngressProxy {
    return {
      apply: (table, secrets) => proxy.apply(table, secrets),
      stop: async networkId => {
        await proxy.stop(networkId)
        if (this.#table === undefined || networkId !== this.#table.networkId) return
        await this.follow({ ...this.#table, services: [], endpoints: [] })
        await this.#refresh()
      },
    }
  }

  /** Runs work that adds versions to the store, and then lets the proxy and other nodes have them. */
  async adding<T>(work: () => Promise<T>): Promise<T> {
    this.#additions += 1
    try {
      return await work()
    } finally {
      this.#additions -= 1
      this.#needsRefresh = true
      await this.#listen()
      await this.#refresh()
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    this.#timer?.cancel()
    this.#closeListener()
  }

  #lacks(serviceId: string, id: string): boolean {
    const isKept = this.#deps.store.kept.some(kept => kept.serviceId === serviceId && kept.id === id)
    return !isKept && !this.#dropped.has(id)
  }

  /** Applies the table, the time and the limits to the store, and computes the proxy's answers. */
  #update(): void {
    const { store, clock, logger } = this.#deps
    const retained = retain(store.kept, this.#services, clock.nowMs())
    if (store.kept !== this.#checked || !isSameData(retained, store.kept)) {
      const fitting = withinLimits(retained, id => store.version(id))
      for (const { id, serviceId, retiredAtMs } of retained.filter(each => !fitting.includes(each))) {
        if (retiredAtMs !== undefined) continue
        this.#dropped.add(id)
        logger.warn("the node has no room for a service's assets", { service: this.service(serviceId)?.service.name })
      }
      this.#needsRefresh ||= fitting.length < store.kept.length
      try {
        if (!isSameData(fitting, store.kept)) store.replace(fitting)
      } catch (err) {
        logger.warn('cannot save the list of kept assets', { err })
      }
      this.#checked = store.kept
    }
    this.#answers = this.#computeAnswers()
  }

  /** Sets the timer for the next expiry, or for a clean-up that is due. */
  #schedule(): void {
    const { store, clock } = this.#deps
    this.#timer?.cancel()
    const nextMs = Math.min(...store.kept.map(each => expiryOf(each, this.service(each.serviceId) ?? { keepMs: 0 })))
    const delayMs = this.#needsRefresh ? REFRESH_DELAY_MS : nextMs - clock.nowMs()
    if (delayMs === Infinity || this.#group.signal.aborted) return
    this.#timer = clock.after(Math.min(delayMs, EXPIRY_CHECK_MAX_MS), () =>
      this.#group.run('expire assets', () => this.#refresh()),
    )
  }

  #computeAnswers(): Map<string, { readonly key: string; readonly lines: string }> {
    const { store } = this.#deps
    const idsByService = new Map<string, string[]>()
    for (const { serviceId, id } of store.kept)
      if (store.version(id)?.files.length) idsByService.set(serviceId, [...(idsByService.get(serviceId) ?? []), id])
    return new Map(
      [...idsByService].map(([serviceId, ids]) => {
        const present = presentVersions(this.#services.get(serviceId) as RoutedService)
        const key = JSON.stringify([ids, present.map(id => store.version(id) && id)])
        const known = this.#answers.get(serviceId)
        if (known?.key === key) return [serviceId, known]
        const files = filesToAnswer(
          ids.flatMap(id => store.version(id) ?? []),
          present.map(id => store.version(id)),
        )
        return [serviceId, { key, lines: assetMapLines(serviceId, files) }]
      }),
    )
  }

  /** Updates the proxy, and only then removes the files that it no longer names. */
  async #refresh(): Promise<void> {
    const { store, refreshProxy, logger } = this.#deps
    if (this.#table === undefined || this.#group.signal.aborted) return
    try {
      this.#update()
      const { kept } = store
      await refreshProxy()
      if (this.#additions > 0 || store.kept !== kept) return
      store.removeUnused()
      this.#needsRefresh = false
    } catch (err) {
      logger.warn('the HTTP ingress does not serve the kept assets, will try again', { err })
      this.#needsRefresh = true
    } finally {
      this.#schedule()
    }
  }

  #fetch(serviceId: string, id: string): Promise<void> {
    const { clock, logger } = this.#deps
    const key = `${serviceId} ${id}`
    const running = this.#fetches.get(key)
    if (running !== undefined) return running
    if (this.#sourcesOf(serviceId, id).length === 0) return Promise.resolve()
    let settle = (): void => {}
    const settled = new Promise<void>(resolve => (settle = resolve))
    const patience = clock.after(FETCH_WAIT_MS, settle)
    this.#fetches.set(key, settled)
    this.#group.run('fetch assets', async signal => {
      try {
        for (let failures = 0; this.#lacks(serviceId, id) || !this.#caughtUp.has(serviceId); failures++) {
          if (failures > 0) await clock.sleep(delayAfter(failures, FETCH_BACKOFF), signal)
          const sources = this.#sourcesOf(serviceId, id)
          const source = sources[failures % sources.length]
          if (source === undefined) return
          await this.#fetchFrom(source, serviceId, id, settle, signal).catch((err: unknown) => {
            signal.throwIfAborted()
            logger.warn("cannot fetch a service's assets from another node, will try again", { source, err })
          })
        }
      } finally {
        patience.cancel()
        settle()
        this.#fetches.delete(key)
      }
    })
    return settled
  }

  async #fetchFrom(source: string, serviceId: string, id: string, onServed: () => void, outer: AbortSignal) {
    const { store, clock } = this.#deps
    const { AssetPeer } = await import('./asset-exchange.ts')
    using deadline = new Deadline(clock, FETCH_TIMEOUT_MS, outer)
    using peer = new AssetPeer(() => this.connect(source, ASSET_PORT), store, deadline.signal)
    // The node may have missed versions while it was cut off.
    this.#caughtUp.delete(serviceId)
    if (this.#lacks(serviceId, id)) await this.adding(() => peer.fetchVersion(serviceId, id, clock.nowMs()))
    onServed()
    await this.adding(() => peer.fetchEarlier(serviceId, clock.nowMs()))
    this.#caughtUp.add(serviceId)
  }

  /** The addresses of the other nodes that run a task of the version. */
  #sourcesOf(serviceId: string, id: string): readonly string[] {
    const endpoints = this.service(serviceId)?.endpoints ?? []
    const nodeIds = new Set(endpoints.flatMap(({ assets, lost, nodeId }) => (assets === id && !lost ? nodeId : [])))
    return (this.#table?.nodes ?? []).flatMap(({ nodeId, address, address6 = '' }) =>
      nodeIds.has(nodeId) ? withoutMask(address || address6) : [],
    )
  }

  /** Serves other nodes while the store has anything. */
  async #listen(): Promise<void> {
    const { store, sockets, netnsOf, clock, logger } = this.#deps
    const exchange = store.kept.length === 0 ? undefined : await import('./asset-exchange.ts')
    const { networkId = '', nodeAddress = '', nodeAddress6 = '' } = this.#table ?? {}
    const address = withoutMask(nodeAddress || nodeAddress6)
    const place = `${networkId} ${address}`
    if (exchange !== undefined && this.#listener?.place === place) return
    this.#closeListener()
    if (exchange === undefined || address === '' || this.#group.signal.aborted) return
    const onError = (err: unknown): void => logger.warn('cannot serve assets to other nodes', { err })
    try {
      const { fd } = sockets.bind(netnsOf(networkId), 'tcp', address, ASSET_PORT)
      this.#listener = { place, server: exchange.serveAssets(store, clock).on('error', onError).listen({ fd }) }
    } catch (error) {
      onError(error)
    }
  }

  #closeListener(): void {
    this.#listener?.server.close().closeAllConnections()
    this.#listener = undefined
  }
}

function routedServices({ services, endpoints }: NetworkTable): ReadonlyMap<string, RoutedService> {
  const routed = new Map<string, RoutedService & { readonly endpoints: NetworkEndpoint[] }>()
  for (const service of services) {
    if (Object.keys(service.httpLabels).length === 0) continue
    const settings = orReason(() => readAssetSettings(service.httpLabels))
    if (typeof settings !== 'string' && settings.isOn)
      routed.set(service.serviceId, { ...settings, service, endpoints: [], isHeld: service.holdUntilMs !== undefined })
  }
  for (const endpoint of endpoints) routed.get(endpoint.serviceId)?.endpoints.push(endpoint)
  return routed
}
