import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import { delayAfter } from '../../src/base/async/backoff.ts'
import type { Clock, Timer } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { WorkQueue } from '../../src/base/async/work-queue.ts'
import type { Secret } from '../../src/api/generated/objects.ts'
import type { Networks } from '../network/networks.ts'
import { wholeTable } from './executor.ts'
import type { IngressProxy, TaskAssets } from './feature-hooks.ts'
import { withStandIns } from './stand-ins.ts'

/** The part of the engine that programs overlay networks. */
export type OverlayNetworks = Pick<Networks, 'applyOverlay' | 'removeOverlay' | 'overlayRevisions'>

/** Retry interval for the removal of a network that containers still use. */
const IN_USE_MS = 1_000
/** For a table that failed. A newer one is tried at once. */
const BACKOFF = { baseMs: 1_000, maxMs: 15_000 }

/** Programs the managers' network tables into the kernel: one network at a time, always its newest table. */
export class NetworkProgrammer implements AsyncDisposable {
  readonly #engine: OverlayNetworks
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #group: TaskGroup
  readonly #wanted = new Map<string, NetworkTable>()
  readonly #dirty = new WorkQueue<string>()
  readonly #failures = new Map<string, unknown>()
  /** At most one for each network, with its failures in a row. */
  readonly #retries = new Map<string, { readonly timer: Timer; readonly failures: number }>()
  /** Networks to remove that the kernel may still have. */
  readonly #removed = new Set<string>()
  readonly #watchers = new Set<() => void>()
  readonly #proxy: IngressProxy | undefined
  readonly #assets: Pick<TaskAssets, 'follow'> | undefined
  readonly #secrets: ReadonlyMap<string, Secret>
  /** Networks whose newest table the proxy has yet to serve. */
  readonly #unserved = new WorkQueue<string>()
  /** The ingress network, and the revision that the proxy serves. */
  #served: { readonly networkId: string; readonly revision: number } | undefined
  /** Counts the tables that the proxy got, since their confirmations may overtake each other. */
  readonly #turns = { served: 0, confirmed: 0 }
  #isRouting = false

  constructor(options: {
    readonly engine: OverlayNetworks
    readonly clock: Clock
    readonly logger: Logger
    /** Absent: this host has no HTTP ingress. */
    readonly proxy?: IngressProxy | undefined
    readonly assets?: Pick<TaskAssets, 'follow'> | undefined
    /** Certificates and users for the proxy. */
    readonly secrets?: ReadonlyMap<string, Secret>
  }) {
    this.#engine = options.engine
    this.#proxy = options.proxy
    this.#assets = options.assets
    this.#secrets = options.secrets ?? new Map()
    this.#clock = options.clock
    this.#logger = options.logger
    this.#group = new TaskGroup(options.logger)
    this.#group.run('network tables', signal => this.#run(signal))
    this.#group.run('HTTP ingress', signal => this.#runProxy(signal))
  }

  /** See wholeTable(). */
  put(table: NetworkTable): void {
    this.#wanted.set(table.networkId, wholeTable(table, this.#wanted.get(table.networkId)))
    this.#dirty.add(table.networkId)
  }

  remove(networkId: string): void {
    this.#wanted.delete(networkId)
    this.#failures.delete(networkId)
    this.#removed.add(networkId)
    this.#dirty.add(networkId)
  }

  /** The newest tables of the networks that the managers want on this node. */
  tables(): readonly NetworkTable[] {
    return [...this.#wanted.values()]
  }

  /** Networks that the managers want, and those that the kernel still has or is about to get. */
  ids(): readonly string[] {
    return [...new Set([...this.#wanted.keys(), ...this.#removed, ...this.#engine.overlayRevisions().keys()])]
  }
  /** Secrets have changed, which certificates of the HTTP ingress may be. */
  secretsChanged(): void {
    for (const { networkId, httpIngress } of this.#wanted.values())
      if (httpIngress !== undefined) this.#dirty.add(networkId)
  }
  /**
   * Revision that this host has applied, by network; without those that are being removed. Managers stop a task once
   * all hosts have the table without it, so the HTTP ingress must have it, too.
   */
  revisions(): ReadonlyMap<string, number> {
    const served = this.#served
    return new Map(
      [...this.#engine.overlayRevisions()]
        .filter(([networkId]) => !this.#removed.has(networkId))
        .map(([id, revision]) => [id, id === served?.networkId ? Math.min(revision, served.revision) : revision]),
    )
  }
  /** Calls back after each change of the kernel. Returns the function that unsubscribes. */
  watch(callback: () => void): () => void {
    this.#watchers.add(callback)
    return () => this.#watchers.delete(callback)
  }
  /** True when the kernel has some revision of the network: a task may be attached. */
  isReady(networkId: string): boolean {
    return !this.#removed.has(networkId) && this.#engine.overlayRevisions().has(networkId)
  }
  /** The error of the last attempt, if it failed. */
  failureOf(networkId: string): unknown {
    return this.#failures.get(networkId)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    for (const { timer } of this.#retries.values()) timer.cancel()
  }

  async #run(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#dirty.ready(signal)
      const networkId = this.#dirty.take()
      if (networkId !== undefined) await this.#program(networkId)
    }
  }

  async #program(networkId: string): Promise<void> {
    const table = this.#wanted.get(networkId)
    try {
      if (table?.ingress === true && this.#served?.networkId !== networkId) this.#served = { networkId, revision: 0 }
      if (table !== undefined) await this.#engine.applyOverlay(withStandIns(table))
      else {
        if ((this.#served?.networkId ?? networkId) === networkId) await this.#proxy?.stop(networkId)
        if (this.#engine.overlayRevisions().has(networkId)) await this.#engine.removeOverlay(networkId)
      }
      this.#failures.delete(networkId)
      if (table === undefined || this.#wanted.has(networkId)) this.#removed.delete(networkId)
      if (table?.ingress === true) this.#unserved.add(networkId)
      else this.#succeeded(networkId)
      for (const watcher of this.#watchers) watcher()
    } catch (err) {
      if (table !== undefined) {
        this.#failures.set(networkId, err)
        this.#logger.warn('cannot program network, will try again', { networkId, err })
      }
      this.#retry(networkId)
    }
  }

  /** Beside the networks, which must not wait for a proxy that reloads or fails. */
  async #runProxy(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#unserved.ready(signal)
      const table = this.#wanted.get(this.#unserved.take() ?? '')
      if (table !== undefined) await this.#serveHttp(table)
    }
  }

  /** A failure of the proxy alone leaves the network in use. */
  async #serveHttp(table: NetworkTable): Promise<void> {
    const fetched = this.#assets?.follow(table)
    try {
      if (table.httpIngress === undefined) await this.#proxy?.stop()
      else await this.#proxy?.apply(table, this.#secrets)
      this.#isRouting = table.httpIngress !== undefined
      // Unless a newer table has failed meanwhile, or the network is to be removed.
      if (this.#wanted.get(table.networkId) === table && !this.#failures.has(table.networkId))
        this.#succeeded(table.networkId)
    } catch (err) {
      this.#logger.warn('the HTTP ingress does not serve its newest routes, will try again', { err })
      this.#retry(table.networkId)
      // The proxy may still route by its last table, so the managers must not take this one as applied.
      if (this.#isRouting) return
    }
    const turn = ++this.#turns.served
    const confirm = (): void => {
      if (turn < this.#turns.confirmed || this.#served?.networkId !== table.networkId) return
      this.#turns.confirmed = turn
      this.#served = { networkId: table.networkId, revision: table.revision }
      for (const watcher of this.#watchers) watcher()
    }
    // Only the confirmation waits for a starting task's assets. Later tables reach the proxy meanwhile.
    if (fetched === undefined) confirm()
    else void fetched.then(confirm)
  }

  #retry(networkId: string): void {
    const last = this.#retries.get(networkId)
    last?.timer.cancel()
    const failures = this.#wanted.has(networkId) ? (last?.failures ?? 0) + 1 : 0
    const delayMs = failures === 0 ? IN_USE_MS : delayAfter(failures, BACKOFF)
    this.#retries.set(networkId, { failures, timer: this.#clock.after(delayMs, () => this.#dirty.add(networkId)) })
  }

  #succeeded(networkId: string): void {
    this.#retries.get(networkId)?.timer.cancel()
    this.#retries.delete(networkId)
  }
}
