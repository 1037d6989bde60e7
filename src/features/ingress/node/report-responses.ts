import type { NetworkTable } from '../../../api/generated/dispatcher.ts'
import type { TaskResponses } from '../../../api/generated/updates.ts'
import { recentSeconds, REPORTED_TASKS_MAX, RESPONSES_KEPT_S } from '../../../api/swarm/recent-responses.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { AccessLogFiles, LogLine, LogPosition } from './proxy/access-log-files.ts'
import { RETRY_AFTER_CAUSE, type RawAccessLogLine } from './proxy/access-log.ts'
import { statusOf, taskAddressOf } from './proxy/read-access-log.ts'
import type { TaskAddressHistory } from './proxy/task-names.ts'

const INTERVAL_MIN_MS = 500
/** The report interval grows by this much per node, so that the leader gets at most a hundred reports a second. */
const INTERVAL_PER_NODE_MS = 10
/** So many of a service's newest tasks are reported even without a response. */
const NEWEST_TASKS = 10

/** HAProxy's termination states for a failed connection to a task, and for a response by the proxy itself. */
const CONNECT_FAILED_STATE = /^[sS]C/
const PROXY_RESPONDED_STATE = /^[PL]/

interface ReportDeps {
  readonly ingress: {
    /** The applied network table; undefined while this host serves no routes. */
    readonly table: NetworkTable | undefined
    tasksOf(service: string): readonly string[]
    untilNewTable(signal: AbortSignal): Promise<void>
    newCounter(): Pick<ResponseCounter, 'read'>
  }
  readonly send: (tasks: readonly TaskResponses[], signal: AbortSignal) => Promise<unknown>
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Reports response counts to the leader, for services whose rolling update it monitors. Idle at other times. The newest
 * tasks are always named, which tells the leader that they can get requests here.
 */
export async function reportResponses(
  { ingress, send, clock, logger }: ReportDeps,
  signal: AbortSignal,
): Promise<never> {
  for (let counter; ;) {
    const { services = [], nodes = [] } = ingress.table ?? {}
    const wanted = new Set(services.filter(({ countsResponses }) => countsResponses).map(({ name }) => name))
    if (wanted.size === 0) {
      counter = undefined
      await ingress.untilNewTable(signal)
      continue
    }
    counter ??= ingress.newCounter()
    try {
      const counted = await counter.read(wanted, clock.nowMs())
      const names = new Set(counted.map(({ task }) => task))
      const unasked = [...wanted]
        .flatMap(service => ingress.tasksOf(service).slice(0, NEWEST_TASKS))
        .flatMap(task => (names.has(task) ? [] : { task, seconds: [] }))
      const tasks = [...counted, ...unasked].slice(0, REPORTED_TASKS_MAX)
      if (tasks.length > 0) await send(tasks, signal)
    } catch (err) {
      signal.throwIfAborted()
      logger.debug('cannot report response counts', { err })
    }
    await clock.sleep(Math.max(INTERVAL_MIN_MS, nodes.length * INTERVAL_PER_NODE_MS), signal)
  }
}

interface TaskResponseCounts {
  readonly service: string
  /** Response counts by Unix time in seconds. */
  readonly seconds: Map<number, { total: number; errors: number; refused: number }>
}

/**
 * Counts each task's responses from this node's access log. Unlike HAProxy's counters, the log covers the time before a
 * rolling update, and survives reloads.
 */
export class ResponseCounter {
  readonly #files: Pick<AccessLogFiles, 'after' | 'backwards'>
  readonly #names: Pick<TaskAddressHistory, 'find' | 'servingAt'>
  readonly #tasks = new Map<string, TaskResponseCounts>()
  #position: LogPosition | undefined

  constructor(
    files: Pick<AccessLogFiles, 'after' | 'backwards'>,
    names: Pick<TaskAddressHistory, 'find' | 'servingAt'>,
  ) {
    this.#files = files
    this.#names = names
  }

  /** Reads new log lines, and returns the recent response counts of these services' tasks. */
  async read(services: ReadonlySet<string>, nowMs: number): Promise<readonly TaskResponses[]> {
    const nowS = Math.floor(nowMs / 1000)
    await this.#catchUp(nowMs - RESPONSES_KEPT_S * 1000)
    for (const [task, { seconds }] of this.#tasks) {
      for (const atS of seconds.keys()) if (atS <= nowS - RESPONSES_KEPT_S) seconds.delete(atS)
      if (seconds.size === 0) this.#tasks.delete(task)
    }
    // If there are too many tasks, all nodes pick the same sample, by sorting on the random id in the task name.
    const idOf = (task: string): string => task.slice(task.lastIndexOf('.'))
    return [...this.#tasks]
      .filter(([, { service }]) => services.has(service))
      .sort(([a], [b]) => (idOf(a) < idOf(b) ? -1 : 1))
      .slice(0, REPORTED_TASKS_MAX)
      .map(([task, { seconds }]) => ({
        task,
        seconds: recentSeconds([...seconds].map(([atS, counts]) => ({ ...counts, ageS: Math.max(0, nowS - atS) }))),
      }))
  }

  async #catchUp(sinceMs: number): Promise<void> {
    if (this.#position !== undefined) {
      for await (const { lines, end } of this.#files.after(this.#position)) {
        this.#count(lines, sinceMs)
        this.#position = end
      }
      return
    }
    for await (const { lines, end } of this.#files.backwards()) {
      this.#position ??= end
      this.#count(lines, sinceMs)
      // A log file's number is its creation time.
      if (end.file <= sinceMs) return
    }
  }

  #count(lines: readonly LogLine[], sinceMs: number): void {
    for (const line of lines) {
      if ('dropped' in line || line.at <= sinceMs || statusOf(line) === 0) continue
      const address = taskAddressOf(line)
      // Skip a task's planned maintenance. The address is checked because the proxy's own 503 also has Retry-After.
      if (address !== '' && line.cause === RETRY_AFTER_CAUSE) continue
      const isRefused = line.status >= 500 && (address === '' || CONNECT_FAILED_STATE.test(line.end))
      const task = address === '' ? this.#presumedTask(line) : this.#names.find(address, line.at - line.ms)
      if (task === undefined) continue
      const counted: TaskResponseCounts = this.#tasks.get(task.name) ?? { service: task.service, seconds: new Map() }
      const atS = Math.floor(line.at / 1000)
      const counts = counted.seconds.get(atS) ?? { total: 0, errors: 0, refused: 0 }
      this.#tasks.set(task.name, counted)
      counted.seconds.set(atS, counts)
      counts.total++
      if (line.status >= 500) counts.errors++
      if (isRefused) counts.refused++
    }
  }

  /** The task to which a 503 is attributed when all tasks refused the connection and the log names none. */
  #presumedTask({ status, cause, end, route, at, ms }: RawAccessLogLine): ReturnType<TaskAddressHistory['find']> {
    const service = /^(.+):/.exec(route)?.[1]
    const isUnserved = status === 503 && cause !== 'auth' && !PROXY_RESPONDED_STATE.test(end)
    return isUnserved && service !== undefined ? this.#names.servingAt(service, at - ms) : undefined
  }
}
