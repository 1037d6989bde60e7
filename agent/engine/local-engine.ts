import { chmod } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import { TaskGroup } from '../../src/base/task-group.ts'
import { rootOf, type IdMapping } from '../kernel/id-mapping.ts'
import type { Kernel } from '../kernel/kernel.ts'
import { BindSources, type ApiSocket, type SocketOwner } from './container/create/bind-sources.ts'
import { isActive } from './container/record/container-record.ts'
import { createConnectableContainers, fixedAddressesOf } from './container/connectable-containers.ts'
import { Container } from './container/record/container.ts'
import { NO_DEFAULTS, type ContainerDefaults } from './container/create/container-defaults.ts'
import { commitContainer } from './container/commit-container.ts'
import { ContainerLogs } from './container/run/container-logs.ts'
import { ContainerFiles } from './container/container-files.ts'
import { ContainerCreator, type DefaultLog } from './container/create/container-creator.ts'
import { imagesOf, isTask, isUp } from './container/record/container-record.ts'
import { endContainers, type EndContainersOptions } from './container/run/end-containers.ts'
import { ContainerNamespaces } from './container/run/container-namespaces.ts'
import { ContainerProcesses } from './container/run/container-processes.ts'
import { ContainerRoots } from './container/run/container-roots.ts'
import { ContainerRunner } from './container/run/container-runner.ts'
import { ContainerTable } from './container/record/container-table.ts'
import { readHostFacts, type HostFacts } from './container/create/host-facts.ts'
import { HealthMonitor } from './container/run/health-monitor.ts'
import { Lifecycle } from './container/run/lifecycle.ts'
import { LocalContainers } from './container/local-containers.ts'
import { CgroupUsages, type CgroupUsage } from './container/cgroup-usage.ts'
import { LocalExecs } from './container/run/local-execs.ts'
import { MountSources } from './container/run/mount-sources.ts'
import { restoreContainers } from './container/run/restore.ts'
import type { BuilderParts, EngineBuilder } from './builder-parts.ts'
import { driversWith, type Drivers } from './drivers.ts'
import type { Containers, Engine, Images } from './engine.ts'
import { EventLog } from './event-log.ts'
import { closeFolder } from './files/close-folder.ts'
import { FileTrees } from './files/file-trees.ts'
import { TreePrograms } from './files/tree-programs.ts'
import { closeMappedFolders, MappedFolders } from './files/mapped-folders.ts'
import { ImageStore, type StoredImage } from './image/image-store.ts'
import { LayerStore } from './image/layer-store.ts'
import type { ImageUse } from './image/image-json.ts'
import { LocalImages } from './image/local-images.ts'
import type { ConnectableContainers, ContainerNetworks } from '../network/container-networks.ts'
import { NoneNetworks } from '../network/none-networks.ts'
import { LocalPlugins } from './plugin/local-plugins.ts'
import { LayerDownloads } from './registry/layer-downloads.ts'
import { NameLookup } from './registry/name-lookup.ts'
import { Registries } from './registry/registries.ts'
import { DEFAULT_REGISTRY_CONFIG, type RegistryConfig } from './registry/registry-config.ts'
import { RegistryImages } from './registry/registry-images.ts'
import { AppArmor } from './runtime/app-armor.ts'
import { CDI_FOLDERS } from './runtime/cdi.ts'
import { Launcher } from './runtime/launcher.ts'
import { checkMonitor } from './runtime/monitor-version.ts'
import { chooseRuntimes, type OciRuntime } from './runtime/oci-runtime.ts'
import { CopySnapshotter } from './snapshot/copy-snapshotter.ts'
import { OverlaySnapshotter } from './snapshot/overlay-snapshotter.ts'
import { Turns } from './start-limiter.ts'
import type { KeptVolumes } from './volume/kept-volumes.ts'
import type { VolumeIndex } from './volume/volume-records.ts'
import { LocalVolumes } from './volume/local-volumes.ts'
import { SubpathMounts } from './volume/subpath-mounts.ts'
import type { PluginFolders } from './volume/volume-plugins.ts'
import type { Networks } from '../network/networks.ts'

export interface LocalEngineOptions {
  /** Directory for persistent state: images, containers, volumes. */
  readonly dataRoot: string
  /** Run-time directory with bundles, sockets and exit files; at most 50 characters. May be lost at a reboot. */
  readonly execRoot: string
  /** Absolute path of the parent cgroup, such as "/shoal". */
  readonly cgroupParent: string
  /** The program built in agent/monitor. */
  readonly monitorPath: string
  readonly kernel: Kernel
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  /** Creates the network side. Without it only the modes none and host work. */
  readonly networks?: (parts: NetworkParts) => Promise<EngineNetworking> | EngineNetworking
  readonly builder: (parts: BuilderParts) => EngineBuilder
  /** Default overlay. */
  readonly snapshotter?: 'overlay' | 'copy'
  /** Runtimes in order of preference; default crun, runc. */
  readonly runtimes?: readonly ('crun' | 'runc')[]
  /** Log driver of containers that select none. Default: json-file without options. */
  readonly defaultLog?: DefaultLog
  /** Called after each health check. */
  readonly onHealthCheck?: (failed: boolean) => void
  /** Defaults for options that a container leaves unset; read at each create. */
  readonly containerDefaults?: () => ContainerDefaults
  /** Runtime of containers that select none; read at each create. '' or a missing runtime selects the standard one. */
  readonly defaultRuntime?: () => string
  /** Registry settings, read for each request. Default: TLS, and plain HTTP for loopback addresses too. */
  readonly registries?: () => RegistryConfig
  /** Resolver for registry names. Default: the host's. */
  readonly names?: NameLookup
  /** Folders of volume plugins. Default: Docker's. */
  readonly pluginFolders?: PluginFolders
  /** Time that a container's start waits for a missing volume plugin. Default: as in dockerd. */
  readonly pluginWaitMs?: number
  /** Folders with CDI specifications; empty disables CDI. Default: CDI_FOLDERS. */
  readonly deviceFolders?: readonly string[]
  /** Our API socket on this host, for containers that mount Docker's. */
  readonly apiSocket?: () => ApiSocket | undefined
  /** Which daemon's socket such containers get; read at each start. Default: auto. */
  readonly socketOwner?: () => SocketOwner
  /** Id mapping of containers (userns-remap), except those with --userns=host. */
  readonly idMapping?: IdMapping | undefined
  /** Architecture, "amd64" or "arm64". Default: this machine's. */
  readonly architecture?: string
}

/** The parts of the engine that networking uses. */
export interface NetworkParts {
  readonly events: EventLog
  /** Containers for `network connect` and `disconnect`; available once the engine is open. */
  readonly connectable: () => ConnectableContainers
  readonly fixedAddresses: () => ReadonlySet<string>
}

export interface EngineNetworking {
  readonly containers: ContainerNetworks
  readonly networks: Networks
}

/** The engine of this host, with further parts for the daemon. */
export interface LocalEngine extends Engine {
  readonly containers: Required<Containers>
  readonly images: Images &
    Required<
      Pick<Images, 'commit' | 'layersBytes' | 'pull' | 'push' | 'distribution' | 'login' | 'search' | 'importFrom'>
    >
  /** Default runtime. */
  readonly runtime: OciRuntime
  /** Names that --runtime accepts. */
  readonly runtimeNames: readonly string[]
  readonly storageDriver: string
  /** Id mapping of containers (userns-remap), except those with --userns=host. */
  readonly idMapping: IdMapping | undefined
  /** AppArmor confinement of containers. */
  readonly appArmor: AppArmor
  readonly drivers: () => Drivers
  /** As drivers(), but also contacts new volume plugins. */
  readonly findDrivers: () => Promise<Drivers>
  /** Counters and labels of the running containers of tasks. */
  readonly taskUsages: () => readonly (CgroupUsage & { readonly labels: Readonly<Record<string, string>> })[]
  readonly volumeIndex: VolumeIndex
  readonly keptVolumes: KeptVolumes
  /** The cgroup that a container has or will have, by its full id. */
  readonly cgroupOf: (containerId: string) => string | undefined
  /** Managed plugins. `plugins.enabled` finds those of a capability. */
  readonly plugins: LocalPlugins
  readonly eventLog: EventLog
  readonly imageStore: ImageStore
  readonly pullFrom: RegistryImages['pullFrom']
  readonly builder: EngineBuilder
  /** What the builder was made with, for what becomes of its images. */
  readonly buildParts: BuilderParts
  /**
   * Takes over running containers, completes interrupted operations, and applies restart policies. Called once, before
   * the first request.
   * @param options.stopsRunning stops running containers before the restart policies apply
   */
  restore(options?: { readonly stopsRunning: boolean }): Promise<void>
  /** Prevents all further starts, also by restore(), because containers end with the daemon. */
  goDown(): void
  /** Stops all containers at once, each with its own signal and timeout. Networks follow at dispose. */
  endContainers(options: Pick<EndContainersOptions, 'shutdownTimeoutSeconds' | 'endedBy'>): Promise<void>
}

/** Folders of the data root that containers see parts of. */
const SEEN_FOLDERS = ['layers', 'snapshots', 'volumes', 'containers', 'build']

/** Opens the engine's state on disk. Dispose leaves containers running. */
export async function createLocalEngine(options: LocalEngineOptions): Promise<LocalEngine> {
  const { kernel, clock, random, logger, dataRoot } = options
  const architecture = options.architecture ?? (process.arch === 'x64' ? 'amd64' : process.arch)
  await closeRoots(options)
  const runtimes = await chooseRuntimes(kernel, options.runtimes)
  await checkMonitor(kernel, options.monitorPath)
  const launcher = new Launcher({
    kernel,
    clock,
    runtimes,
    monitorPath: options.monitorPath,
    execRoot: options.execRoot,
  })
  const events = new EventLog(clock)
  const tasks = new TaskGroup(logger)
  const appArmor = new AppArmor(kernel, logger)
  tasks.run('load the AppArmor profile', () => appArmor.load())
  const trees = new FileTrees(kernel.mounts, new TreePrograms(options.monitorPath, kernel.processes))
  const images = new ImageStore(
    join(dataRoot, 'images'),
    new LayerStore(join(dataRoot, 'layers'), kernel, random, { trees }),
    logger,
    diffId => table.all().some(({ record }) => imagesOf(record).some(({ diffIds }) => diffIds.includes(diffId))),
  )
  const table = new ContainerTable(join(dataRoot, 'containers'), logger)
  const snapshotRoot = join(dataRoot, 'snapshots')
  const snapshotter =
    options.snapshotter === 'copy'
      ? new CopySnapshotter(snapshotRoot, trees)
      : new OverlaySnapshotter(snapshotRoot, kernel.mounts, trees)
  const usersOf = (volume: string): readonly string[] =>
    table
      .all()
      .filter(container => container.record.mounts.some(mount => mount.Type === 'volume' && mount.Name === volume))
      .map(container => container.id)
  const downloads = new LayerDownloads(join(dataRoot, 'downloads'), clock)
  const registries = new Registries({
    config: options.registries ?? (() => DEFAULT_REGISTRY_CONFIG),
    lookup: options.names ?? new NameLookup(),
    clock,
  })
  const plugins: LocalPlugins = new LocalPlugins({
    ...options,
    root: join(dataRoot, 'plugins'),
    launcher,
    trees,
    registries,
    downloads,
    events,
    platform: { os: 'linux', architecture },
    isInUse: (name, folder) =>
      volumes.hasDriver(name) ||
      table
        .all()
        .some(each => isActive(each.state) && each.record.mounts.some(({ Source }) => Source.startsWith(`${folder}/`))),
  })
  const volumes = new LocalVolumes({
    trees,
    root: join(dataRoot, 'volumes'),
    logger,
    mounts: kernel.mounts,
    events,
    clock,
    random,
    usersOf,
    managedPlugins: plugins.enabled,
    pluginFolders: options.pluginFolders,
    pluginWaitMs: options.pluginWaitMs,
  })
  const binds = new BindSources({ ...options, mounts: kernel.mounts })
  const subpaths = new SubpathMounts(join(options.execRoot, 'subpaths'), kernel.mounts)
  await Promise.all([images.open(), downloads.open(), table.open(), volumes.open(), subpaths.open()])
  const idmapRoot = join(options.execRoot, 'idmap')
  await closeMappedFolders(idmapRoot, kernel.mounts)
  const mapped =
    options.idMapping === undefined
      ? undefined
      : await MappedFolders.open(options.idMapping, {
          root: idmapRoot,
          dataRoot,
          mounts: kernel.mounts,
          folders: SEEN_FOLDERS,
        })

  const connectable = createConnectableContainers(table)
  const none = new NoneNetworks()
  const networking: EngineNetworking = (await options.networks?.({
    events,
    connectable: () => connectable,
    fixedAddresses: () => fixedAddressesOf(table),
  })) ?? {
    containers: none,
    networks: none,
  }
  const logs = new ContainerLogs({ table, launcher, kernel, clock, logger, tasks })
  const roots = new ContainerRoots({ snapshotter, layers: images.layers, mapped })
  const runner = new ContainerRunner({
    roots,
    namespaces: new ContainerNamespaces({
      table,
      networks: networking.containers,
      roots,
      processes: kernel.processes,
    }),
    mounts: new MountSources({
      table,
      roots,
      layers: images.layers,
      volumes,
      subpaths,
      mounts: kernel.mounts,
      binds,
      dataRoot,
    }),
    processes: new ContainerProcesses({
      table,
      launcher,
      runtimes,
      appArmor,
      logs,
      kernel,
      cgroupParent: options.cgroupParent,
      architecture,
      deviceFolders: options.deviceFolders ?? CDI_FOLDERS,
      binds,
    }),
    events,
    clock,
    logger,
    tasks,
  })
  const publish = (container: Container, action: string, more: Readonly<Record<string, string>> = {}): void =>
    runner.publish(container, action, more)
  const usages = new CgroupUsages(kernel.cgroups)
  const execs = new LocalExecs({ table, launcher, kernel, clock, random, tasks, publish })
  const health = new HealthMonitor({
    clock,
    publish,
    onCheck: options.onHealthCheck,
    probe: (container, command, signal) => execs.run(container, command, signal),
  })
  const lifecycle = new Lifecycle({
    runner,
    health,
    logs,
    table,
    volumes,
    snapshotter,
    kernel,
    events,
    clock,
    logger,
    tasks,
    onRemoved: container => {
      execs.forget(container)
      // A forced removal may already have deleted the container's images.
      const left = imagesOf(container.record).filter(({ id }) => images.find(id) === undefined)
      if (left.length > 0)
        tasks.run('drop layers', async () => {
          await images.dropLayers(left.flatMap(({ diffIds }) => diffIds))
        })
    },
  })
  const runtimeNames = [
    runtimes.standard.name,
    ...[...runtimes.byName.keys()].filter(name => name !== runtimes.standard.name),
  ]
  const machine = readHostFacts(kernel, runtimeNames, mapped !== undefined)
  const facts = (): HostFacts => ({
    ...machine,
    runtimes: [options.defaultRuntime?.() ?? '', ...runtimeNames].filter(
      (name, at, all) => runtimeNames.includes(name) && all.indexOf(name) === at,
    ),
  })
  const creator = new ContainerCreator({
    table,
    images,
    volumes,
    snapshotter,
    networks: networking.containers,
    clock,
    random,
    facts,
    hostname: hostname(),
    binds,
    dataRoot,
    defaultLog: options.defaultLog ?? { driver: 'json-file', options: {} },
    defaults: options.containerDefaults ?? (() => NO_DEFAULTS),
  })
  const files = new ContainerFiles({
    trees,
    table,
    roots,
    volumes,
    snapshotter,
    kernel,
    binds,
  })
  const containers = new LocalContainers({
    files,
    logs,
    table,
    images,
    roots,
    snapshotter,
    launcher,
    networks: networking.containers,
    kernel,
    clock,
    lifecycle,
    creator,
    tasks,
  })
  const graphDriver = (
    image: StoredImage,
  ): { readonly Name: string; readonly Data: Readonly<Record<string, string>> } => ({
    Name: snapshotter.driver,
    Data: {
      LowerDir: image.diffIds
        .slice(0, -1)
        .reverse()
        .map(diffId => images.layers.directory(diffId))
        .join(':'),
      UpperDir: image.diffIds.length === 0 ? '' : images.layers.directory(image.diffIds.at(-1) ?? ''),
    },
  })
  const registry = new RegistryImages({
    store: images,
    downloads,
    registries,
    events,
    clock,
    platform: { os: 'linux', architecture },
  })
  const localImages: LocalImages = new LocalImages({
    store: images,
    events,
    clock,
    architecture,
    graphDriver,
    usesOf: id => usesOf(table, id, builder.userOf(id)),
    pruneDownloads: () => downloads.prune(),
    registry,
    committing: (request, work, name) => commitContainer({ table, files, lifecycle }, request, work, name),
  })
  const buildParts: BuilderParts = {
    containers,
    images: localImages,
    store: images,
    snapshotter,
    kernel,
    clock,
    random,
    architecture,
    root: join(dataRoot, 'build'),
    mapped,
  }
  const builder = options.builder(buildParts)
  return {
    runtime: runtimes.standard,
    runtimeNames,
    storageDriver: snapshotter.driver,
    idMapping: mapped?.ids,
    appArmor,
    plugins,
    eventLog: events,
    taskUsages: () => {
      const running = table.all().filter(({ record, state }) => isUp(state) && isTask(record))
      return usages
        .read(running.map(container => runner.cgroupPath(container)))
        .flatMap((usage, at) =>
          usage === undefined ? [] : { ...usage, labels: running[at]?.record.config.Labels ?? {} },
        )
    },
    volumeIndex: volumes.index,
    keptVolumes: volumes.kept,
    cgroupOf: id => {
      const container = table.all().find(({ record }) => record.id === id)
      return container === undefined ? undefined : runner.cgroupPath(container)
    },
    imageStore: images,
    pullFrom: (source, reference, signal) => registry.pullFrom(source, reference, signal),
    drivers: () => driversWith(volumes.driverNames()),
    findDrivers: async () => driversWith(await volumes.findDriverNames()),
    containers,
    execs,
    volumes,
    events,
    networks: networking.networks,
    images: localImages,
    builder,
    buildParts,
    restore: async ({ stopsRunning } = { stopsRunning: false }) => {
      await plugins.restore()
      await restoreContainers({
        pluginIds: plugins.ids(),
        stopsRunning,
        table,
        logs,
        launcher,
        lifecycle,
        networks: networking.containers,
        snapshotter,
        volumes,
        execs,
        kernel,
        logger,
        tasks,
        turns: new Turns(clock),
        execRoot: options.execRoot,
      })
      await builder.restore()
      // A container with an unreadable record may need any layer.
      if (table.damagedIds.size === 0) await images.sweep()
    },
    goDown: () => {
      lifecycle.goDown()
      plugins.goDown()
      volumes.stopWaiting()
    },
    endContainers: async how => {
      await endContainers({ table, lifecycle, clock, logger, ...how })
      // Last, because containers unmount their volumes through them.
      await plugins.end()
    },
    [Symbol.asyncDispose]: async () => {
      lifecycle.stopWatching()
      volumes.stopWaiting()
      execs.stopWatching()
      await plugins[Symbol.asyncDispose]()
      await tasks[Symbol.asyncDispose]()
      await networking.containers.departed?.()
      // The agent has stopped by now, so no new cluster networks appear.
      if (lifecycle.isGoingDown && !table.all().some(({ state }) => isUp(state)))
        await networking.containers
          .takeDown?.()
          .catch((err: unknown) => logger.error('networks are left in the kernel', { err }))
      await mapped?.[Symbol.asyncDispose]()
    },
  }
}

/**
 * Denies the host's other users access to container files, also after an upgrade from a version that allowed it: there
 * are passwords and set-user-id programs (D-751). For a remapped container, the runtime enters the root file system as
 * the mapped root; everything else is passed to it by descriptor.
 */
async function closeRoots({ dataRoot, execRoot, idMapping }: LocalEngineOptions): Promise<void> {
  await closeFolder(dataRoot, idMapping === undefined ? undefined : rootOf(idMapping).gid)
  await closeFolder(execRoot)
  for (const folder of SEEN_FOLDERS) await closeFolder(join(dataRoot, folder))
  // In the mapped view, a dedicated group would have no valid id.
  if (idMapping !== undefined) await chmod(join(dataRoot, 'snapshots'), 0o711)
}

/** Users of an image: containers, and builds whose stages need it. */
function usesOf(table: ContainerTable, imageId: string, build: string | undefined): ImageUse {
  const users = table.all().filter(({ record }) => imagesOf(record).some(({ id }) => id === imageId))
  return {
    running: users.find(user => isUp(user.state))?.id ?? build,
    stopped: users.find(user => !isUp(user.state))?.id,
    count: users.length + (build === undefined ? 0 : 1),
  }
}
