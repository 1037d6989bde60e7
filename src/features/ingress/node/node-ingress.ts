import type { LogPosition } from './proxy/access-log-files.ts'
import type { NodeTraffic } from './proxy/count-requests.ts'
import type { LogFilter, NodeLogPart } from './proxy/read-access-log.ts'
import type { IngressAnswer } from '../model/ingress-check-json.ts'

/** What managers ask a node about its HTTP ingress: this host directly, others through task access. */
export interface NodeIngress {
  /** Results come as they are ready, in any order. @throws ShoalError `ingress-not-loaded` (unavailable) */
  probe(request: ProbeRequest, signal: AbortSignal): AsyncIterable<ProbeResult>
  /** The TCP sockets on which a task of this node listens. */
  listeners(task: string, signal: AbortSignal): Promise<readonly Listener[]>
  log(request: LogRequest, signal: AbortSignal): AsyncIterable<NodeLogPart>
  traffic(signal: AbortSignal): Promise<NodeTraffic>
}

export interface ProbeRequest {
  readonly routes: readonly ProbedRoute[]
  /** Only connect to the tasks: no application gets a request. */
  readonly connectsOnly: boolean
  /** The node's number among those that are asked: of many tasks, each node tries others. */
  readonly turn: number
}

/** It names no address: a node connects only to its own proxy, and to the tasks that its table has for the service. */
export interface ProbedRoute {
  readonly url: string
  readonly service: string
  readonly port: number
  readonly protocol: string
}

export interface ProbeResult extends Omit<IngressAnswer, 'Node' | 'URL' | 'Service'> {
  /** Of the route in the request. */
  readonly index: number
}

export interface Listener {
  readonly address: string
  readonly port: number
}

/** The last `tail` requests, the newest first; with `after`, those that follow it, without an end. */
export interface LogRequest extends LogFilter {
  readonly tail: number
  readonly after?: LogPosition
}
