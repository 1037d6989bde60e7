import type { Node } from '../../../api/generated/objects.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import type { Clock } from '../../../base/clock.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import {
  TRAFFIC_WINDOW_MINUTES,
  trafficKey,
  type IngressRoute,
  type IngressTraffic,
  type RouteTraffic,
} from '../model.ts'
import type { IngressDiagnostics } from '../node/node-ingress.ts'
import type { NodeTraffic } from '../node/proxy/read-access-log.ts'
import { backendNamesOf } from '../node/proxy/route-groups.ts'

const NODE_CONCURRENCY = 32
const TIMEOUT_MS = 10_000

export interface TrafficDeps {
  readonly ingressOf: (nodeId: string) => Pick<IngressDiagnostics, 'traffic'>
  readonly clock: Clock
}

type RouteTrafficSums = RouteTraffic &
  Readonly<Record<'Requests' | 'ClientErrors' | 'ServerErrors' | 'Unanswered', number[]>>

/**
 * Sums the request counts of each route over all nodes.
 * @param nodes the nodes that serve the HTTP ingress
 */
export async function clusterTraffic(
  routes: readonly IngressRoute[],
  nodes: readonly Node[],
  { ingressOf, clock }: TrafficDeps,
  signal: AbortSignal,
): Promise<IngressTraffic> {
  const table = new TrafficTable(routes)
  const unread: string[] = []
  let completeForMs = Infinity
  const limiter = new Limiter(NODE_CONCURRENCY)
  using deadline = new Deadline(clock, TIMEOUT_MS, signal)
  const read = async ({ id, status, description }: Node): Promise<void> => {
    const isAsked = status?.state === 'ready' && !deadline.signal.aborted
    const traffic = isAsked
      ? await ingressOf(id)
          .traffic(deadline.signal)
          .catch(() => undefined)
      : undefined
    if (traffic === undefined) return void unread.push(description?.hostname || id)
    table.add(traffic)
    completeForMs = Math.min(completeForMs, traffic.completeForMs ?? Infinity)
  }
  await Promise.all(nodes.map(node => limiter.run(() => read(node))))
  signal.throwIfAborted()
  return {
    Routes: table.rows(),
    ...(completeForMs < Infinity && { CompleteSince: new Date(clock.nowMs() - completeForMs).toISOString() }),
    UnreadNodes: unread.sort(),
  }
}

class TrafficTable {
  /** Routes by HAProxy backend name. */
  readonly #routes: ReadonlyMap<string, IngressRoute>
  readonly #sums = new Map<string, RouteTrafficSums>()

  constructor(routes: readonly IngressRoute[]) {
    this.#routes = new Map(
      routes.flatMap(route => {
        const names = backendNamesOf(route.Service, { host: route.Host, path: route.Path, exact: route.IsExact })
        return names.map(name => [name, route] as const)
      }),
    )
  }

  add({ backends }: NodeTraffic): void {
    for (const [name, minutes] of Object.entries(backends)) {
      const route = this.#routes.get(name)
      if (route === undefined) continue
      const { Requests, ClientErrors, ServerErrors, Unanswered } = this.#sumsOf(route)
      for (const [age, ...counts] of minutes)
        for (const [column, sums] of [Requests, ClientErrors, ServerErrors, Unanswered].entries()) {
          const at = TRAFFIC_WINDOW_MINUTES - 1 - age
          if (at in sums) sums[at] = (sums[at] ?? 0) + (counts[column] ?? 0)
        }
    }
  }

  rows(): readonly RouteTraffic[] {
    return [...this.#sums.values()]
  }

  #sumsOf({ Host, Path, IsExact }: IngressRoute): RouteTrafficSums {
    const key = trafficKey({ Host, Path, IsExact })
    const zeros = (): number[] => new Array<number>(TRAFFIC_WINDOW_MINUTES).fill(0)
    const sums = this.#sums.get(key) ?? {
      Host,
      Path,
      IsExact,
      Requests: zeros(),
      ClientErrors: zeros(),
      ServerErrors: zeros(),
      Unanswered: zeros(),
    }
    this.#sums.set(key, sums)
    return sums
  }
}
