import type { Agent } from '../../agent/agent.ts'
import type { LocalEngine } from '../../agent/engine/local-engine.ts'
import type { PortProbe } from '../../agent/exec/port-check.ts'
import type { IngressProxy, TaskAssets, VolumeGate } from '../../agent/exec/feature-hooks.ts'
import type { TaskImages, TaskImagesOptions } from '../../agent/exec/pull-image.ts'
import type { NetnsSockets } from '../../agent/kernel/dns-sockets.ts'
import type { Kernel } from '../../agent/kernel/kernel.ts'
import type { NodePort } from '../../agent/node-port/node-port.ts'
import type { AddressSurvey } from '../api/generated/addresses.ts'
import type { DiskPressure, Observation } from '../api/generated/objects.ts'
import type { DeletedData, DiskUsage, SiteReport } from '../api/generated/troubles.ts'
import type { ResourceSteps } from '../api/swarm/load/resource-step.ts'
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import type { Random } from '../base/random.ts'
import type { RpcClient, RpcDialer } from '../base/rpc.ts'
import type { SharedServices } from '../features/node.ts'
import type { HttpServer } from '../http/server/http-server.ts'
import type { Route } from '../http/server/route.ts'
import type { SwarmNode } from '../node/swarm-node.ts'
import type { AuditLog } from './api/audit-log.ts'
import type { DaemonConfig } from './config/daemon-config.ts'
import type { LiveConfig } from './config/live-config.ts'

/** The work of a feature on each node. src/features/node.ts lists them. */
export interface NodeFeature {
  /** A loop that runs from the daemon's start until the signal aborts, in a cluster or not. */
  withDaemon?(deps: DaemonDeps, signal: AbortSignal): Promise<void>
  /** A service that runs while the node is in a cluster. Services start in list order and stop in reverse order. */
  withAgent?(deps: AgentDeps): NodeService
  /** Routes that the daemons of managers call on this node. @param guard throws if task access is turned off */
  routes?(deps: AgentDeps, guard: () => void): readonly Route[]
}

/** A feature's background service on a node. It may be disposed without having been started. */
export interface NodeService extends AsyncDisposable {
  start(): void
}

/** The components of the daemon that features may use, in a cluster or not. */
export interface HostDeps {
  readonly live: LiveConfig
  readonly logger: Logger
  readonly clock: Clock
  readonly random: Random
  readonly kernel: Kernel
  readonly sockets: NetnsSockets
  /** The engine's id, not the node's. */
  readonly id: string
  readonly engine: LocalEngine
  readonly audit: AuditLog
  /** What this host and its tasks use, every 10 s. */
  readonly resources: ResourceSteps
  /** Registers a component for disposal, and returns it. The daemon disposes them in reverse order. */
  readonly own: <T extends AsyncDisposable>(part: T) => T
}

export interface DaemonDeps extends HostDeps, SharedServices {
  readonly swarm: SwarmNode
  /** The Engine API, for features that serve it on connections of their own. */
  readonly server: Pick<HttpServer, 'serve'>
  /** This host's manager; undefined if it has none. */
  readonly manager: () => RpcClient | undefined
}

export interface AgentDeps extends HostDeps, SharedServices {
  readonly config: () => DaemonConfig
  readonly monitorPath: string
  /** This host's manager; undefined if it has none. */
  readonly ownManager: () => RpcClient | undefined
  readonly nodeId: string
  /** Dials managers with this node's certificate. */
  readonly dialer: RpcDialer
  /** Makes an RPC through the agent's connection to its manager. */
  readonly call: Agent['call']
  /** The tasks of services on this node. */
  readonly tasks: Agent['tasks']
  /** Whether a container belongs to one of the agent's tasks. */
  readonly isOfTask: (containerId: string) => boolean
}

/** The components that the daemon needs from features. src/features/node.ts supplies them. */
export interface NodeHooks {
  createSharedServices(deps: HostDeps): SharedServices
  createDiskPressureManager(
    deps: HostDeps & SharedServices,
    member: { readonly swarm: () => SwarmNode; readonly agent: () => Agent | undefined },
  ): DiskPressureControl
  openDashboard(address: NonNullable<DaemonConfig['dashboard']>, deps: DaemonDeps): Promise<Dashboard>
  /** Takes over the ingress proxy that a dead daemon left running, so that end() can stop it. */
  adoptProxy(
    execRoot: string,
    deps: Pick<AgentDeps, 'kernel' | 'monitorPath' | 'clock' | 'logger'>,
  ): AsyncDisposable & Pick<AgentIngress, 'end'>
}

export interface DiskPressureControl {
  readonly pressure: DiskPressure | undefined
  readonly usage: DiskUsage | undefined
  readonly deleted: DeletedData | undefined
  /** Measures the disk once, without cleaning it. */
  resume(): Promise<void>
  run(signal: AbortSignal): Promise<void>
  /** Cleans the disk after a pull has run out of space. @returns whether a retry may succeed */
  makeRoom(): Promise<boolean>
}

export interface Dashboard extends AsyncDisposable {
  /** The dashboard's origin, as `https://HOST:PORT`. */
  origin(): string
}

/** The components that the agent needs from features to run tasks. src/features/agent.ts supplies them. */
export interface AgentHooks {
  createIngress(deps: AgentDeps, managers: () => readonly string[]): AgentIngress
  createImageSources(deps: TransferDeps): ImageSources
  createVolumes(
    deps: TransferDeps,
    images: TaskImages | undefined,
  ): VolumeGate & AsyncDisposable & { start(): Promise<void> }
}

/** Dependencies of the components that transfer data between nodes. */
export interface TransferDeps extends AgentDeps {
  /** The port on which other nodes fetch data from this one. */
  readonly port: NodePort
  /** Returns the agent, which is created after these components. */
  readonly agent: () => Agent
}

/** What the executor needs of the HTTP ingress. */
export interface AgentIngress extends AsyncDisposable {
  readonly proxy: IngressProxy
  readonly assets: TaskAssets
  readonly ports: PortProbe
  /** The state of the ingress, for the node's description. */
  describe(): { readonly httpProblem: string | undefined; readonly httpFaults: readonly string[] }
  siteReport(): SiteReport | undefined
  /** Sends requests through this node's proxy and published ports. @returns one observation for each probe */
  probeAddresses(survey: AddressSurvey, signal: AbortSignal): Promise<readonly Observation[]>
  /**
   * Makes the health endpoint fail, and waits for external load balancers to notice, if there are any and they have
   * another node to send traffic to.
   */
  divertTraffic(): Promise<void>
  /** Stops HAProxy, when the machine shuts down. Disposal leaves it running for the next daemon. */
  end(): Promise<void>
}

/** The sources of images other than registries: the managers and other nodes. */
export interface ImageSources extends AsyncDisposable {
  readonly pullOptions: Pick<TaskImagesOptions, 'pullPushed' | 'detour' | 'copy'>
  /** Serves this node's images to other nodes. The caller starts and disposes it. */
  readonly copies: NodeService
  /** Sets whether builds can pull their base images from the managers. */
  offerToBuilds(isOffered: boolean): void
}
