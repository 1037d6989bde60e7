import { ShoalError } from '../../../base/errors.ts'
import { askNode } from '../../../daemon/task-access/ask-node.ts'
import { list, object, STRINGS } from '../../../http/json/shape.ts'
import { json, type Reply } from '../../../http/server/reply.ts'
import { route, type Route } from '../../../http/server/route.ts'
import type { TaskAccessBackend } from '../../../http/task-access/task-access-backend.ts'
import type { IngressProbeResult } from '../model.ts'
import type { LogPosition } from './proxy/access-log-files.ts'
import type { LogFilter, NodeLogBatch, NodeTraffic } from './proxy/read-access-log.ts'

const PROBE_REQUEST_SHAPE = object({
  routes: list(object({ url: 'string', service: 'string', port: 'integer', protocol: 'string' })),
  connectsOnly: 'boolean',
  turn: 'integer',
})
const LOG_REQUEST_SHAPE = object({
  target: 'string',
  statuses: STRINGS,
  services: STRINGS,
  sinceMs: 'number',
  untilMs: 'number',
  tail: 'integer',
  after: object({ file: 'integer', offset: 'integer' }),
})

/** Diagnostics of one node's ingress. A manager calls its own node directly, and others over the task access relay. */
export interface IngressDiagnostics {
  /**
   * Probes routes, and yields the results as they complete, in any order.
   * @throws ShoalError `ingress-not-loaded` (unavailable)
   */
  probe(request: ProbeRequest, signal: AbortSignal): AsyncIterable<ProbeResult>
  /** The TCP sockets on which a task of this node listens. */
  listeners(task: string, signal: AbortSignal): Promise<readonly ListeningSocket[]>
  log(request: LogRequest, signal: AbortSignal): AsyncIterable<NodeLogBatch>
  traffic(signal: AbortSignal): Promise<NodeTraffic>
}

export interface ProbeRequest {
  readonly routes: readonly RouteToProbe[]
  /** Only connect to the tasks: no application gets a request. */
  readonly connectsOnly: boolean
  /** The node's index among the probing nodes, so that each node samples different tasks of a large service. */
  readonly turn: number
}

/** A route to probe. Has no address: a node connects only to its local proxy and to tasks in its own network table. */
export interface RouteToProbe {
  readonly url: string
  readonly service: string
  readonly port: number
  readonly protocol: string
}

export interface ProbeResult extends Omit<IngressProbeResult, 'Node' | 'URL' | 'Service'> {
  /** Index of the route in `ProbeRequest.routes`. */
  readonly index: number
}

export interface ListeningSocket {
  readonly address: string
  readonly port: number
}

/** Asks for the last `tail` log entries, newest first; or, with `after`, to follow the log from that position. */
export interface LogRequest extends LogFilter {
  readonly tail: number
  readonly after?: LogPosition
}

/**
 * The HTTP routes that expose a node's IngressDiagnostics to managers. `createNodeIngressLookup` is the client.
 * @param guard throws if managers may not inspect this node's containers
 */
export function ingressDiagnosticsRoutes(local: IngressDiagnostics, guard: () => void): readonly Route[] {
  // With `progress`, an error is sent as the last line of the stream.
  const lines = (values: AsyncIterable<unknown>): Reply => ({ kind: 'lines', values, progress: true })
  return [
    route('POST', '/shoal/ingress/probe', async request =>
      lines(local.probe(await request.json<ProbeRequest>(PROBE_REQUEST_SHAPE), request.signal)),
    ),
    route('POST', '/shoal/ingress/log', async request =>
      lines(local.log(await request.json<LogRequest>(LOG_REQUEST_SHAPE), request.signal)),
    ),
    route('POST', '/shoal/ingress/traffic', async request => json(await local.traffic(request.signal))),
    route('POST', '/shoal/ingress/listeners', async request => {
      guard()
      const { task } = await request.json<{ readonly task: string }>(object({ task: 'string' }))
      return json(await local.listeners(task, request.signal))
    }),
  ]
}

/** Returns a client for a node's ingress. Failed calls throw `node-too-old` (Shoal 0.1.0) or `node-unreachable`. */
export type NodeIngressLookup = (nodeId: string) => IngressDiagnostics

export function createNodeIngressLookup(
  taskAccess: Pick<TaskAccessBackend, 'find' | 'self'>,
  local: IngressDiagnostics,
): NodeIngressLookup {
  return nodeId => {
    if (taskAccess.self()?.nodeId === nodeId) return local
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
        for await (const listeners of ask<readonly ListeningSocket[]>('listeners', { task }, signal)) return listeners
        return []
      },
    }
  }
}
