import type { FaultyTask } from '../model/ingress-check-json.ts'
import type { NetworkEndpoint, NetworkTable } from '../../../api/generated/dispatcher.ts'
import type { Clock } from '../../../base/clock.ts'
import { parseIp, parseIpSubnet, subnetHas } from '../../../base/ip-address.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { Pipe } from '../../../base/async/pipe.ts'
import type { ProbedRoute, ProbeRequest, ProbeResult } from './node-ingress.ts'
import { askProxy, OWN_ADDRESS, type ProxyAnswer, type ProxyProbeParts } from './probe-proxy.ts'
import type { OpenSocket } from './probe-socket.ts'
import { portFault, protocolFault, type TaskProbeParts } from './probe-task.ts'

const ROUTES_AT_ONCE = 16
/** Of a route, to which one node connects. */
const TASKS_MAX = 10
const NOT_ASKED: ProxyAnswer = { status: 0, error: '', isTimeout: false, durationMs: 0, text: '' }

export interface ProbeParts extends Pick<ProxyProbeParts, 'proxy' | 'timeoutMs'> {
  /** The newest that the proxy has. */
  readonly table: () => NetworkTable
  readonly open: OpenSocket
  readonly clock: Clock
}

/** Requests each route from this node's proxy, and connects to its tasks, which guards and retries would hide. */
export async function* probeRoutes(
  request: ProbeRequest,
  parts: ProbeParts,
  signal: AbortSignal,
): AsyncIterable<ProbeResult> {
  const prober = new RouteProber(request, parts, signal)
  const limiter = new Limiter(ROUTES_AT_ONCE)
  const results = new Pipe<ProbeResult>(ROUTES_AT_ONCE)
  const all = request.routes.map((route, index) =>
    limiter.run(async () => {
      signal.throwIfAborted()
      const result = await prober.probe(route)
      // What an abort has cut short says nothing about the route.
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
  readonly #parts: ProxyProbeParts & TaskProbeParts
  /** Routes of a service share its tasks. */
  readonly #faults = new Map<string, Promise<FaultyTask['Fault'] | undefined>>()
  readonly #tasks = new WeakMap<NetworkTable, ReadonlyMap<string, readonly NetworkEndpoint[]>>()

  constructor(request: ProbeRequest, { table, ...parts }: ProbeParts, signal: AbortSignal) {
    this.#request = request
    this.#table = table
    const names = request.routes.map(({ url }) => new URL(url).hostname.replace(/^www\./, ''))
    const hosts = new Set(names.flatMap(name => [name, `www.${name}`]))
    const expectsHeader = (table().httpIngress?.proxyProtocol ?? []).some(hasOwnAddress)
    this.#parts = { ...parts, signal, hosts, expectsHeader }
  }

  async probe(route: ProbedRoute): Promise<Omit<ProbeResult, 'index'>> {
    const { connectsOnly, turn } = this.#request
    const all = this.#tasksOf(route.service)
    const start = all.length > TASKS_MAX ? (turn * TASKS_MAX) % all.length : 0
    const tried = [...all.slice(start), ...all.slice(0, start)].slice(0, TASKS_MAX)
    const answer = connectsOnly ? NOT_ASKED : await askProxy(new URL(route.url), this.#parts)
    const isInDoubt = !connectsOnly && (answer.address === undefined || answer.status === 400)
    const faults = await Promise.all(tried.map(task => this.#faultOf(task, route, isInDoubt)))
    // A task that an update has stopped meanwhile has no fault.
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
    { port, protocol, url }: ProbedRoute,
    checksProtocol: boolean,
  ): Promise<FaultyTask['Fault'] | undefined> {
    const target = { address: addressOf(task), port }
    const once = (key: string, find: () => Promise<FaultyTask['Fault'] | undefined>): ReturnType<typeof find> => {
      const found = this.#faults.get(key) ?? find()
      this.#faults.set(key, found)
      return found
    }
    const key = `${target.address} ${port}`
    const fault = await once(key, () => portFault(target, this.#parts))
    if (fault !== undefined || !checksProtocol) return fault
    return once(`${key} ${protocol}`, () =>
      protocolFault(target, { protocol, host: new URL(url).hostname }, this.#parts),
    )
  }

  /** Those that get requests. */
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

function hasOwnAddress(addresses: string): boolean {
  const own = parseIp(OWN_ADDRESS)
  if (!addresses.includes('/') || own === undefined) return addresses === OWN_ADDRESS
  return subnetHas(parseIpSubnet(addresses), own)
}
