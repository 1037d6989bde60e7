import { Socket } from 'node:net'
import type { Engine } from '../../../../agent/engine/engine.ts'
import type { IngressProxy } from '../../../../agent/exec/ingress-proxy.ts'
import { AccessLogFiles } from './proxy/access-log-files.ts'
import { countRequests, type NodeTraffic } from './proxy/count-requests.ts'
import { followRequests, lastRequests, type NodeLogPart } from './proxy/read-access-log.ts'
import { TaskNames } from './proxy/task-names.ts'
import type { NetnsSockets } from '../../../../agent/kernel/dns-sockets.ts'
import type { NetworkTable } from '../../../api/generated/dispatcher.ts'
import type { Clock } from '../../../base/clock.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { WorkQueue } from '../../../base/async/work-queue.ts'
import { listenersOf } from './listeners.ts'
import type { Listener, LogRequest, NodeIngress, ProbeRequest, ProbeResult } from './node-ingress.ts'
import { ResponseCounter } from './response-counter.ts'

const TASK_LABEL = 'com.docker.swarm.task.id'

export interface OwnIngressParts {
  /** Of the proxy's files. */
  readonly folder: string
  readonly netnsOf: (networkId: string) => string
  readonly sockets: Pick<NetnsSockets, 'connect'>
  readonly containers: Pick<Engine['containers'], 'inspect'>
  readonly clock: Clock
  readonly logger: Logger
}

/** Probes the HTTP ingress of this host, and reads its access log. It does nothing until it is asked. */
export class OwnIngress implements NodeIngress {
  readonly #parts: OwnIngressParts
  readonly #names: TaskNames
  readonly #newTables = new WorkQueue<'table'>()
  #table: NetworkTable | undefined

  constructor(parts: OwnIngressParts) {
    this.#parts = parts
    this.#names = new TaskNames(parts.folder)
  }

  /** Whether this host has routes to serve. */
  get isLoaded(): boolean {
    return this.#table !== undefined
  }

  get table(): NetworkTable | undefined {
    return this.#table
  }

  /** For one caller. */
  async untilNewTable(signal: AbortSignal): Promise<void> {
    await this.#newTables.ready(signal)
    this.#newTables.take()
  }

  newCounter(): ResponseCounter {
    return new ResponseCounter(new AccessLogFiles(this.#parts.folder), this.#names)
  }

  /** The same proxy; this object learns of the tables that it gets. */
  observe(proxy: IngressProxy): IngressProxy {
    const { clock, logger } = this.#parts
    return {
      apply: async (table, ...others) => {
        this.#names.note(table, clock.nowMs())
        await proxy.apply(table, ...others)
        this.#table = table
        this.#newTables.add('table')
        await this.#names.save().catch((err: unknown) => logger.debug('the names of tasks are not saved', { err }))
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
    const { sockets, netnsOf, clock } = this.#parts
    const first = this.#table
    if (first === undefined)
      throw new ShoalError('unavailable', 'ingress-not-loaded', 'it has not loaded the routes yet')
    const { probeRoutes } = await import('./probe-routes.ts')
    const netns = netnsOf(first.networkId)
    const open = (address: string, port: number): Socket => new Socket({ fd: sockets.connect(netns, address, port) })
    const proxy = { http: 80, https: 443 }
    yield* probeRoutes(request, { table: () => this.#table ?? first, open, proxy, clock }, signal)
  }

  async listeners(task: string): Promise<readonly Listener[]> {
    const { Config, State } = await this.#parts.containers.inspect(task)
    if (Config?.Labels?.[TASK_LABEL] === undefined || !State?.Pid)
      throw new ShoalError('not-found', 'no-such-container', `No such container: ${task}`)
    return listenersOf(State.Pid)
  }

  async traffic(): Promise<NodeTraffic> {
    return countRequests(new AccessLogFiles(this.#parts.folder), this.#parts.clock.nowMs())
  }

  log({ tail, after, ...filter }: LogRequest, signal: AbortSignal): AsyncIterable<NodeLogPart> {
    const sources = { files: new AccessLogFiles(this.#parts.folder), names: this.#names, clock: this.#parts.clock }
    return after === undefined ? lastRequests(sources, filter, tail) : followRequests(sources, filter, after, signal)
  }
}
