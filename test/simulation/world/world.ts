import type { ManagerFeature } from '../../../manager/feature/feature.ts'
import { managerFeatures, type ManagerIo } from '../../../src/features/manager.ts'
import type { ManagerOptions } from '../../../manager/manager.ts'
import { noLeader } from '../../../manager/raft/not-leader.ts'
import type { ObjectStore, StoreTx, StoreView } from '../../../manager/store/object-store.ts'
import { abortable } from '../../../src/base/async/abort.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { RpcClient, RpcMethod } from '../../../src/base/rpc.ts'
import { createControlBackend } from '../../../src/daemon/api/control-client.ts'
import { Staleness } from '../../../src/daemon/api/staleness.ts'
import type { ControlBackend } from '../../../src/http/routes/control-backend.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { FaultyNetwork } from '../../../src/platform/rpc/faulty-network.ts'
import { MemoryNetwork } from '../../../src/platform/rpc/memory-rpc.ts'
import { ProcessClock, SimClock } from '../cluster/sim-clock.ts'
import type { SimWorld } from '../cluster/sim-process.ts'
import { SafetyViolation } from '../core/core-invariants.ts'
import { SimEvents } from '../sim-events.ts'
import { CommitFeed } from './commit-feed.ts'
import type { Container, ContainerEvent } from './container.ts'
import { Dice } from './dice.ts'
import type { Observer, WorldFeature } from './feature.ts'
import { Host } from './host.ts'
import { hostNames, type Story } from './story.ts'

/** Longer than the product's 100 ms, because the ticks of an idle cluster would take most of a run's time. */
const RAFT_TICK_MS = 500
/** What a daemon waits for its manager that is being started. */
const START_WAIT_MS = 5_000
const CALL_TIMEOUT_MS = 20_000

/** After a fault, all nodes have their sessions again within this time, and the leader knows what has happened. */
export const RECOVERY_MS = 60_000
/** The time for which the leader may not know of a container's change, in a cluster without faults. */
export const REPORT_MS = 500

/** A fault, with the hosts whose sessions it may break. */
interface Outage {
  readonly hosts: readonly Host[]
  endMs: number
}

/** The hosts of one run, what has happened to them, and the ways to ask them. */
export class World {
  readonly story: Story
  /** The cluster that this one succeeds. */
  readonly lost: World | undefined
  readonly sim: SimWorld
  /** The time of users and containers, which no fault stops. */
  readonly clock: Clock
  readonly dice: Dice
  readonly staleness = new Staleness()
  readonly hosts: readonly Host[]
  readonly observers: readonly Observer[]
  /** What has happened, for the reader of a failure. */
  readonly timeline: string[] = []
  /** The first violation, or an unexpected error. */
  failure: Error | undefined
  readonly #only: string | undefined
  readonly #stepsText: string
  readonly #byFeature: ReadonlyMap<WorldFeature, Observer | undefined>
  readonly #commits = new CommitFeed(commit => {
    for (const observer of this.observers) observer.onCommit?.(commit)
  })
  readonly #clients = new Map<Host, RpcClient>()
  readonly #stores = new Map<Host, ObjectStore>()
  readonly #containers = new Map<string, Container>()
  readonly #outages: Outage[] = []
  #faults = 0
  #calmSinceMs = -Infinity

  /** @param only the invariant that may fail the run; by default all */
  constructor(story: Story, features: readonly WorldFeature[], only?: string, lost?: World) {
    const [simClock, random] = [new SimClock(), new SeededRandom(story.seed)]
    const clock = new ProcessClock(simClock)
    const faults = new FaultyNetwork({ clock, random })
    faults.faults = { lossRate: 0, delayMinMs: 1, delayMaxMs: 5 }
    const network = new MemoryNetwork({ clock })
    const clusterId = lost === undefined ? 'simulated' : 'successor'
    this.sim = { clock: simClock, random, network, faults, clusterId, events: lost?.sim.events ?? new SimEvents() }
    this.lost = lost
    this.story = story
    this.clock = clock
    this.dice = new Dice(random)
    this.#only = only
    this.#stepsText = JSON.stringify(story.steps)
    this.hosts = hostNames(story).map(
      (name, at) => new Host(this, name, at === 0 ? 'founder' : at < story.managers ? 'manager' : 'worker'),
    )
    this.#byFeature = new Map(features.map(feature => [feature, feature.observe?.(this)]))
    this.observers = [...this.#byFeature.values()].filter(observer => observer !== undefined)
  }

  get nowMs(): number {
    return this.sim.clock.nowMs
  }
  /** The newest committed state. */
  get view(): StoreView {
    return this.#commits.view
  }
  get leader(): Host | undefined {
    return this.hosts.find(({ manager }) => manager.isLeader)
  }
  get hasRecovered(): boolean {
    return this.isCalm(RECOVERY_MS)
  }
  /** Every container that has started, also those that are gone by now. */
  get containers(): readonly Container[] {
    return [...this.#containers.values()]
  }

  containerOf(taskId: string): Container | undefined {
    return this.#containers.get(taskId)
  }

  host(name: string): Host {
    const host = this.hosts.find(each => each.name === name)
    if (host === undefined) throw new ShoalError('not-found', 'no-such-object', `the story has no host ${name}`)
    return host
  }

  /** Whether the story has the text in any step, such as a label or the kind of an action. */
  mentions(text: string): boolean {
    return this.#stepsText.includes(text)
  }

  observerOf<Watcher extends Observer>(feature: WorldFeature<Watcher>): Watcher {
    return this.#byFeature.get(feature) as Watcher
  }

  /** The daemon's own client, with its retries, on a manager that a user would reach. */
  control(host = this.#anyManager()): ControlBackend {
    const { clock, staleness } = this
    return createControlBackend({
      ...{ clock, staleness, random: this.sim.random },
      manager: () => this.#clientOf(host),
      failure: () => '',
      untilManagerAnswers: () => clock.sleep(START_WAIT_MS),
    })
  }

  /** Calls a feature's RPC, as its routes in the daemon do. */
  call<Req, Res>(method: RpcMethod<Req, Res>, request: Req, host = this.#anyManager()): Promise<Res> {
    return this.#clientOf(host).unary(method, request, { timeoutMs: CALL_TIMEOUT_MS })
  }

  /** Opens a stream on the socket of a manager. */
  stream<Req, Res>(
    method: RpcMethod<Req, Res>,
    requests: AsyncIterable<Req>,
    signal: AbortSignal,
    host = this.#anyManager(),
  ): AsyncIterable<Res> {
    return this.#clientOf(host).stream(method, requests, { signal })
  }

  /** Runs `work` until it ends or the time is over, as a user does who then presses Ctrl-C. */
  async forAtMost(ms: number, work: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
    const end = new AbortController()
    const interrupt = (): void => end.abort(new ShoalError('cancelled', 'cancelled', 'interrupted'))
    const timer = this.clock.after(ms, interrupt)
    try {
      await abortable(work(end.signal), end.signal)
    } catch (error) {
      if (!end.signal.aborted) throw error
    } finally {
      timer.cancel()
      interrupt()
    }
  }

  /** Writes to the leader's store, in place of what is not simulated, such as the certificate of a node that joins. */
  async write(change: (tx: StoreTx) => void): Promise<void> {
    const store = this.leader && this.#stores.get(this.leader)
    if (store === undefined) throw noLeader()
    await store.update(change)
  }

  /**
   * Marks the time of a fault, during and shortly after which some guarantees have limits.
   * @param hosts those that may lose their connection to the leader
   */
  async during(fault: () => Promise<void>, hosts = this.hosts): Promise<void> {
    const outage = { hosts, endMs: Infinity }
    this.#outages.push(outage)
    this.#faults++
    await fault().finally(() => {
      this.#faults--
      this.#calmSinceMs = outage.endMs = this.nowMs
    })
  }

  /** The hosts that may lose their connection to the leader with this one. */
  dependentsOf(host: Host): readonly Host[] {
    const isOtherManagerHit = this.hosts.some(other => other.isManager && this.mayBeDisconnected(other))
    if (host.isManager && (host === (this.leader ?? host) || isOtherManagerHit || this.#managerCount < 3))
      return this.hosts
    return this.hosts.filter(each => each === host || each.daemon?.agent.state.managerAddress === host.manager.address)
  }

  /** The number of faults that may have broken the host's session, and from which it need not have recovered yet. */
  outagesOf(host: Host): number {
    return this.#recentOutages.filter(({ hosts }) => hosts.includes(host)).length
  }

  mayBeDisconnected(host: Host): boolean {
    return this.outagesOf(host) > 0
  }

  /** Whether a fault may have broken the host's session since that time, or shortly before. */
  wasHit(host: Host, sinceMs: number): boolean {
    return this.#outages.some(({ hosts, endMs }) => hosts.includes(host) && sinceMs - endMs < RECOVERY_MS)
  }

  /** Whether there has been no fault for this long; by default, none at all. */
  isCalm(forMs = Infinity): boolean {
    return this.#faults === 0 && this.nowMs - this.#calmSinceMs >= forMs
  }

  violate(invariant: string, message: string): void {
    if (this.failure !== undefined || (this.#only ?? invariant) !== invariant) return
    this.log(`VIOLATION of ${invariant}`)
    this.failure = new SafetyViolation(invariant, message)
  }

  log(text: string): void {
    if (this.failure !== undefined) return
    this.timeline.push(`${(this.nowMs / 1000).toFixed(1).padStart(7)} s  ${text}`)
    this.sim.events.trace(text)
  }

  /** Counts an event, so that a batch of seeds shows what it has reached. */
  count(event: string): void {
    this.sim.events.note(event)
  }

  report(container: Container, event: ContainerEvent): void {
    this.#containers.set(container.task.id, container)
    this.log(`  ${container.name}: ${event}${event === 'exited' ? ` with ${container.exitCode}` : ''}`)
    for (const observer of this.observers) observer.onContainer?.(container, event)
  }

  managerOptions(host: Host): Partial<ManagerOptions> {
    const probe: ManagerFeature = {
      name: 'probe',
      runOnEveryManager: ({ store }) => {
        this.#stores.set(host, store)
        return this.#commits.follow(store)
      },
    }
    const contacts = this.hosts.filter(({ isManager }) => isManager).map(({ manager }) => manager.address)
    const io = this.observers.reduce<ManagerIo>((all, observer) => ({ ...all, ...observer.managerIo?.(host) }), {})
    return this.observers.reduce<Partial<ManagerOptions>>(
      (options, observer) => ({ ...options, ...observer.managerOptions?.(host) }),
      { features: [...managerFeatures(io), probe], raftTickMs: RAFT_TICK_MS, contacts },
    )
  }

  get #recentOutages(): readonly Outage[] {
    return this.#outages.filter(({ endMs }) => this.nowMs - endMs < RECOVERY_MS)
  }

  get #managerCount(): number {
    return this.hosts.filter(({ isManager }) => isManager).length
  }

  #anyManager(): Host {
    const managers = this.hosts.filter(host => host.isManager && !host.isGone)
    const running = managers.filter(({ manager }) => manager.isUp && !manager.time.isStopped)
    return this.dice.pick(running) ?? managers[0] ?? this.host('h1')
  }

  #clientOf(host: Host): RpcClient {
    const client = this.#clients.get(host) ?? this.sim.network.createDialer().dial(host.manager.localAddress)
    this.#clients.set(host, client)
    return client
  }
}
