/** Samples what a starting container does: whether it is busy, and whether that is work on data that outlasts it. */
import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { dataMountsOf, isStatefulReplica } from '../../src/api/swarm/volume/data-mounts.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { DataPath } from '../engine/container/changed-data.ts'
import type { Activity, ProcessActivity } from '../engine/container/process-activity.ts'
import type { TcpSockets } from '../engine/container/tcp-sockets.ts'

/** Interval of samples. Also delays the first report, so that a quick start costs the managers no write. */
const SAMPLE_MS = 2_000
/** How long work is remembered, and so how long an unhealthy container may be idle. */
export const IDLE_MS = 60_000
/** Per sample, from when a server counts as busy: more than serving and logging a health check takes. */
const BUSY_DISK_BYTES = 2 ** 19
const BUSY_BYTES = 2 ** 23
const BUSY_CPU_MS = 200
/** A look at the volumes may take a while, so one that finds changes holds for this long. */
const LOOK_MS = 10_000

export interface WorkProbes {
  readonly activity: (containerId: string) => Promise<Activity>
  /** The bytes that a container's network has received and sent. */
  readonly traffic: (pid: number) => Promise<number>
  readonly hasChangedData: (paths: readonly DataPath[], sinceMs: number) => Promise<boolean>
}

/** For an executor that cannot see its containers' work. */
export const NO_WORK: WorkProbes = {
  activity: async () => new Map(),
  traffic: async () => 0,
  hasChangedData: async () => false,
}

export interface Watched {
  readonly task: Task
  readonly readSockets: (pid: number) => Promise<TcpSockets>
  readonly probes: WorkProbes
  readonly clock: Clock
}

type Counter = Exclude<keyof ProcessActivity, 'command'>

/** The start of a container counts as work. */
export class WorkWatch {
  readonly #watched: Watched
  readonly #beganMs: number
  #activity: Activity = new Map()
  /** By process id: when it was first seen. */
  #seenAtMs: ReadonlyMap<number, number> = new Map()
  #trafficBytes = Infinity
  #sampledAtMs: number
  #busyAtMs: number
  #onDataAtMs: number
  #connectedAtMs = -Infinity
  #computedAtMs = -Infinity
  #lastLook: { readonly atMs: number; readonly hasChanges: boolean }

  constructor(watched: Watched) {
    this.#watched = watched
    this.#beganMs = this.#sampledAtMs = this.#busyAtMs = watched.clock.monotonicMs()
    this.#onDataAtMs = isStatefulReplica(watched.task) ? this.#busyAtMs : -Infinity
    // Files that it creates at once, such as its log, are covered by its start.
    this.#lastLook = { atMs: this.#beganMs + 2 * SAMPLE_MS, hasChanges: false }
  }

  get isSampleDue(): boolean {
    return this.#watched.clock.monotonicMs() - this.#sampledAtMs >= SAMPLE_MS
  }

  get ageMs(): number {
    return this.#sampledAtMs - this.#beganMs
  }

  get idleMs(): number {
    return this.#sampledAtMs - this.#busyAtMs
  }

  /** The time since it last had a connection to another server. */
  get unconnectedMs(): number {
    return this.#sampledAtMs - this.#connectedAtMs
  }

  /** Whether it has lately kept a processor busy. That alone leaves it idle, because an endless loop does the same. */
  get hasComputed(): boolean {
    return this.#sampledAtMs - this.#computedAtMs < IDLE_MS
  }

  /** Whether it has lately worked on data that outlasts it: in its own mounts, or in another server. */
  get isOnData(): boolean {
    return this.#sampledAtMs - this.#onDataAtMs < IDLE_MS
  }

  /** @param diskBytesMin the least disk I/O that may be work on its volumes */
  async sample(container: ContainerInspectResponse, diskBytesMin: number): Promise<void> {
    const { task, clock, readSockets, probes } = this.#watched
    const [pid, isStateful] = [container.State?.Pid ?? 0, isStatefulReplica(task)]
    const { listeners, isConnected } = await readSockets(pid)
    const [before, trafficBefore] = [this.#activity, this.#trafficBytes]
    this.#activity = await probes.activity(container.Id ?? '')
    this.#trafficBytes = container.HostConfig?.NetworkMode === 'host' ? 0 : await probes.traffic(pid)
    const nowMs = (this.#sampledAtMs = clock.monotonicMs())
    this.#seenAtMs = new Map([...this.#activity.keys()].map(id => [id, this.#seenAtMs.get(id) ?? nowMs]))

    const all = growth(before, this.#activity)
    const lasting = growth(before, this.#lastingProcesses(before))
    const isHeavy = (grown: typeof all): boolean => grown('disk') >= BUSY_DISK_BYTES || grown('all') >= BUSY_BYTES
    const movesData = (isConnected && this.#trafficBytes - trafficBefore >= BUSY_BYTES) || isHeavy(lasting)
    // A server that listens also writes statistics, so only heavy I/O counts then.
    const mayUseVolumes = isStateful && (isHeavy(all) || (listeners.length === 0 && all('disk') >= diskBytesMin))
    const isOnData =
      (movesData && (isConnected || isStateful)) ||
      (mayUseVolumes && (lasting('diskRead') > 0 || (await this.#changesData(container))))

    if (isConnected) this.#connectedAtMs = nowMs
    if (all('cpuMs') >= BUSY_CPU_MS) this.#computedAtMs = nowMs
    if (isOnData || isHeavy(all)) this.#busyAtMs = nowMs
    if (isOnData) this.#onDataAtMs = nowMs
  }

  /**
   * The processes whose counters show progress. Under a supervisor, a program that crashes again and again reads as
   * much as one that works; but it stays young, and its supervisor only inherits its counters.
   */
  #lastingProcesses(before: Activity): Activity {
    const isLasting = ([id, { childFaults }]: readonly [number, ProcessActivity]): boolean =>
      this.#sampledAtMs - (this.#seenAtMs.get(id) ?? Infinity) >= IDLE_MS / 2 &&
      before.get(id)?.childFaults === childFaults
    return new Map([...this.#activity].filter(isLasting))
  }

  async #changesData({ Mounts }: ContainerInspectResponse): Promise<boolean> {
    const { task, clock, probes } = this.#watched
    const agoMs = this.#sampledAtMs - this.#lastLook.atMs
    if (this.#lastLook.hasChanges && agoMs < LOOK_MS) return true
    const targets = new Set(dataMountsOf(task.spec?.container).map(({ target }) => folderOf(target)))
    const paths = (Mounts ?? []).flatMap(({ Source: source = '', Destination: target = '' }) =>
      targets.has(folderOf(target)) ? { source, target } : [],
    )
    // A mount that cannot be found may well have changed.
    const hasChanges =
      paths.length < targets.size || (await probes.hasChangedData(paths, clock.nowMs() - agoMs - SAMPLE_MS))
    this.#lastLook = { atMs: this.#sampledAtMs, hasChanges }
    return hasChanges
  }
}

/** Compares only processes that are in both samples, which excludes health checks. */
function growth(before: Activity, now: Activity): (counter: Counter) => number {
  return counter =>
    [...now].reduce((sum, [id, counters]) => sum + counters[counter] - (before.get(id) ?? counters)[counter], 0)
}

/** The same for "/data", "/data/" and "/./data". */
function folderOf(path: string): string {
  return path
    .split('/')
    .filter(part => part !== '' && part !== '.')
    .join('/')
}
