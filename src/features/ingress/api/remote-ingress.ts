import type { NodeTraffic } from '../node/proxy/count-requests.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { TaskAccessBackend } from '../../../http/task-access/task-access-backend.ts'
import { askNode } from '../../../daemon/task-access/ask-node.ts'
import type { Listener, NodeIngress } from '../node/node-ingress.ts'

/** The ingress of a node, by its id. Calls throw `node-too-old` for a node of 0.1.0, else `node-unreachable`. */
export type IngressOf = (nodeId: string) => NodeIngress

export function ingressOfNodes(taskAccess: Pick<TaskAccessBackend, 'find' | 'self'>, own: NodeIngress): IngressOf {
  return nodeId => {
    if (taskAccess.self()?.nodeId === nodeId) return own
    const ask = <T>(name: string, body: object, signal: AbortSignal): AsyncIterable<T> =>
      askNode(taskAccess, nodeId, { path: `/shoal/ingress/${name}`, body }, signal)
    return {
      probe: (request, signal) => ask('probe', request, signal),
      log: (request, signal) => ask('log', request, signal),
      traffic: async signal => {
        for await (const traffic of ask<NodeTraffic>('traffic', {}, signal)) return traffic
        throw new ShoalError('unavailable', 'node-unreachable', 'it answered nothing')
      },
      listeners: async (task, signal) => {
        for await (const listeners of ask<readonly Listener[]>('listeners', { task }, signal)) return listeners
        return []
      },
    }
  }
}
