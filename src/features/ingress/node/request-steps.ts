import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { WaitingRequest } from '../../../../agent/haproxy/waiting-requests.ts'
import type { NetworkTable } from '../../../api/generated/dispatcher.ts'
import {
  addCounts,
  NO_REQUESTS,
  OTHER_PATHS,
  REQUEST_STEP_MS,
  STEP_PATHS_MAX,
  type Histogram,
  type PathRequests,
  type RequestCounts,
  type RequestStep,
  type ServiceRequests,
} from '../../../api/swarm/response-times.ts'
import { abortable } from '../../../base/async/abort.ts'
import type { Clock } from '../../../base/clock.ts'
import { groupBy } from '../../../base/group-by.ts'
import type { Logger } from '../../../base/logger.ts'
import { taskAddressOf } from './proxy/read-access-log.ts'
import type { TaskAddressHistory } from './proxy/task-names.ts'

/** The time that the supervisor gets to write a step. A late one is read with the next. */
const READ_DELAY_MS = 250
const COUNTS_FILE = /^counts\.\d+\.jsonl$/

/** A line of a file of agent/monitor/request-counts.c, after the first. */
type CountsLine = readonly [
  route: string,
  task: string,
  path: string,
  requests: number,
  errors: number,
  unanswered: number,
  totalMs: number,
  times: Histogram,
]

interface Row extends PathRequests {
  readonly serviceName: string
  readonly taskName: string
}

interface RequestStepsDeps {
  /** HAProxy's runtime folder. */
  readonly folder: string
  readonly names: Pick<TaskAddressHistory, 'find'>
  /** The applied network table; undefined while this host serves no routes. */
  readonly table: () => NetworkTable | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/** Hands out what HAProxy's supervisor has counted, step by step. */
export class RequestSteps {
  readonly #deps: RequestStepsDeps
  readonly #listeners = new Set<(step: RequestStep) => void>()
  #waitingIds: ReadonlySet<string> = new Set()

  constructor(deps: RequestStepsDeps) {
    this.#deps = deps
  }

  /** Calls the listener for each step, oldest first, until the result is disposed. */
  subscribe(listener: (step: RequestStep) => void): Disposable {
    this.#listeners.add(listener)
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) }
  }

  async run(readWaiting: () => Promise<readonly WaitingRequest[]>, signal: AbortSignal): Promise<never> {
    const { table, clock, logger } = this.#deps
    for (;;) {
      await clock.sleep(REQUEST_STEP_MS - ((clock.nowMs() - READ_DELAY_MS) % REQUEST_STEP_MS), signal)
      if (table() === undefined) continue
      try {
        // HAProxy does not answer while it is restarted.
        this.publish(
          await abortable(
            readWaiting().catch(() => []),
            signal,
          ),
        )
      } catch (err) {
        signal.throwIfAborted()
        logger.warn('cannot read the request counts of the HTTP ingress', { err })
      }
    }
  }

  /** Hands out the steps that have ended since the last call. */
  publish(waiting: readonly WaitingRequest[]): void {
    const stuck = groupBy(
      waiting.filter(({ id, isOld }) => isOld && this.#waitingIds.has(id)),
      ({ service }) => service,
    )
    this.#waitingIds = new Set(waiting.map(({ id }) => id))
    const ids = new Map(this.#deps.table()?.services.map(({ name, serviceId }) => [name, serviceId]))
    const files = takeCountsFiles(this.#deps.folder)
    for (const file of files) {
      const rows = groupBy(
        file.lines.map(line => this.#rowOf(line, file.endMs)),
        ({ serviceName }) => serviceName,
      )
      const waits = file === files.at(-1) ? stuck : undefined
      const services = [...new Set([...rows.keys(), ...(waits?.keys() ?? [])])].flatMap(serviceName => {
        const serviceId = ids.get(serviceName)
        if (serviceId === undefined) return []
        const counts = sumService(rows.get(serviceName) ?? [])
        return { ...counts, serviceId, serviceName, waiting: waits?.get(serviceName)?.length ?? 0 }
      })
      for (const listener of this.#listeners) listener({ endMs: file.endMs, uncounted: file.uncounted, services })
    }
  }

  #rowOf(line: string, endMs: number): Row {
    const [route, server, path, requests, errors, unanswered, totalMs, times] = JSON.parse(line) as CountsLine
    const task = this.#deps.names.find(taskAddressOf({ via: '', task: server }), endMs)
    // Prefer the task's service: a backend shared by several services is named after the first.
    const serviceName = task?.service ?? route.slice(0, route.lastIndexOf(':'))
    return { serviceName, taskName: task?.name ?? '', path, requests, errors, unanswered, totalMs, times }
  }
}

interface CountsFile extends Pick<RequestStep, 'endMs' | 'uncounted'> {
  readonly lines: readonly string[]
}

/** Reads and removes the supervisor's files, so that no step is handed out twice. @returns the oldest first */
function takeCountsFiles(folder: string): readonly CountsFile[] {
  return readdirSync(folder)
    .filter(name => COUNTS_FILE.test(name))
    .map(name => {
      const [head = '', ...lines] = readFileSync(join(folder, name), 'utf8').trimEnd().split('\n')
      rmSync(join(folder, name))
      return { ...(JSON.parse(head) as Omit<CountsFile, 'lines'>), lines }
    })
    .sort((a, b) => a.endMs - b.endMs)
}

function sumService(rows: readonly Row[]): RequestCounts & Pick<ServiceRequests, 'tasks' | 'paths'> {
  const tasks = [...groupBy(rows, ({ taskName }) => taskName)].map(([taskName, ofTask]) => ({
    ...sum(ofTask),
    taskName,
    taskId: taskName.slice(taskName.lastIndexOf('.') + 1),
  }))
  return { ...sum(tasks), tasks, paths: mainPaths(rows) }
}

/** Names the paths that fail or take the most time, and sums up the others. */
function mainPaths(rows: readonly Row[]): readonly PathRequests[] {
  const all = [...groupBy(rows, ({ path }) => path)].map(([path, ofPath]) => ({ ...sum(ofPath), path }))
  const named = all
    .filter(({ path }) => path !== OTHER_PATHS)
    .sort((a, b) => b.errors + b.unanswered - a.errors - a.unanswered || b.totalMs - a.totalMs)
    .slice(0, STEP_PATHS_MAX)
  const others = all.filter(each => !named.includes(each))
  return others.length === 0 ? named : [...named, { ...sum(others), path: OTHER_PATHS }]
}

function sum(all: readonly RequestCounts[]): RequestCounts {
  return all.reduce(addCounts, NO_REQUESTS)
}
