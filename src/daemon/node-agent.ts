import { cpus, hostname, machine, totalmem } from 'node:os'
import { join } from 'node:path'
import { Agent } from '../../agent/agent.ts'
import type { Drivers } from '../../agent/engine/drivers.ts'
import type { Engine } from '../../agent/engine/engine.ts'
import type { LocalEngine } from '../../agent/engine/local-engine.ts'
import { EngineExecutor } from '../../agent/exec/engine-executor.ts'
import { HttpIngress } from '../features/ingress/node/proxy/http-ingress.ts'
import { IngressFiles } from '../features/ingress/node/proxy/ingress-files.ts'
import { nodeDescription } from '../../agent/exec/node-description.ts'
import { TaskImages } from '../../agent/exec/pull-image.ts'
import { NodePort } from '../../agent/node-port/node-port.ts'
import type { PlainAttachments } from '../../agent/exec/plain-attachments.ts'
import type { DiskPressure, NodeDescription, NodeEncryption } from '../api/generated/objects.ts'
import type { GenericResource } from '../api/generated/specs.ts'
import { UPDATES_RPC } from '../api/generated/methods.ts'
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import { poll } from '../base/async/poll.ts'
import { TaskGroup } from '../base/async/task-group.ts'
import type { Random } from '../base/random.ts'
import type { RpcClient } from '../base/rpc.ts'
import type { KvStore } from '../base/storage.ts'
import type { NetnsSockets } from '../../agent/kernel/dns-sockets.ts'
import type { Kernel } from '../../agent/kernel/kernel.ts'
import { ChallengeServer } from '../../agent/network/dns/challenge-server.ts'
import { toHost } from '../../agent/kernel/id-mapping.ts'
import { FULL_VERSION } from '../base/version.ts'
import { hostLinks } from '../node/host-links.ts'
import { MemoryFiles } from '../platform/files/memory-files.ts'
import type { DaemonConfig } from './config/daemon-config.ts'
import type { NodeAgent, NodeAgentOptions } from '../node/swarm-node-parts.ts'
import type { AuditLog } from './api/audit-log.ts'
import type { DiskKeeper } from '../features/disk-cleanup/node/disk-keeper.ts'
import type { SelfCheck } from './doctor/self-check.ts'
import { DashboardDoor } from '../features/ingress/node/dashboard-door.ts'
import { DashboardHop } from '../features/ingress/node/dashboard-hop.ts'
import { withDnsChallenges } from '../features/ingress/node/dns-challenges.ts'
import { ingressPlaces } from '../features/ingress/node/ingress-places.ts'
import { nodeIngressRoutes } from '../features/ingress/node/node-routes.ts'
import type { OwnIngress } from '../features/ingress/node/own-ingress.ts'
import { portProbe } from '../features/ingress/node/port-probe.ts'
import { reportResponses } from '../features/ingress/node/report-responses.ts'
import type { LoadSampler } from './load/load-sampler.ts'
import type { NodeLogs } from '../features/log-retention/node/node-logs.ts'
import { nodeLogRoutes } from '../features/log-retention/node/node-routes.ts'
import { nodeVolumeFileRoutes } from '../features/volumes/node/volume-file-routes.ts'
import { createNodeCsi } from './node-csi.ts'
import { nodePortForwardRoute } from '../features/port-forward/node/node-routes.ts'
import type { HostBuilds } from '../features/cluster-images/node/host-builds.ts'
import { PreviewSweeper } from '../features/previews/node.ts'
import type { ImageBlobs } from '../features/cluster-images/node/image-blobs.ts'
import { ImageReplicator } from '../features/cluster-images/node/image-replicator.ts'
import { nodeBuildRoutes } from '../features/cluster-images/node/node-routes.ts'
import { PushedImagePuller } from '../features/cluster-images/node/pushed-image-puller.ts'
import { LayerSharing } from '../features/layer-sharing/node/layer-sharing.ts'
import { createTaskApi } from './task-access/task-api.ts'
import { startNodeReporter } from './troubles/node-reporter.ts'
import { createVolumeKeeper, type VolumeKeeperParts } from '../features/volumes/node/create-volume-keeper.ts'

const READY_POLL_MS = 20
/** Short, because a report of responses is soon outdated. */
const REPORT_TIMEOUT_MS = 2_000

/** Dependencies of a node agent. */
export interface NodeAgentParts {
  readonly engine: Pick<
    LocalEngine,
    | keyof Engine
    | 'idMapping'
    | 'imageStore'
    | 'findDrivers'
    | 'pullFrom'
    | 'downloadPaths'
    | 'plugins'
    | 'volumeArchives'
  > &
    VolumeKeeperParts['engine']
  readonly kernel: Kernel
  readonly sockets: NetnsSockets
  readonly monitorPath: string
  readonly audit?: AuditLog
  readonly attachments: PlainAttachments
  readonly selfCheck: SelfCheck
  readonly imageBlobs: ImageBlobs
  readonly builds: HostBuilds
  readonly ingress: OwnIngress
  readonly ownLogs: NodeLogs
  readonly sampler: Pick<LoadSampler, 'latest' | 'history'>
  /** This host's manager; undefined if it has none. */
  readonly ownManager: () => RpcClient | undefined
  /** Called with the agent once it exists, and without one when it ends. */
  readonly onAgent?: (agent: Agent | undefined) => void
  readonly config: () => DaemonConfig
  /** Why this host has no room for containers; undefined if it has. */
  readonly diskProblem: () => string | undefined
  /** Why the last scheduled backup of the cluster failed; empty if it did not. */
  readonly backupFailure: () => string
  readonly diskKeeper: Pick<DiskKeeper, 'pressure' | 'usage' | 'deleted' | 'makeRoom'>
  /** Tasks and their statuses; owned by the caller. */
  readonly kv: KvStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** Connects this host's agent with its engine. */
export async function createNodeAgent(parts: NodeAgentParts, options: NodeAgentOptions): Promise<NodeAgent> {
  const { engine, attachments, config, kv, clock, random, logger } = parts
  const files = new MemoryFiles({
    folder: join(config().execRoot, 'task-files'),
    mounts: parts.kernel.mounts,
    ownerOnHost: owner => (engine.idMapping === undefined ? owner : toHost(engine.idMapping, owner)),
  })
  const proxy = createHttpIngress(config().execRoot, parts)
  const challenges = new ChallengeServer({ clock })
  const { nodeId } = options.state
  const managers = (): readonly string[] => [agent.state.managerAddress, ...known.map(({ addr }) => addr)]
  const hop = new DashboardHop({ dialer: options.dialer, managers, clock, logger })
  const door = new DashboardDoor({ ...parts, ...ingressPlaces(config().execRoot), connect: () => hop.connect() })
  const holders = { nodeId, dialer: options.dialer, blobs: parts.imageBlobs, random, logger }
  const puller: PushedImagePuller = new PushedImagePuller({
    ...holders,
    call: (method, request, callOptions) => agent.call(method, request, callOptions),
    pullFrom: engine.pullFrom,
  })
  const replicator = new ImageReplicator({ ...holders, clock, manager: parts.ownManager })
  const pullPushed = (image: string, isHere: boolean): Promise<boolean> => puller.pull(image, isHere)
  const cleaning = {
    noteUse: (id: string) => engine.imageStore.marks.touch(id),
    makeRoom: () => parts.diskKeeper.makeRoom(),
  }
  const port = new NodePort(options.dataAddress)
  const sharing: LayerSharing = new LayerSharing({
    ...parts,
    port,
    files: { layers: engine.imageStore.layers, downloadPaths: engine.downloadPaths },
    isOn: () => config().swarmShareLayers,
    call: (...call) => agent.call(...call),
  })
  // As in dockerd: with this variable set, the agent pulls no images.
  const images =
    process.env['DOCKER_SERVICE_PREFER_OFFLINE_IMAGE'] === '1'
      ? undefined
      : new TaskImages({
          images: engine.images,
          pullPushed,
          detour: pull => sharing.detour(pull),
          cleaning,
          clock,
          logger,
        })
  const volumes = createVolumeKeeper({
    ...parts,
    ...options,
    nodeId,
    port,
    config: config(),
    agent: () => agent,
    images,
  })
  const previews = new PreviewSweeper({ ...parts, call: (...call) => agent.call(...call) })
  const csi = await createNodeCsi(parts, options.dialer, (): string => agent.state.managerAddress)
  const executor = new EngineExecutor({
    wrapController: (task, controller) => csi.wrapController(task, controller),
    engine,
    proxy: withDnsChallenges(door.observe(parts.ingress.observe(proxy)), challenges),
    ports: portProbe({ ...parts, ...ingressPlaces(config().execRoot) }),
    attachments,
    volumes,
    clock,
    logger,
    ...(images === undefined ? {} : { images }),
    files,
    describe: async () =>
      csi.describe(
        describe(config(), await engine.findDrivers(), {
          ...options,
          encryption: engine.networks.encryption?.(),
          pathMtu: engine.networks.pathMtu?.(),
          httpProblem: proxy.problem,
          httpFaults: [...proxy.faults, ...challenges.faults],
          diskProblem: parts.diskProblem() ?? agent.storeProblem,
          diskPressure: parts.diskKeeper.pressure,
        }),
      ),
  })
  let known = options.state.managers
  const isOfTask = (containerId: string): boolean => agent.hasContainer(containerId)
  const api = createTaskApi({
    containers: engine.containers,
    audit: parts.audit,
    execs: engine.execs,
    events: engine.events,
    nodeId,
    hostname: hostname(),
    isOfTask,
    isAllowed: () => config().swarmTaskAccess,
    ownLoad: (keys, range) => parts.sampler.history(keys, range),
    routes: guard => [
      ...nodeIngressRoutes(parts.ingress, guard),
      ...nodeLogRoutes(parts.ownLogs),
      ...nodeVolumeFileRoutes(engine, guard),
      ...nodeBuildRoutes(parts.builds, engine.imageStore, guard),
      nodePortForwardRoute(parts, { guard, isOfTask }),
    ],
    examine: engine.networks.examine?.bind(engine.networks),
    clock,
    logger,
  })
  const nodeReporter = startNodeReporter({
    ...parts,
    processes: parts.kernel.processes,
    execRoot: config().execRoot,
    hasIngress: () => parts.ingress.isLoaded,
  })
  const agent: Agent = new Agent({
    nodeReporter,
    clock,
    random,
    logger,
    executor,
    kv,
    dialer: options.dialer,
    nodeId,
    serve: api.serve,
    load: () => parts.sampler.latest,
    managers: options.state.managers.map(({ addr }) => addr),
    tlsInfo: options.tlsInfo,
    events: {
      onNode: options.onNode,
      onRootCa: options.onRootCa,
      onIssuer: options.onIssuer,
      onManagers: managers => {
        known = managers.map(({ nodeId, addr }) => ({ nodeId, addr }))
        options.onManagers(known)
      },
    },
  })
  const reports = new TaskGroup(logger)
  attachments.connect(agent)
  parts.builds.connect(puller)
  parts.onAgent?.(agent)
  return {
    start: async () => {
      await volumes.start()
      await agent.start()
      replicator.start()
      reports.run('report the responses of tasks', stop =>
        reportResponses(
          {
            ...parts,
            send: (tasks, signal) =>
              agent.call(UPDATES_RPC.reportResponses, { tasks }, { signal, timeoutMs: REPORT_TIMEOUT_MS }),
          },
          stop,
        ),
      )
      previews.start()
      parts.selfCheck.start(() => known.filter(manager => manager.nodeId !== nodeId).map(({ addr }) => addr))
    },
    untilReady: async signal => {
      await poll(() => agent.state.isConnected, { clock, signal, intervalMs: READY_POLL_MS })
    },
    get isConnected() {
      return agent.state.isConnected
    },
    get refusal() {
      return agent.state.refusal
    },
    useManagers: async addresses => agent.useManagers(addresses),
    reportTlsInfo: () => agent.reportTlsInfo(),
    removeTasks: async () => {
      await agent.removeTasks()
      await csi.leave()
    },
    goDown: async () => {
      await agent.goDown()
      await csi.goDown()
      await proxy.end()
    },
    async [Symbol.asyncDispose]() {
      await reports[Symbol.asyncDispose]()
      await nodeReporter[Symbol.asyncDispose]()
      await parts.selfCheck[Symbol.asyncDispose]()
      await replicator[Symbol.asyncDispose]()
      await previews[Symbol.asyncDispose]()
      await volumes[Symbol.asyncDispose]()
      attachments.connect(undefined)
      parts.builds.connect(undefined)
      parts.onAgent?.(undefined)
      await agent[Symbol.asyncDispose]()
      await csi[Symbol.asyncDispose]()
      puller[Symbol.dispose]()
      sharing[Symbol.dispose]()
      await api[Symbol.asyncDispose]()
      await executor[Symbol.asyncDispose]()
      await proxy[Symbol.asyncDispose]()
      challenges[Symbol.dispose]()
      door[Symbol.dispose]()
      await hop[Symbol.asyncDispose]()
    },
  }
}

/** The HTTP ingress of this host, as its last daemon left it. */
export function createHttpIngress(
  execRoot: string,
  { kernel, monitorPath, clock, logger }: Pick<NodeAgentParts, 'kernel' | 'monitorPath' | 'clock' | 'logger'>,
): HttpIngress {
  const { folder, netnsOf } = ingressPlaces(execRoot)
  return new HttpIngress({
    kernel,
    files: new IngressFiles(folder, kernel.mounts),
    monitorPath,
    netnsOf,
    clock,
    logger,
  })
}

function describe(
  config: DaemonConfig,
  drivers: Drivers,
  options: Pick<NodeAgentOptions, 'dataAddress' | 'tlsInfo'> & {
    readonly encryption: NodeEncryption | undefined
    readonly pathMtu: number | undefined
    readonly httpProblem: string | undefined
    readonly httpFaults: readonly string[]
    readonly diskProblem: string | undefined
    readonly diskPressure: DiskPressure | undefined
  },
): NodeDescription {
  return nodeDescription({
    hostname: hostname(),
    architecture: machine(),
    cpus: cpus().length,
    memoryBytes: totalmem(),
    engineVersion: FULL_VERSION,
    drivers,
    dataAddress: options.dataAddress(),
    links: hostLinks(options.dataAddress(), options.pathMtu),
    engineLabels: Object.fromEntries(
      config.labels.map(label => [label.slice(0, label.indexOf('=')), label.slice(label.indexOf('=') + 1)]),
    ),
    genericResources: genericResources(config.nodeGenericResources),
    tlsInfo: options.tlsInfo(),
    encryption: options.encryption,
    httpProblem: options.httpProblem,
    httpFaults: options.httpFaults,
    diskProblem: options.diskProblem,
    diskPressure: options.diskPressure,
  })
}

/** "gpu=2" is a count, "gpu=UUID-1" one of a named set. */
function genericResources(texts: readonly string[]): readonly GenericResource[] {
  return texts.map(text => {
    const at = text.indexOf('=')
    const [kind, value] = [text.slice(0, at), text.slice(at + 1)]
    return /^\d+$/.test(value) ? { kind, discrete: Number(value) } : { kind, named: value }
  })
}
