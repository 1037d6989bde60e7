import { readFile } from 'node:fs/promises'
import { isDatabaseImage } from '../../../api/engine/databases.ts'
import type { Task } from '../../../api/generated/objects.ts'
import type { TaskSpec } from '../../../api/generated/specs.ts'
import { plainTaskSpec } from '../../../api/swarm/plain-task-spec.ts'
import type { ResourceStep, TaskResources } from '../../../api/swarm/load/resource-step.ts'
import { REQUEST_STEP_MS, type RequestCounts, type RequestStep } from '../../../api/swarm/response-times.ts'
import { Mutex } from '../../../base/async/mutex.ts'
import { messageOf } from '../../../base/errors.ts'
import { groupBy } from '../../../base/group-by.ts'
import type { AgentDeps, NodeService } from '../../../daemon/node-feature.ts'
import { sha256Hex } from '../../../system/sha256.ts'
import { figuresFolder, KeptFigures, type NewFigures } from './kept-figures.ts'
import type { LockWait, ServiceSums, TaskOrigin, TaskSums } from './sums.ts'
import { TcpMeter, type TcpCounts } from './tcp-meter.ts'

/** Steps that may wait for a slow disk. Further ones are dropped. */
const PENDING_MAX = 32
/** The processes of a database task that are examined in each step. */
const SESSIONS_MAX = 500
/** A task is at its memory limit from this share of it, with its page cache. */
const AT_LIMIT_SHARE = 0.8
/** The title of a PostgreSQL session that waits for a lock. Captures its client's address, unless it is local. */
const WAITING_SESSION = /^postgres: .* (?:([^\s(]+)\(\d+\)|\[local\]) [A-Za-z ]*waiting[\0 ]*$/

/** Writes each step of this node's ingress and of its tasks to disk. */
export class FigureRecorder implements NodeService {
  readonly #deps: AgentDeps
  readonly #kept: KeptFigures
  readonly #mutex = new Mutex()
  readonly #tcp = new TcpMeter()
  #subscriptions: readonly Disposable[] = []
  #pending = 0
  #isFailing = false

  constructor(deps: AgentDeps) {
    this.#deps = deps
    this.#kept = new KeptFigures(figuresFolder(deps.config().dataRoot))
  }

  start(): void {
    const { ingress, resources, clock } = this.#deps
    this.#subscriptions = [
      ingress.requests.subscribe(step => this.#write(() => this.#kept.add(requestFigures(step)))),
      resources.subscribe(step =>
        this.#write(async () => {
          if (step.tasks.length > 0) await this.#kept.add(await this.#resourceFigures(step))
          await this.#kept.rollUp(clock.nowMs())
        }),
      ),
    ]
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]()
    await this.#mutex.run(async () => undefined)
  }

  #write(work: () => Promise<void>): void {
    if (this.#pending >= PENDING_MAX) return
    this.#pending++
    void this.#mutex.run(async () => {
      try {
        await work()
        this.#isFailing = false
      } catch (error) {
        if (!this.#isFailing)
          this.#deps.logger.warn('failed to store the figures of services', { reason: messageOf(error) })
        this.#isFailing = true
      }
      this.#pending--
    })
  }

  async #resourceFigures({ atMs, durationMs, host, tasks }: ResourceStep): Promise<NewFigures> {
    const known = new Map(this.#deps.tasks().map(task => [task.id, task]))
    const pidOf = ({ taskId }: TaskResources): number => known.get(taskId)?.status?.container?.pid ?? 0
    // A task that has not run has sent nothing.
    const sent = await this.#tcp.measure(tasks.filter(({ cpuUs }) => cpuUs > 0).map(pidOf))
    const services = new Map<string, ServiceSums>()
    for (const [serviceId, used] of groupBy(tasks, task => task.serviceId)) {
      if (serviceId === '') continue
      const pids = used.flatMap(({ taskId }) => this.#databasePids(known.get(taskId)))
      services.set(serviceId, {
        tasks: used.map(each => usageSums(each, known.get(each.taskId), sent.get(pidOf(each)), { atMs, durationMs })),
        ...(pids.length > 0 && { lockWaits: lockWaitsIn(await titlesOf(pids), durationMs) }),
      })
    }
    return { atMs: atMs - REQUEST_STEP_MS / 2, services, host }
  }

  #databasePids(task: Task | undefined): readonly number[] {
    const { engine, kernel } = this.#deps
    if (task === undefined || !isDatabaseTask(task)) return []
    const cgroup = engine.cgroupOf(task.status?.container?.containerId ?? '')
    return cgroup === undefined ? [] : kernel.cgroups.pids(cgroup).slice(-SESSIONS_MAX)
  }
}

export function isDatabaseTask({ status, spec }: Task): boolean {
  return status?.database !== undefined || isDatabaseImage(spec?.container?.image ?? '')
}

export function originOfTask({ meta, specVersion, spec }: Task): TaskOrigin | undefined {
  return spec && { createdAtMs: meta?.createdAtMs ?? 0, specVersion, template: templateOf(spec) }
}

/** Leaves out the fields whose change replaces no task. */
function templateOf(spec: TaskSpec): string {
  const { placement: _, container, ...rest } = plainTaskSpec(spec)
  return sha256Hex(JSON.stringify([rest, { ...container, registryAuth: undefined }])).slice(0, 8)
}

/** A session that waits at the end of a step counts for the whole step. Nothing else of a title is kept. */
export function lockWaitsIn(titles: readonly string[], stepMs: number): readonly LockWait[] {
  const sessions = titles.map(title => WAITING_SESSION.exec(title)).filter(match => match !== null)
  return [...groupBy(sessions, ([, address = '']) => address)].map(([key, { length }]) => ({
    key,
    waitedMs: Math.round(length * stepMs),
  }))
}

async function titlesOf(pids: readonly number[]): Promise<readonly string[]> {
  const titles = []
  for (const pid of pids) titles.push(await readFile(`/proc/${pid}/cmdline`, 'latin1').catch(() => ''))
  return titles
}

function requestFigures({ endMs, services, uncounted }: RequestStep): NewFigures {
  const sums = services.map(({ serviceId, tasks, paths, waiting }): readonly [string, ServiceSums] => [
    serviceId,
    {
      tasks: tasks.map(task => ({ key: task.taskId, lastSeenMs: endMs, counts: countsOf(task) })),
      paths: paths.map(path => ({ key: path.path, counts: countsOf(path) })),
      ...(waiting > 0 && { waiting }),
    },
  ])
  return { atMs: endMs - 1, services: new Map(sums), isIncomplete: uncounted > 0 }
}

function countsOf({ requests, errors, unanswered, times, totalMs }: RequestCounts): RequestCounts {
  return { requests, errors, unanswered, times, totalMs }
}

function usageSums(
  used: TaskResources,
  task: Task | undefined,
  sent: TcpCounts | undefined,
  { atMs, durationMs }: Pick<ResourceStep, 'atMs' | 'durationMs'>,
): TaskSums {
  const { periods, throttledPeriods, memoryPeakBytes, limitKills, hostKills } = used
  const { nanoCpus = 0, memoryBytes = 0 } = task?.spec?.resources?.limits ?? {}
  const isAtLimit = memoryBytes > 0 && used.memoryBytes + used.cacheBytes >= AT_LIMIT_SHARE * memoryBytes
  const usage = {
    ...{ periods, throttledPeriods, memoryPeakBytes, limitKills, hostKills },
    observedMs: Math.round(durationMs),
    cpuMs: Math.round(used.cpuUs / 1000),
    throttledMs: Math.round(used.throttledUs / 1000),
    waitingMs: used.waitingUs === undefined ? undefined : Math.round(used.waitingUs / 1000),
    cpuLimit: nanoCpus / 1e9 || undefined,
    memoryLimitBytes: memoryBytes || undefined,
    limitRefaults: (isAtLimit && used.refaults) || undefined,
    ...sent,
  }
  return { key: used.taskId, lastSeenMs: Math.round(atMs), usage, origin: task && originOfTask(task) }
}
