import { mkdirSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ApiSocket } from '../../agent/engine/container/create/bind-sources.ts'
import type { ContainerDefaults } from '../../agent/engine/container/create/container-defaults.ts'
import { createDeferred } from '../../agent/engine/runtime/deferred.ts'
import { LocalBuilder } from '../../agent/build/local-builder.ts'
import { createLocalEngine, type LocalEngine } from '../../agent/engine/local-engine.ts'
import { createLocalNetworks } from '../../agent/network/create-local-networks.ts'
import { DEFAULT_REGISTRY_CONFIG, type RegistryConfig } from '../../agent/engine/registry/registry-config.ts'
import { PlainAttachments } from '../../agent/exec/plain-attachments.ts'
import type { Kernel } from '../../agent/kernel/kernel.ts'
import { createLinuxKernel } from '../../agent/kernel/linux/linux-kernel.ts'
import { createLinuxNetworkKernel } from '../../agent/kernel/linux/linux-network-kernel.ts'
import { ShoalError, messageOf } from '../base/errors.ts'
import { createHexId } from '../base/ids.ts'
import type { Logger } from '../base/logger.ts'
import { createApiServer } from '../http/api-server.ts'
import { clusterInfoToJson } from '../http/convert/cluster.ts'
import { CryptoRandom } from '../platform/clock/crypto-random.ts'
import { SystemClock } from '../platform/clock/system-clock.ts'
import { BLOB_FOLDER, BlobFolder } from '../platform/files/blob-folder.ts'
import { V8Heap } from '../platform/processes/buffer-collector.ts'
import { HeapTrimmer } from '../platform/processes/heap-trimmer.ts'
import { IdleCollector } from '../platform/processes/idle-collector.ts'
import { LevelStore } from '../platform/storage/level-store.ts'
import { TaskGroup } from '../base/task-group.ts'
import { createClusterTlsReader } from '../ca/tls-info.ts'
import { AuditLog } from './access/audit-log.ts'
import { Callers } from './access/callers.ts'
import { createInvitationsBackend } from './access/invitations-backend.ts'
import type { TeamAccess } from './access/team-access.ts'
import { containerDefaults } from './config/container-defaults.ts'
import { createBuildBackend } from './api/build-backend.ts'
import { createControlBackend } from './api/control-client.ts'
import { createLiveBackend, type OwnAgent } from './api/live-backend.ts'
import type { DaemonConfig } from './config/daemon-config.ts'
import { deviceFolders } from './config/device-folders.ts'
import { checkDataFormat } from './data-format.ts'
import { DiskWatch } from './disk-watch.ts'
import { DockerSocketLink } from './docker-socket.ts'
import { listenOnHosts } from './listen.ts'
import type { LiveConfig } from './config/live-config.ts'
import { createDoctorBackend } from './doctor/doctor-backend.ts'
import { SelfCheck } from './doctor/self-check.ts'
import { createLoadBackend, createLoadSampler } from './load/create-load.ts'
import type { DaemonMetrics } from './metrics/daemon-metrics.ts'
import { MetricsServer } from './metrics/metrics-server.ts'
import { proxiesOf } from './config/proxies.ts'
import { AddressWatcher } from '../node/address-watcher.ts'
import { ImageBlobs } from './pushed-images/image-blobs.ts'
import { createPushedImagesBackend } from './pushed-images/pushed-images-backend.ts'
import { createRecoveryBackend } from './recovery/recovery-backend.ts'
import { ScheduledBackups } from './recovery/scheduled-backups.ts'
import { createStackFilesBackend } from './stack-files/stack-files-backend.ts'
import { createTaskAccess } from './task-access/task-access.ts'
import { reloadAttributes } from './config/reload-attributes.ts'
import { networkOptions } from './config/network-options.ts'
import { Staleness } from './api/staleness.ts'
import { StateFile } from '../node/state-file.ts'
import { createSwarmBackend } from './api/swarm-backend.ts'
import { SwarmNode } from '../node/swarm-node.ts'
import { createSystemBackend } from './api/system-backend.ts'
import { warmUp } from './api/warm-up.ts'
import { idMapping, readHostText } from './config/user-namespaces.ts'
import { VERSION } from './version.ts'
import { createBackupBackend } from './volumes/backup-backend.ts'
import { createStickyVolumesBackend } from './volumes/sticky-volumes-backend.ts'

export const MONITOR_PATH = fileURLToPath(new URL('../../../agent/monitor/shoal-monitor', import.meta.url))
const TASK_LABEL = 'com.docker.swarm.task.id'

/** All components of a host except its manager and containers. Started in order, disposed in reverse. */
export class Daemon implements AsyncDisposable {
  readonly #owned: AsyncDisposable[] = []
  #goDown: (shutdownTimeoutSeconds: number) => Promise<void> = async () => undefined

  /** @throws ShoalError when something it needs is missing or in use */
  static async start(live: LiveConfig, logger: Logger): Promise<Daemon> {
    const daemon = new Daemon()
    try {
      await daemon.#start(live, logger)
      return daemon
    } catch (error) {
      await daemon[Symbol.asyncDispose]()
      throw error
    }
  }

  /**
   * Shuts down with the machine: stops the tasks of services after they have left the load balancers, then all other
   * containers. Disposal ends the manager.
   * @param shutdownTimeoutSeconds minimum time for all containers together; negative: no limit
   */
  async goDown(shutdownTimeoutSeconds: number): Promise<void> {
    await this.#goDown(shutdownTimeoutSeconds)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (let part = this.#owned.pop(); part !== undefined; part = this.#owned.pop()) await part[Symbol.asyncDispose]()
  }

  #own<T extends AsyncDisposable>(part: T): T {
    this.#owned.push(part)
    return part
  }

  async #start(live: LiveConfig, logger: Logger): Promise<void> {
    const config = live.current
    const [clock, random] = [new SystemClock(), new CryptoRandom()]
    // The engine restricts the permissions later, once it is sure that no other daemon uses the folder.
    mkdirSync(config.dataRoot, { recursive: true, mode: 0o711 })
    mkdirSync(config.execRoot, { recursive: true, mode: 0o711 })
    const kv = this.#own(await claimDataRoot(config.dataRoot, config.execRoot))
    const kernel = createLinuxKernel()
    // A read passes through the daemon and two managers, and would wait for a turn in each beside busy containers.
    kernel.processes.preferShortTurns(process.pid)
    this.#own(new IdleCollector(clock))
    this.#own(new HeapTrimmer(new V8Heap(), clock, () => kernel.processes.returnFreeMemory()))
    const id = engineId(config.dataRoot, random)
    const attachments: PlainAttachments = new PlainAttachments({ clock, logger, containers: () => engine.containers })
    let metrics: DaemonMetrics | undefined
    const listening: { socket?: ApiSocket | undefined; link?: DockerSocketLink | undefined } = {}
    const engine = this.#own(
      await createEngine(live, logger, {
        kernel,
        clock,
        random,
        attachments,
        onHealthCheck: failed => metrics?.healthCheck(failed),
        apiSocket: () => listening.socket,
      }),
    )
    if (config.metricsAddress !== '') {
      // Loaded on demand: the metrics library takes 6 MB.
      const { createEngineMetrics } = await import('./metrics/engine-metrics.ts')
      metrics = createEngineMetrics(engine, kernel, id, config.execRoot)
      this.#own(await MetricsServer.listen(config.metricsAddress, metrics, logger))
    }
    const audit = this.#own(
      await AuditLog.open({ folder: join(config.dataRoot, 'audit'), hostname: hostname(), clock, logger }),
    )
    const selfCheck = new SelfCheck({ networks: engine.networks, hostname: hostname(), clock, logger })
    const work = this.#own(new TaskGroup(logger))
    const disks = new DiskWatch({ folders: [config.dataRoot, config.execRoot], clock, logger })
    work.run('watch the disks', signal => disks.run(signal))
    const sampler = createLoadSampler(engine, config.dataRoot, { kernel, clock, logger })
    const imageBlobs = new ImageBlobs(new BlobFolder(join(config.dataRoot, 'swarm', BLOB_FOLDER)), clock)
    let ownAgent: OwnAgent | undefined
    const swarm: SwarmNode = this.#own(
      new SwarmNode({
        dataFolder: config.dataRoot,
        execFolder: config.execRoot,
        managerProgram: fileURLToPath(new URL('./manager/manager-main.js', import.meta.url)),
        onManagerStarted: pid => kernel.processes.preferShortTurns(pid),
        logLevel: config.logLevel,
        raftTickMs: config.swarmRaftTickMs,
        defaultAdvertiseAddress: config.swarmAdvertiseAddress,
        clock,
        random,
        logger,
        // Loaded only for members of a cluster.
        createAgent: async options => {
          const { createNodeAgent } = await import('./node-agent.ts')
          work.run('warm up', async signal => warmUp(system, clock, signal))
          return createNodeAgent(
            {
              engine,
              kernel,
              monitorPath: MONITOR_PATH,
              audit,
              attachments,
              selfCheck,
              imageBlobs,
              sampler,
              ownManager: () => swarm.ownManager?.client,
              onAgent: agent => (ownAgent = agent),
              config: () => live.current,
              diskProblem: () => disks.problem,
              kv,
              clock,
              random,
              logger,
            },
            options,
          )
        },
      }),
    )
    metrics?.addSwarm({
      member: () =>
        swarm.state === undefined ? undefined : { ...swarm.state, isManager: swarm.state.role === 'manager' },
      manager: async () => {
        const [status, counts] = await Promise.all([swarm.managerStatus(), swarm.objectCounts()])
        return status === undefined || counts === undefined ? undefined : { status, counts }
      },
    })
    this.#goDown = async shutdownTimeoutSeconds => {
      engine.goDown()
      const tasksEnded = swarm.goDown().catch((err: unknown) => {
        logger.error('the tasks of this node did not end in order', { err })
      })
      await engine.endContainers({
        shutdownTimeoutSeconds,
        endedBy: labels => (TASK_LABEL in labels ? tasksEnded : undefined),
      })
    }
    const swarmBackend = createSwarmBackend(swarm, config)
    const backups = this.#own(
      new ScheduledBackups({ schedule: () => live.current, manager: () => swarm.ownManager, clock, logger }),
    )
    const moves = this.#own(new AddressWatcher({ host: swarm, names: () => live.current.swarmManagers, clock, logger }))
    const clusterTlsInfo = createClusterTlsReader()
    const system = createSystemBackend({
      config: () => live.current,
      clock,
      kernel,
      engineId: id,
      runtime: engine.runtime.name,
      runtimes: engine.runtimeNames,
      backupFailure: () => backups.failure,
      diskProblem: () => disks.problem,
      networkWarnings: () => [...(engine.networks.warnings?.() ?? []), ...selfCheck.warnings()],
      hasUserNamespaces: engine.idMapping !== undefined,
      appArmorProblem: () => engine.appArmor.problem,
      deviceFolders: deviceFolders(config),
      swarm,
      eventListeners: () => engine.eventLog.subscriberCount,
      drivers: engine.drivers,
      containers: engine.containers,
      images: engine.images,
      login: engine.images.login.bind(engine.images),
      clusterJson: object =>
        object.cluster === undefined ? undefined : clusterInfoToJson(object.cluster, clusterTlsInfo(object.cluster)),
    })
    const staleness = new Staleness()
    const taskAccess = createTaskAccess({
      self: () =>
        swarm.ownManager === undefined ? undefined : { nodeId: swarm.ownManager.nodeId, hostname: hostname() },
      isLocal: ref => engine.containers.has(ref),
      isExact: ref => engine.containers.hasWhole(ref),
      manager: () => swarm.ownManager?.client,
      untilManagerAnswers: () => swarm.untilManagerAnswers(),
    })
    const control = createControlBackend({
      manager: () => swarm.manager(),
      failure: () => swarm.error,
      untilManagerAnswers: () => swarm.untilManagerAnswers(),
      staleness,
      clock,
      random,
    })
    metrics?.addCluster({
      managerStatus: () => swarm.managerStatus(),
      load: () => sampler.latest,
      taskLabels: () => engine.taskUsages().map(({ labels }) => labels),
      control,
      clock,
    })
    this.#own({ [Symbol.asyncDispose]: async () => listening.link?.[Symbol.dispose]() })
    const pushedImages = createPushedImagesBackend({
      swarm,
      blobs: imageBlobs,
      engineImages: engine.imageStore,
      logger,
    })
    const builds = createBuildBackend(engine, { clock, logger, ...config.builder })
    this.#own(builds.server)
    let team: TeamAccess | undefined
    const server = this.#own(
      createApiServer({
        logger,
        clock,
        random,
        version: VERSION,
        experimental: config.experimental,
        corsOrigins: config.corsHeader,
        requestHeaders: signal => staleness.headers(signal),
        backends: {
          system,
          containers: metrics?.timedContainers(engine.containers) ?? engine.containers,
          execs: engine.execs,
          images: metrics?.timedImages(engine.images) ?? engine.images,
          builder: builds.backend,
          networks: metrics?.timedNetworks(engine.networks) ?? engine.networks,
          volumes: engine.volumes,
          plugins: engine.plugins,
          events: engine.events,
          taskAccess,
          live: createLiveBackend({
            info: () => ({
              hostname: hostname(),
              version: VERSION,
              role: swarm.state?.role ?? 'none',
              managers: swarm.state?.managers.map(({ addr }) => addr) ?? [],
            }),
            manager: () => swarm.manager(),
            agent: () => ownAgent,
            clock,
          }),
          pushedImages,
          stickyVolumes: createStickyVolumesBackend(swarm),
          stackFiles: createStackFilesBackend(
            control,
            async (image, signal) =>
              (await pushedImages.describe(image, signal)) ?? engine.images.distribution(image, undefined, signal),
          ),
          load: createLoadBackend(swarm, taskAccess, { sampler, control, clock }),
          audit,
          backups: createBackupBackend(swarm),
          invitations: createInvitationsBackend({
            manager: () => swarm.manager(),
            untilManagerAnswers: () => swarm.untilManagerAnswers(),
            origin: () => team?.origin(),
            clock,
          }),
          swarm: swarmBackend,
          recovery: createRecoveryBackend(swarm, clock),
          doctor: createDoctorBackend({ control, taskAccess, networks: engine.networks, hostname: hostname(), clock }),
          control,
        },
      }),
    )
    live.onReload(changed => engine.eventLog.publish('daemon', 'reload', id, reloadAttributes(changed)))
    // Listens before containers start, because some mount the socket. Responses wait until all containers are adopted.
    const restored = createDeferred<void>()
    server.holdUntil(restored.promise)
    const callers = new Callers(() => live.current.apiRoles)
    listening.socket = await listenOnHosts({ server, callers }, config, process.env, logger)
    listening.link = DockerSocketLink.make(listening.socket?.path, logger)
    if (config.dashboard !== undefined) {
      const { openTeamAccess } = await import('./access/team-access.ts')
      const parts = { live, server, manager: () => swarm.ownManager?.client, record: audit.record, clock, logger }
      team = this.#own(await openTeamAccess(config.dashboard, parts))
    }
    await engine.restore({ stopsRunning: !config.liveRestore })
    work.run('sample the load', signal => sampler.run(signal))
    await swarm.restore()
    backups.start()
    moves.start()
    restored.resolve()
    logger.info('the daemon is ready', { hosts: config.hosts, dataRoot: config.dataRoot, runtime: engine.runtime.name })
  }
}

/** Opens the agent's store. Only one process can open it, so this locks everything below the data root. */
export async function claimDataRoot(dataRoot: string, execRoot: string): Promise<LevelStore> {
  checkDataFormat(dataRoot)
  try {
    return await LevelStore.open(join(dataRoot, 'agent'), { spareFolder: join(execRoot, 'agent-copy') })
  } catch (cause) {
    if (!/lock/i.test(messageOf(cause))) throw cause
    throw new ShoalError(
      'failed-precondition',
      'data-root-in-use',
      `another daemon uses ${dataRoot}; stop it first, or give this one another --data-root, --exec-root and --pidfile`,
      { cause },
    )
  }
}

export interface EngineParts {
  readonly kernel: Kernel
  readonly clock: SystemClock
  readonly random: CryptoRandom
  readonly attachments: PlainAttachments
  readonly onHealthCheck: (failed: boolean) => void
  readonly apiSocket: () => ApiSocket | undefined
}

export async function createEngine(
  live: LiveConfig,
  logger: Logger,
  { kernel, clock, random, attachments, onHealthCheck, apiSocket }: EngineParts,
): Promise<LocalEngine> {
  const config = live.current
  const networkKernel = createLinuxNetworkKernel()
  let known = { config, defaults: containerDefaults(config) }
  const defaultsOf = (now: DaemonConfig): ContainerDefaults => {
    if (now !== known.config) known = { config: now, defaults: containerDefaults(now) }
    return known.defaults
  }
  return createLocalEngine({
    builder: parts => new LocalBuilder(parts, config.builder.garbage),
    dataRoot: config.dataRoot,
    execRoot: config.execRoot,
    cgroupParent: config.cgroupParent,
    kernel,
    clock,
    random,
    logger,
    monitorPath: MONITOR_PATH,
    defaultLog: { driver: config.logDriver, options: config.logOptions },
    containerDefaults: () => defaultsOf(live.current),
    defaultRuntime: () => live.current.runtime,
    onHealthCheck,
    apiSocket,
    deviceFolders: deviceFolders(config),
    socketOwner: () => live.current.socketOwner,
    registries: () => registryConfig(live.current),
    idMapping: await idMapping(config.usernsRemap, { processes: kernel.processes, read: readHostText }),
    ...(config.runtime === '' ? {} : { runtimes: [config.runtime] }),
    networks: async ({ events, connectable, fixedAddresses }) => {
      const networks = await createLocalNetworks({
        kernel: networkKernel,
        execRoot: config.execRoot,
        dataRoot: config.dataRoot,
        clock,
        random,
        logger,
        containers: connectable,
        fixedAddresses,
        overlayAttachments: attachments,
        onEvent: event =>
          events.publish('network', event.Action ?? '', event.Actor?.ID ?? '', event.Actor?.Attributes ?? {}),
        ...networkOptions(config),
      })
      return { containers: networks, networks }
    },
  })
}

function registryConfig({
  registryMirrors,
  insecureRegistries,
  downloadsMax,
  uploadsMax,
  downloadAttemptsMax,
  ...config
}: DaemonConfig): RegistryConfig {
  return {
    ...DEFAULT_REGISTRY_CONFIG,
    proxies: proxiesOf(config, process.env),
    mirrors: registryMirrors,
    insecure: insecureRegistries,
    downloadsMax,
    uploadsMax,
    attemptsMax: downloadAttemptsMax,
  }
}

/** The engine's id, created once. */
function engineId(dataRoot: string, random: CryptoRandom): string {
  const file = new StateFile<{ readonly id: string }>(join(dataRoot, 'engine-id.json'))
  const known = file.read()?.id
  if (known !== undefined) return known
  const hex = createHexId(random).slice(0, 32)
  const id = `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`
  file.write({ id })
  return id
}
