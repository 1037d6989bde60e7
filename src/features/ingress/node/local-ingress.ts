import { readFile } from 'node:fs/promises'
import { Socket } from 'node:net'
import { endianness } from 'node:os'
import { join } from 'node:path'
import type { Engine } from '../../../../agent/engine/engine.ts'
import type { IngressProxy } from '../../../../agent/exec/ingress-proxy.ts'
import type { NetnsSockets } from '../../../../agent/kernel/dns-sockets.ts'
import { SANDBOX_PREFIX } from '../../../../agent/network/overlay/overlays.ts'
import type { NetworkTable } from '../../../api/generated/dispatcher.ts'
import { WorkQueue } from '../../../base/async/work-queue.ts'
import type { Clock } from '../../../base/clock.ts'
import { ShoalError } from '../../../base/errors.ts'
import { ipOfBytes } from '../../../base/ip-address.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Listener, LogRequest, NodeIngress, ProbeRequest, ProbeResult } from './node-ingress.ts'
import { AccessLogFiles } from './proxy/access-log-files.ts'
import {
  countRequests,
  followRequests,
  lastRequests,
  type NodeLogBatch,
  type NodeTraffic,
} from './proxy/read-access-log.ts'
import { TaskNames } from './proxy/task-names.ts'
import { ResponseCounter } from './report-responses.ts'

const TASK_LABEL = 'com.docker.swarm.task.id'

const LISTENERS_MAX = 20
/** The address of a row of /proc/net/tcp whose state is LISTEN. */
const LISTENING = /^ *\d+: ([0-9A-F]+):([0-9A-F]{4}) \S+ 0A /gm
/** Where containers find the daemon's name server. */
const NAME_SERVER = '127.0.0.11'

interface LocalIngressDeps {
  /** Of the proxy's files. */
  readonly folder: string
  readonly netnsOf: (networkId: string) => string
  readonly sockets: Pick<NetnsSockets, 'connect'>
  readonly containers: Pick<Engine['containers'], 'inspect'>
  readonly clock: Clock
  readonly logger: Logger
}

/** Probes the HTTP ingress of this host, and reads its access log. It does nothing until it is asked. */
export class LocalIngress implements NodeIngress {
  readonly #deps: LocalIngressDeps
  readonly #names: TaskNames
  readonly #newTables = new WorkQueue<'table'>()
  #table: NetworkTable | undefined

  constructor(deps: LocalIngressDeps) {
    this.#deps = deps
    this.#names = new TaskNames(deps.folder)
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
    return new ResponseCounter(new AccessLogFiles(this.#deps.folder), this.#names)
  }

  /** The same proxy; this object learns of the tables that it gets. */
  observe(proxy: IngressProxy): IngressProxy {
    const { clock, logger } = this.#deps
    return {
      apply: async (table, ...others) => {
        this.#names.record(table, clock.nowMs())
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

  async listeners(task: string): Promise<readonly Listener[]> {
    const { Config, State } = await this.#deps.containers.inspect(task)
    if (Config?.Labels?.[TASK_LABEL] === undefined || !State?.Pid)
      throw new ShoalError('not-found', 'no-such-container', `No such container: ${task}`)
    return listenersOf(State.Pid)
  }

  async traffic(): Promise<NodeTraffic> {
    return countRequests(new AccessLogFiles(this.#deps.folder), this.#deps.clock.nowMs())
  }

  log({ tail, after, ...filter }: LogRequest, signal: AbortSignal): AsyncIterable<NodeLogBatch> {
    const sources = { files: new AccessLogFiles(this.#deps.folder), names: this.#names, clock: this.#deps.clock }
    return after === undefined ? lastRequests(sources, filter, tail) : followRequests(sources, filter, after, signal)
  }
}

/** The folder of a host's proxy, and the network namespace in which it runs. */
export function ingressPaths(execRoot: string): {
  readonly folder: string
  readonly netnsOf: (networkId: string) => string
} {
  return {
    folder: join(execRoot, 'http-ingress'),
    netnsOf: networkId => join(execRoot, 'netns', `${SANDBOX_PREFIX}${networkId}`),
  }
}

/** The TCP sockets that listen in the network namespace of a process. */
export async function listenersOf(pid: number): Promise<readonly Listener[]> {
  // A kernel without IPv6 has no second file.
  const tables = await Promise.all([
    readFile(`/proc/${pid}/net/tcp`, 'latin1'),
    readFile(`/proc/${pid}/net/tcp6`, 'latin1').catch(() => ''),
  ])
  return [...tables.join('\n').matchAll(LISTENING)]
    .map(([, address = '', port = '']) => {
      const words = Buffer.from(address, 'hex')
      return { address: ipOfBytes(endianness() === 'LE' ? words.swap32() : words), port: parseInt(port, 16) }
    })
    .filter(({ address }) => address !== NAME_SERVER)
    .sort((a, b) => a.port - b.port)
    .slice(0, LISTENERS_MAX)
}
