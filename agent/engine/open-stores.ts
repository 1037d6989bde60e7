import { chmod } from 'node:fs/promises'
import { join } from 'node:path'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { sha256Hex } from '../../src/system/sha256.ts'
import { rootOf } from '../kernel/id-mapping.ts'
import { BindSources } from './container/create/bind-sources.ts'
import { DockerFiles } from './container/docker-files.ts'
import { isActive, imagesOf } from './container/record/container-record.ts'
import { ContainerTable } from './container/record/container-table.ts'
import { Disks } from './disks/disks.ts'
import { EventLog } from './event-log.ts'
import { closeFolder } from './files/close-folder.ts'
import { FileTrees } from './files/file-trees.ts'
import { closeMappedFolders, MappedFolders } from './files/mapped-folders.ts'
import { TreePrograms } from './files/tree-programs.ts'
import { ImageMarks } from './image/image-marks.ts'
import { ImageStore } from './image/image-store.ts'
import { LayerStore } from './image/layer-store.ts'
import type { LocalEngineOptions } from './local-engine.ts'
import { LocalPlugins } from './plugin/local-plugins.ts'
import { LayerDownloads } from './registry/layer-downloads.ts'
import { NameLookup } from './registry/name-lookup.ts'
import { Registries } from './registry/registries.ts'
import { DEFAULT_REGISTRY_CONFIG } from './registry/registry-config.ts'
import { AppArmor } from './runtime/app-armor.ts'
import { Launcher } from './runtime/launcher.ts'
import { checkMonitor } from './runtime/monitor-version.ts'
import { chooseRuntimes } from './runtime/oci-runtime.ts'
import { CopySnapshotter } from './snapshot/copy-snapshotter.ts'
import { OverlaySnapshotter } from './snapshot/overlay-snapshotter.ts'
import { LocalVolumes } from './volume/local-volumes.ts'
import { SubpathMounts } from './volume/subpath-mounts.ts'

/** Folders of the data root that containers see parts of. */
const CONTAINER_VISIBLE_FOLDERS = ['layers', 'snapshots', 'volumes', 'containers', 'build']

/** The engine's on-disk stores, and the services that all its components share. */
export type EngineStores = Awaited<ReturnType<typeof openStores>>
type Basics = Awaited<ReturnType<typeof openBasics>>

export async function openStores(options: LocalEngineOptions) {
  const { kernel, clock, random, logger, dataRoot } = options
  const basics = await openBasics(options)
  const { trees, disks } = basics
  const images = new ImageStore(
    join(dataRoot, 'images'),
    {
      layers: new LayerStore(join(dataRoot, 'layers'), kernel, random, { trees }),
      marks: new ImageMarks(join(dataRoot, 'images', 'marks'), clock),
    },
    logger,
    diffId => table.all().some(({ record }) => imagesOf(record).some(({ diffIds }) => diffIds.includes(diffId))),
  )
  const table = new ContainerTable(join(dataRoot, 'containers'), logger)
  const snapshotRoot = join(dataRoot, 'snapshots')
  const snapshotter =
    options.snapshotter === 'copy'
      ? new CopySnapshotter(snapshotRoot, trees)
      : new OverlaySnapshotter(snapshotRoot, kernel.mounts, trees)
  const downloads = new LayerDownloads(join(dataRoot, 'downloads'), clock)
  const registries = new Registries({
    config: options.registries ?? (() => DEFAULT_REGISTRY_CONFIG),
    lookup: options.names ?? new NameLookup(),
    clock,
  })
  const binds = new BindSources({ ...options, mounts: kernel.mounts, disks })
  let mapped: MappedFolders | undefined = undefined
  const onVolumesOpened = async (): Promise<void> => mapped?.remount('volumes')
  const { plugins, volumes } = createVolumes(options, {
    ...basics,
    table,
    registries,
    downloads,
    binds,
    onVolumesOpened,
  })
  const dockerFiles = new DockerFiles({ ...options, binds })
  const subpaths = new SubpathMounts(join(options.execRoot, 'subpaths'), kernel.mounts)
  await Promise.all([images.open(), downloads.open(), table.open(), volumes.open(), subpaths.open()])
  mapped = await openMappedFolders(options)
  return {
    ...basics,
    images,
    table,
    snapshotter,
    downloads,
    registries,
    plugins,
    volumes,
    binds,
    dockerFiles,
    subpaths,
    mapped,
  }
}

async function openBasics(options: LocalEngineOptions) {
  const { kernel, clock, logger } = options
  const architecture = options.architecture ?? (process.arch === 'x64' ? 'amd64' : process.arch)
  const disks = new Disks({ mounts: kernel.mounts, recordOf: point => diskRecordOf(point, options), clock, logger })
  await restrictRootAccess(options)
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
  return { architecture, disks, runtimes, launcher, events, tasks, appArmor, trees }
}

/** Mounts in the engine's own folders, such as those of plugins, come and go, and are not recorded. */
function diskRecordOf(point: string, { dataRoot, execRoot }: LocalEngineOptions): string | undefined {
  const isIn = (folder: string): boolean => `${point}/`.startsWith(join(folder, '/'))
  const isOwn = (isIn(dataRoot) && !isIn(join(dataRoot, 'volumes'))) || isIn(execRoot)
  return isOwn ? undefined : join(dataRoot, 'disks', sha256Hex(point).slice(0, 12))
}

/** Creates plugins and volumes together, because plugins provide volumes, and volumes keep plugins in use. */
function createVolumes(
  options: LocalEngineOptions,
  parts: Basics & {
    readonly table: ContainerTable
    readonly registries: Registries
    readonly downloads: LayerDownloads
    readonly binds: BindSources
    readonly onVolumesOpened: () => Promise<void>
  },
): { readonly plugins: LocalPlugins; readonly volumes: LocalVolumes } {
  const { kernel, clock, random, logger, dataRoot } = options
  const { architecture, launcher, events, trees, table, registries, downloads, binds } = parts
  const usersOf = (volume: string): readonly string[] =>
    table
      .all()
      .filter(container => container.record.mounts.some(mount => mount.Type === 'volume' && mount.Name === volume))
      .map(container => container.id)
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
    disks: parts.disks,
    onOpened: parts.onVolumesOpened,
    events,
    clock,
    random,
    usersOf,
    resolveBind: source => binds.redirectedFolder(source) ?? source,
    managedPlugins: plugins.enabled,
    pluginFolders: options.pluginFolders,
    pluginWaitMs: options.pluginWaitMs,
  })
  return { plugins, volumes }
}

async function openMappedFolders({
  dataRoot,
  execRoot,
  idMapping,
  kernel,
}: LocalEngineOptions): Promise<MappedFolders | undefined> {
  const root = join(execRoot, 'idmap')
  await closeMappedFolders(root, kernel.mounts)
  return (
    idMapping &&
    MappedFolders.open(idMapping, { root, dataRoot, mounts: kernel.mounts, folders: CONTAINER_VISIBLE_FOLDERS })
  )
}

/**
 * Denies the host's other users access to container files, which include passwords and setuid programs (D-751). Also
 * restricts folders that an older version left open. With userns-remap, the remapped root's group may still traverse
 * the data root, because the runtime enters the root file system as that user; everything else is passed to it by
 * descriptor.
 */
async function restrictRootAccess({ dataRoot, execRoot, idMapping }: LocalEngineOptions): Promise<void> {
  // closeFolder() makes a folder private to our user. The group, if given, may still traverse it.
  await closeFolder(dataRoot, idMapping === undefined ? undefined : rootOf(idMapping).gid)
  await closeFolder(execRoot)
  // VolumeRecords closes its own folder, which may be on a missing disk.
  for (const folder of CONTAINER_VISIBLE_FOLDERS) if (folder !== 'volumes') await closeFolder(join(dataRoot, folder))
  // Let everyone traverse `snapshots`, not just the remapped root's group: that group has no valid id in the ID-mapped
  // mount of this folder.
  if (idMapping !== undefined) await chmod(join(dataRoot, 'snapshots'), 0o711)
}
