import type { Node } from '../../../api/generated/objects.ts'
import { isIngressNode } from '../../../api/swarm/http/ingress-settings.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import type { ProxyReport } from '../model.ts'
import type { CheckDeps } from './check-routes.ts'
import type { IngressObjects } from './status.ts'

const TIMEOUT_MS = 5_000
const NODE_CONCURRENCY = 64
/** A probe of no routes sends no request, and fails unless the node's proxy has loaded its routes. */
const EMPTY_PROBE = { routes: [], connectsOnly: true, turn: 0 }

/** Asks the ingress nodes whether their proxies run. A failure reaches a node's description only after some seconds. */
export async function readProxies(
  { nodes, cluster }: Pick<IngressObjects, 'nodes' | 'cluster'>,
  { ingressOf, clock }: CheckDeps,
  signal: AbortSignal,
): Promise<readonly ProxyReport[]> {
  using deadline = new Deadline(clock, TIMEOUT_MS, signal)
  const ask = async ({ id, description }: Node): Promise<ProxyReport> => {
    const Hostname = description?.hostname || id
    if (description?.httpProblem) return { Hostname, State: 'failed', Problem: description.httpProblem }
    try {
      for await (const _ of ingressOf(id).probe(EMPTY_PROBE, deadline.signal));
    } catch (error) {
      signal.throwIfAborted()
      // A node that is too old to be asked reports only failures.
      if (!hasCode(error, 'node-too-old'))
        return {
          Hostname,
          State: 'unconfirmed',
          Problem: deadline.hasExpired ? 'it does not answer' : messageOf(error),
        }
    }
    return { Hostname, State: 'serving', Problem: '' }
  }
  const limiter = new Limiter(NODE_CONCURRENCY)
  const ready = nodes.filter(node => isIngressNode(cluster, node) && node.status?.state === 'ready')
  return await Promise.all(ready.map(node => limiter.run(() => ask(node))))
}
