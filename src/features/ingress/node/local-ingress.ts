import { Socket } from 'node:net'
import { join } from 'node:path'
import { readTcpSockets } from '../../../../agent/engine/container/tcp-sockets.ts'
import type { Engine } from '../../../../agent/engine/engine.ts'
import type { IngressProxy } from '../../../../agent/exec/feature-hooks.ts'
import type { NetnsSockets } from '../../../../agent/kernel/dns-sockets.ts'
import { SANDBOX_PREFIX } from '../../../../agent/network/overlay/overlays.ts'
import type { NetworkTable } from '../../../api/generated/dispatcher.ts'
import { WorkQueue } from '../../../base/async/work-queue.ts'
import type { Clock } from '../../../base/clock.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import type { ListeningSocket, LogRequest, IngressDiagnostics, ProbeRequest, ProbeResult } from './node-ingress.ts'
import { AccessLogFiles } from './proxy/access-log-files.ts'
import {
  countRequests,
  followRequests,
  lastRequests,
  type NodeLogBatch,
  type NodeTraffic,
} from './proxy/read-access-log.ts'
import { TaskAddressHistory } from './proxy/task-names.ts'
import { ResponseCounter } from './report-responses.ts'
import { RequestSteps } from './request-steps.ts'

const TASK_LABEL = 'com.docker.swarm.task.id'

const REPORTED_SOCKETS_MAX = 20

interface IngressDiagnosticsDeps {
  /** HAProxy's runtime folder. */
  readonly folder: string
  readonly netnsOf: (networkId: string) => string
  readonly sockets: Pick<NetnsSockets, 'connect'>
  readonly containers: Pick<Engine['containers'], 'inspect'>
  readonly clock: Clock
  readonly logger: Logger
}

/** Probes this node's HTTP ingress, and reads its access log and request counts. */
export class LocalIngressDiagnostics implements IngressDiagnostics {
  readonly requests: RequestSteps
  readonly #deps: IngressDiagnosticsDeps
  readonly #names: TaskAddressHistory
  readonly #newTables = new WorkQueue<'table'>()
  #table: NetworkTable | undefined
  /** The tasks of the applied table. `#names` is ahead of it while the proxy loads the next. */
  #applied: TaskAddressHistory['serving'] = new Map()

  constructor(deps: IngressDiagnosticsDeps) {
    this.#deps = deps
    this.#names = new TaskAddressHistory(deps.folder)
    this.requests = new RequestSteps({ ...deps, names: this.#names, table: () => this.#table })
  }

  get table(): NetworkTable | undefined {
    return this.#table
  }

  /** The names of the service's tasks that the proxy sends requests to, newest first. */
  tasksOf(service: string): readonly string[] {
    return (this.#applied.get(service) ?? []).map(({ name }) => name)
  }

  /** Waits until a new network table has been applied. Supports only one waiter. */
  async untilNewTable(signal: AbortSignal): Promise<void> {
    await this.#newTables.ready(signal)
    this.#newTables.take()
  }

  newCounter(): ResponseCounter {
    return new ResponseCounter(new AccessLogFiles(this.#deps.folder), this.#names)
  }

  /** Wraps the proxy to record each network table that is applied. */
  observe(proxy: IngressProxy): IngressProxy {
    const { clock, logger } = this.#deps
    return {
      apply: async (table, ...others) => {
        this.#names.record(table, clock.nowMs())
        const { serving } = this.#names
        await proxy.apply(table, ...others)
        this.#table = table
        this.#applied = serving
        this.#newTables.add('table')
        await this.#names.save().catch((err: unknown) => logger.debug('cannot save the task names', { err }))
      },
      stop: async networkId => {
        await proxy.stop(networkId)
        if (this.#table === undefined || (networkId ?? this.#table.networkId) !== this.#table.networkId) return
        this.#table = undefined
        this.#names.clear()
      },
    }
  }

  async *probe(request: ProbeRequest, signal: AbortSignal): AsyncIterable<ProbeResult> {
    const { sockets, netnsOf, clock } = this.#deps
    const first = this.#table
    if (first === undefined)
      throw new ShoalError('unavailable', 'ingress-not-loaded', 'it has not loaded the routes yet')
    const { probeRoutes } = await import('./probe-routes.ts')
    const netns = netnsOf(first.networkId)
    const open = (address: string, port: number): Socket => new Socket({ fd: sockets.connect(netns, address, port) })
    const proxy = { http: 80, https: 443 }
    yield* probeRoutes(request, { table: () => this.#table ?? first, open, proxy, clock }, signal)
  }

  async listeners(task: string): Promise<readonly ListeningSocket[]> {
    const { Config, State } = await this.#deps.containers.inspect(task)
    if (Config?.Labels?.[TASK_LABEL] === undefined || !State?.Pid)
      throw new ShoalError('not-found', 'no-such-container', `No such container: ${task}`)
    return (await readTcpSockets(State.Pid)).listeners.slice(0, REPORTED_SOCKETS_MAX)
  }

  async traffic(): Promise<NodeTraffic> {
    return countRequests(new AccessLogFiles(this.#deps.folder), this.#deps.clock.nowMs())
  }

  log({ tail, after, ...filter }: LogRequest, signal: AbortSignal): AsyncIterable<NodeLogBatch> {
    const sources = { files: new AccessLogFiles(this.#deps.folder), names: this.#names, clock: this.#deps.clock }
    return after === undefined ? lastRequests(sources, filter, tail) : followRequests(sources, filter, after, signal)
  }
}

/** The paths of HAProxy's runtime folder and network namespace. */
export function ingressPaths(execRoot: string): {
  readonly folder: string
  readonly netnsOf: (networkId: string) => string
} {
  return {
    folder: join(execRoot, 'http-ingress'),
    netnsOf: networkId => join(execRoot, 'netns', `${SANDBOX_PREFIX}${networkId}`),
  }
}
