import type { NetworkEndpoint, NetworkTable } from '../../../api/generated/dispatcher.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { Pipe } from '../../../base/async/pipe.ts'
import type { Clock } from '../../../base/clock.ts'
import type { FaultyTask } from '../model.ts'
import type { RouteToProbe, ProbeRequest, ProbeResult } from './node-ingress.ts'
import { coversLoopback, probeProxy, type ProxyProbeDeps, type ProxyResponse } from './probe-proxy.ts'
import { type OpenSocket } from './probe-socket.ts'
import { portFault, protocolFault, type TaskProbeDeps } from './probe-task.ts'

const ROUTE_CONCURRENCY = 16
/** Maximum tasks per route that one node connects to. */
const PROBED_TASKS_PER_ROUTE_MAX = 10
const SKIPPED_PROBE_RESPONSE: ProxyResponse = { status: 0, error: '', isTimeout: false, durationMs: 0, text: '' }

interface ProbeDeps extends Pick<ProxyProbeDeps, 'proxy' | 'timeoutMs'> {
  /** Returns the latest network table applied to the proxy. */
  readonly table: () => NetworkTable
  readonly open: OpenSocket
  readonly clock: Clock
}

/**
 * Requests each route through the local proxy. Also connects to the route's tasks directly, since access control and
 * retries would hide broken tasks.
 */
export async function* probeRoutes(
  request: ProbeRequest,
  deps: ProbeDeps,
  signal: AbortSignal,
): AsyncIterable<ProbeResult> {
  const prober = new RouteProber(request, deps, signal)
  const limiter = new Limiter(ROUTE_CONCURRENCY)
  const results = new Pipe<ProbeResult>(ROUTE_CONCURRENCY)
  const all = request.routes.map((route, index) =>
    limiter.run(async () => {
      signal.throwIfAborted()
      const result = await prober.probe(route)
      // Discard the result of an aborted probe, which says nothing about the route.
      signal.throwIfAborted()
      await results.put({ ...result, index })
    }),
  )
  Promise.all(all).then(
    () => results.close(),
    (error: unknown) => results.fail(error),
  )
  yield* results
}

class RouteProber {
  readonly #request: ProbeRequest
  readonly #table: () => NetworkTable
  readonly #deps: ProxyProbeDeps & TaskProbeDeps
  /** Cached results of task probes, since the routes of a service share its tasks. */
  readonly #faults = new Map<string, Promise<FaultyTask['Fault'] | undefined>>()
  readonly #tasks = new WeakMap<NetworkTable, ReadonlyMap<string, readonly NetworkEndpoint[]>>()

  constructor(request: ProbeRequest, { table, ...deps }: ProbeDeps, signal: AbortSignal) {
    this.#request = request
    this.#table = table
    const names = request.routes.map(({ url }) => new URL(url).hostname.replace(/^www\./, ''))
    const hosts = new Set(names.flatMap(name => [name, `www.${name}`]))
    const expectsHeader = (table().httpIngress?.proxyProtocol ?? []).some(coversLoopback)
    this.#deps = { ...deps, signal, hosts, expectsHeader }
  }

  async probe(route: RouteToProbe): Promise<Omit<ProbeResult, 'index'>> {
    const { connectsOnly, turn } = this.#request
    const all = this.#tasksOf(route.service)
    const start = all.length > PROBED_TASKS_PER_ROUTE_MAX ? (turn * PROBED_TASKS_PER_ROUTE_MAX) % all.length : 0
    const tried = [...all.slice(start), ...all.slice(0, start)].slice(0, PROBED_TASKS_PER_ROUTE_MAX)
    const answer = connectsOnly ? SKIPPED_PROBE_RESPONSE : await probeProxy(new URL(route.url), this.#deps)
    const checksProtocol = !connectsOnly && (answer.address === undefined || answer.status === 400)
    const faults = await Promise.all(tried.map(task => this.#faultOf(task, route, checksProtocol)))
    // Ignore tasks that a rolling update stopped during the probe.
    const now = this.#tasksOf(route.service)
    const task = [...now, ...all].find(each => addressOf(each) === answer.address)
    return {
      ...{ Status: answer.status, Error: answer.error, IsTimeout: answer.isTimeout, DurationMs: answer.durationMs },
      Task: task?.names[0] ?? answer.address ?? '',
      Message: answer.address === undefined && answer.status >= 500 ? (answer.text.split('\n')[0] ?? '') : '',
      Certificate: answer.certificate,
      Redirects: answer.redirects,
      TasksTried: tried.length,
      FaultyTasks: tried.flatMap(({ taskId, names, nodeId }, at) => {
        const Fault = now.some(each => each.taskId === taskId) ? faults[at] : undefined
        return Fault === undefined ? [] : [{ Name: names[0] ?? taskId, NodeID: nodeId, Fault }]
      }),
    }
  }

  async #faultOf(
    task: NetworkEndpoint,
    { port, protocol, url }: RouteToProbe,
    checksProtocol: boolean,
  ): Promise<FaultyTask['Fault'] | undefined> {
    const target = { address: addressOf(task), port }
    const once = (key: string, find: () => Promise<FaultyTask['Fault'] | undefined>): ReturnType<typeof find> => {
      const found = this.#faults.get(key) ?? find()
      this.#faults.set(key, found)
      return found
    }
    const key = `${target.address} ${port}`
    const fault = await once(key, () => portFault(target, this.#deps))
    if (fault !== undefined || !checksProtocol) return fault
    return once(`${key} ${protocol}`, () =>
      protocolFault(target, { protocol, host: new URL(url).hostname }, this.#deps),
    )
  }

  /** The service's tasks that receive traffic. */
  #tasksOf(service: string): readonly NetworkEndpoint[] {
    const table = this.#table()
    const tasks = this.#tasks.get(table) ?? servingTasks(table)
    this.#tasks.set(table, tasks)
    return tasks.get(service) ?? []
  }
}

function servingTasks({ services, endpoints }: NetworkTable): ReadonlyMap<string, readonly NetworkEndpoint[]> {
  const byAddress = new Map(endpoints.map(endpoint => [addressOf(endpoint), endpoint]))
  return new Map(
    services.map(({ name, backends, backends6 }) => [
      name,
      (backends.length > 0 ? backends : backends6).flatMap(address => byAddress.get(address) ?? []),
    ]),
  )
}

function addressOf({ address, address6 = '' }: NetworkEndpoint): string {
  return address || address6
}
