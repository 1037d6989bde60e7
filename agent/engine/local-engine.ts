import { join } from 'node:path'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import type { IdMapping } from '../kernel/id-mapping.ts'
import type { Kernel } from '../kernel/kernel.ts'
import type { ConnectableContainers, ContainerNetworks } from '../network/container-networks.ts'
import type { Networks } from '../network/networks.ts'
import type { BuilderParts, EngineBuilder } from './builder-parts.ts'
import { staleBindWarnings } from './container/stale-binds.ts'
import { writtenPaths, type WrittenPaths } from './container/written-paths.ts'
import { CgroupUsages, type ContainerUsage } from './container/cgroup-usage.ts'
import type { MemoryKills } from './container/run/memory-kills.ts'
import { commitContainer } from './container/commit-container.ts'
import { needsDisk, type ApiSocket, type SocketOwner } from './container/create/bind-sources.ts'
import type { DefaultLog } from './container/create/container-creator.ts'
import type { ContainerDefaults } from './container/create/container-defaults.ts'
import { imagesOf, isUp } from './container/record/container-record.ts'
import { ContainerTable } from './container/record/container-table.ts'
import { endContainers, type EndContainersOptions } from './container/run/end-containers.ts'
import { restoreContainers } from './container/run/restore.ts'
import type { Disks } from './disks/disks.ts'
import { driversWith, type Drivers } from './drivers.ts'
import type { Containers, Engine, Images } from './engine.ts'
import { EventLog } from './event-log.ts'
import { ImageCleaner } from './image/image-cleaner.ts'
import type { ImageUse } from './image/image-json.ts'
import { ImageStore, type StoredImage } from './image/image-store.ts'
import { LocalImages } from './image/local-images.ts'
import type { KeptLogs, KeptLogSupport } from './log/kept/kept-logs.ts'
import { logBytes } from './log/log-bytes.ts'
import { openStores, type EngineStores } from './open-stores.ts'
import { LocalPlugins } from './plugin/local-plugins.ts'
import { NameLookup } from './registry/name-lookup.ts'
import type { RegistryConfig } from './registry/registry-config.ts'
import { RegistryImages } from './registry/registry-images.ts'
import { Repositories } from './registry/repositories.ts'
import { AppArmor } from './runtime/app-armor.ts'
import { CDI_FOLDERS } from './runtime/cdi.ts'
import type { OciRuntime } from './runtime/oci-runtime.ts'
import { StartLimiter } from './start-limiter.ts'
import type { StepResources } from './step/step-limits.ts'
import type { RegistrySide } from './image/local-images.ts'
import { VolumeArchives } from './volume/volume-archives.ts'
import type { KeptVolumes } from './volume/kept-volumes.ts'
import type { PluginFolders } from './volume/volume-plugins.ts'
import type { VolumeIndex } from './volume/volume-records.ts'
import { wireContainers, type ContainerParts } from './wire-containers.ts'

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
  /** Limits of build steps; read when they are applied. */
  readonly stepResources?: () => StepResources
  /** Default overlay. */
  readonly snapshotter?: 'overlay' | 'copy'
  /** Runtimes in order of preference; default crun, runc. */
  readonly runtimes?: readonly ('crun' | 'runc')[]
  /** Log driver of containers that select none. Default: json-file without options. */
  readonly defaultLog?: DefaultLog
  /** Absent: the logs of removed tasks are not kept. */
  readonly keptLogs?: KeptLogSupport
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
  /** dockerd's folder of containers, which gets links to ours for log shippers on the host. Default: no links. */
  readonly dockerContainers?: string | undefined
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
    > &
    Pick<RegistrySide, 'volumesAtRegistry'>
  /** Default runtime. */
  readonly runtime: OciRuntime
  /** Names that --runtime accepts. */
  readonly runtimeNames: readonly string[]
  /** On runtimes that are too old to be used. */
  readonly runtimeWarnings: readonly string[]
  /** Id mapping of containers (userns-remap), except those with --userns=host. */
  readonly idMapping: IdMapping | undefined
  /** AppArmor confinement of containers. */
  readonly appArmor: AppArmor
  readonly drivers: () => Drivers
  /** As drivers(), but also contacts new volume plugins. */
  readonly findDrivers: () => Promise<Drivers>
  /** Counters of the running containers. */
  readonly usages: () => readonly ContainerUsage[]
  readonly memoryKills: Pick<MemoryKills, 'run' | 'subscribe'>
  /** The disks of volumes and host paths. */
  readonly disks: Disks
  readonly volumeIndex: VolumeIndex
  readonly keptVolumes: KeptVolumes
  readonly volumeArchives: VolumeArchives
  readonly keptLogs: KeptLogs
  /** The cgroup that a container has or will have, by its full id. */
  readonly cgroupOf: (containerId: string) => string | undefined
  /** For a freeze that the container's record does not show. Disposal resumes the checks. */
  readonly suspendHealthChecks: (containerId: string) => Disposable | undefined
  /** Managed plugins. `plugins.enabled` finds those of a capability. */
  readonly plugins: LocalPlugins
  readonly eventLog: EventLog
  readonly imageStore: ImageStore
  readonly imageCleaner: ImageCleaner
  readonly writtenPaths: () => readonly WrittenPaths[]
  readonly staleBindWarnings: () => readonly string[]
  /** The host path that a bind of this source mounts, such as our own socket for Docker's. */
  readonly bindSourceOf: (source: string) => string
  /** Deletes downloads that no pull uses. @returns the freed bytes */
  readonly pruneDownloads: () => Promise<number>
  /** The files that a layer may be in while it is pulled. */
  readonly downloadPaths: (digest: string) => readonly string[]
  /** The size of each container's log. */
  readonly logSizes: () => Promise<readonly number[]>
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

type Parts = EngineStores & ContainerParts

/** Opens the engine's state on disk. Dispose leaves containers running. */
export async function createLocalEngine(options: LocalEngineOptions): Promise<LocalEngine> {
  const stores = await openStores(options)
  const parts = { ...stores, ...(await wireContainers(options, stores)) }
  const { runtimes, runtimeNames, mapped, appArmor, plugins, events, table, runner } = parts
  const { volumes, images, containers, execs, networking } = parts
  const { registry, localImages, imageCleaner, buildParts, builder } = wireImages(options, parts)
  const usages = new CgroupUsages(options.kernel.cgroups)
  return {
    runtime: runtimes.standard,
    runtimeNames,
    runtimeWarnings: runtimes.warnings,
    idMapping: mapped?.ids,
    appArmor,
    plugins,
    eventLog: events,
    usages: () => {
      const running = table.all().filter(({ state }) => isUp(state))
      const counters = usages.read(running.map(container => runner.cgroupPath(container)))
      return running.flatMap(({ record: { id, name, config } }, at) =>
        counters[at] === undefined ? [] : { ...counters[at], id, name, labels: config.Labels ?? {} },
      )
    },
    memoryKills: parts.memoryKills,
    disks: parts.disks,
    volumeIndex: volumes.index,
    keptVolumes: volumes.kept,
    volumeArchives: new VolumeArchives({ volumes, trees: parts.trees, kernel: options.kernel }),
    keptLogs: parts.keptLogs,
    cgroupOf: id => {
      const container = table.all().find(({ record }) => record.id === id)
      return container === undefined ? undefined : runner.cgroupPath(container)
    },
    suspendHealthChecks: id => {
      const container = table.all().find(({ record }) => record.id === id)
      return container === undefined ? undefined : parts.health.suspend(container)
    },
    writtenPaths: () => writtenPaths(table, volumes),
    staleBindWarnings: () => staleBindWarnings(table, parts.binds, parts.launcher, volumes.index),
    bindSourceOf: source => parts.binds.actual(source),
    imageStore: images,
    imageCleaner,
    pruneDownloads: () => parts.downloads.prune(),
    downloadPaths: digest => parts.downloads.paths(digest),
    logSizes: () => Promise.all(table.all().map(container => logBytes(parts.logs.path(container)))),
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
    ...lifetimeOf(options, parts, builder),
  }
}

function wireImages(options: LocalEngineOptions, parts: Parts) {
  const { kernel, clock, random, dataRoot } = options
  const { snapshotter, images, downloads, registries, events, architecture, mapped } = parts
  const { table, files, lifecycle, containers } = parts
  const registryOptions = {
    store: images,
    downloads,
    registries,
    events,
    clock,
    platform: { os: 'linux', architecture },
  }
  const registry = new RegistryImages(registryOptions)
  const localImages: LocalImages = new LocalImages({
    store: images,
    events,
    clock,
    architecture,
    graphDriver: image => graphDriverOf(parts, image),
    usesOf: id => usesOf(table, id, builder.userOf(id)),
    pruneDownloads: () => downloads.prune(),
    registry,
    committing: (request, work, name) => commitContainer({ table, files, lifecycle }, request, work, name),
  })
  const buildParts: BuilderParts = {
    containers,
    steps: parts.steps,
    stepLimits: parts.stepLimits,
    deviceFolders: options.deviceFolders ?? CDI_FOLDERS,
    images: localImages,
    registry: new Repositories(registryOptions),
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
  const imageCleaner = new ImageCleaner({
    store: images,
    isInUse: id => usesOf(table, id, builder.userOf(id)).count > 0,
    onDeleted: id => events.publish('image', 'delete', id, { name: id }),
  })
  return { registry, localImages, imageCleaner, buildParts, builder }
}

function graphDriverOf(
  { snapshotter, images }: Parts,
  image: StoredImage,
): { readonly Name: string; readonly Data: Readonly<Record<string, string>> } {
  return {
    Name: snapshotter.driver,
    Data: {
      LowerDir: image.diffIds
        .slice(0, -1)
        .reverse()
        .map(diffId => images.layers.directory(diffId))
        .join(':'),
      UpperDir: image.diffIds.length === 0 ? '' : images.layers.directory(image.diffIds.at(-1) ?? ''),
    },
  }
}

/** The steps of the engine's start and end. */
function lifetimeOf(
  options: LocalEngineOptions,
  parts: Parts,
  builder: EngineBuilder,
): Pick<LocalEngine, 'restore' | 'goDown' | 'endContainers' | typeof Symbol.asyncDispose> {
  const { kernel, clock, logger } = options
  const { plugins, table, logs, launcher, lifecycle, networking, snapshotter, volumes, execs } = parts
  const { tasks, images, mapped } = parts
  return {
    restore: async ({ stopsRunning } = { stopsRunning: false }) => {
      await plugins.restore()
      await parts.steps.restore()
      parts.dockerFiles.restore(table.all().flatMap(({ id, state }) => (isUp(state) ? id : [])))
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
        turns: new StartLimiter(clock),
        execRoot: options.execRoot,
      })
      await recordDisksInUse(parts)
      await builder.restore()
      await parts.stepLimits.restore()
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

/** Records the disks of containers that were started by a version that recorded none. */
async function recordDisksInUse({ table, disks }: Parts): Promise<void> {
  const mounts = table.all().flatMap(({ record, state }) => (isUp(state) ? record.mounts : []))
  for (const source of new Set(mounts.filter(needsDisk).map(({ Source }) => Source))) await disks.findMissing(source)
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
