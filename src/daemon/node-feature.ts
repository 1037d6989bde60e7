import type { Agent } from '../../agent/agent.ts'
import type { RpcClient, RpcDialer } from '../base/rpc.ts'
import type { HttpServer } from '../http/server/http-server.ts'
import type { Route } from '../http/server/route.ts'
import type { SwarmNode } from '../node/swarm-node.ts'
import type { Host } from './host.ts'
import type { NodeAgentParts } from './node-agent.ts'

/** The work of a feature on each node. src/features/node.ts lists them. */
export interface NodeFeature {
  /** A loop that runs from the daemon's start until the signal aborts, in a cluster or not. */
  withDaemon?(deps: DaemonDeps, signal: AbortSignal): Promise<void>
  /** A service that runs while the node is in a cluster. Services start in list order and stop in reverse order. */
  withAgent?(deps: AgentDeps): NodeService
  /** Routes that the daemons of managers call on this node. @param guard throws if task access is turned off */
  routes?(deps: AgentDeps, guard: () => void): readonly Route[]
}

/** Disposal may come without start(). */
export interface NodeService extends AsyncDisposable {
  start(): void
}

export interface DaemonDeps extends Host {
  readonly swarm: SwarmNode
  /** The Engine API, for features that serve it on connections of their own. */
  readonly server: Pick<HttpServer, 'serve'>
  /** This host's manager; undefined if it has none. */
  readonly manager: () => RpcClient | undefined
}

export interface AgentDeps extends NodeAgentParts {
  readonly nodeId: string
  /** Dials managers with this node's certificate. */
  readonly dialer: RpcDialer
  /** Makes an RPC through the agent's connection to its manager. */
  readonly call: Agent['call']
  /** Whether a container belongs to one of the agent's tasks. */
  readonly isOfTask: (containerId: string) => boolean
}
