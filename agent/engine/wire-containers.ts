import { hostname } from 'node:os'
import { join } from 'node:path'
import { ShoalError } from '../../src/base/errors.ts'
import { readJson } from '../disk/durable-file.ts'
import { NoneNetworks } from '../network/none-networks.ts'
import { createConnectableContainers, fixedAddressesOf } from './container/connectable-containers.ts'
import { ContainerFiles } from './container/container-files.ts'
import { ContainerCreator } from './container/create/container-creator.ts'
import { NO_DEFAULTS } from './container/create/container-defaults.ts'
import { readHostFacts, type HostFacts } from './container/create/host-facts.ts'
import { LocalContainers } from './container/local-containers.ts'
import { imagesOf, isUp, type ContainerRecord } from './container/record/container-record.ts'
import { Container } from './container/record/container.ts'
import { ContainerLogs } from './container/run/container-logs.ts'
import { ContainerNamespaces } from './container/run/container-namespaces.ts'
import { ContainerProcesses } from './container/run/container-processes.ts'
import { ContainerRoots } from './container/run/container-roots.ts'
import { ContainerRunner } from './container/run/container-runner.ts'
import { HealthMonitor } from './container/run/health-monitor.ts'
import { DatabaseGuard } from './container/database-guard.ts'
import { readProcessActivity } from './container/process-activity.ts'
import { Lifecycle } from './container/run/lifecycle.ts'
import { LocalExecs } from './container/run/local-execs.ts'
import { taskLogOf } from './container/run/container-log-config.ts'
import { MemoryKills } from './container/run/memory-kills.ts'
import { MountSources } from './container/run/mount-sources.ts'
import type { EngineNetworking, LocalEngineOptions } from './local-engine.ts'
import { KeptLogs, type KeptLogSupport } from './log/kept/kept-logs.ts'
import type { EngineStores } from './open-stores.ts'
import { CDI_FOLDERS } from './runtime/cdi.ts'
import { StepExecutor } from './step/step-executor.ts'
import { StepLimits } from './step/step-limits.ts'
import { StepNetworks } from './step/step-networks.ts'

const NO_KEPT_LOGS: KeptLogSupport = {
  settings: () => ({ ageMs: 0, size: { bytes: 0 } }),
  compressor: async () => {
    throw new ShoalError('internal', 'unexpected-value', 'this engine keeps no logs')
  },
}

/** The parts that create, run and remove containers. */
export type ContainerParts = Awaited<ReturnType<typeof wireContainers>>

type Deps = EngineStores & {
  readonly networking: EngineNetworking
  readonly logs: ContainerLogs
  readonly roots: ContainerRoots
  readonly namespaces: ContainerNamespaces
  readonly processes: ContainerProcesses
}

export async function wireContainers(options: LocalEngineOptions, stores: EngineStores) {
  const { kernel, clock, random, logger } = options
  const { table, events, launcher, tasks, snapshotter, images, mapped, trees, volumes, binds, runtimes } = stores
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
  const keptLogs = await openKeptLogs(options, stores)
  const logs = new ContainerLogs({
    table,
    launcher,
    kernel,
    clock,
    random,
    logger,
    tasks,
    kept: keptLogs,
    proxies: options.registries?.().proxies,
  })
  const roots = new ContainerRoots({ snapshotter, layers: images.layers, mapped })
  const namespaces = new ContainerNamespaces({
    table,
    networks: networking.containers,
    roots,
    processes: kernel.processes,
  })
  const processes = createProcesses(options, stores, logs)
  const parts = { ...stores, networking, logs, roots, namespaces, processes }
  const runner = createRunner(options, parts)
  const memoryKills = new MemoryKills({ table, runner, cgroups: kernel.cgroups, clock, tasks })
  const { execs, lifecycle, health } = createLifecycle(options, parts, runner, memoryKills)
  const runtimeNames = [
    runtimes.standard.name,
    ...[...runtimes.byName.keys()].filter(name => name !== runtimes.standard.name),
  ]
  const facts = factsOf(options, parts, runtimeNames)
  const creator = createCreator(options, parts, facts)
  const files = new ContainerFiles({ trees, table, roots, volumes, snapshotter, kernel, binds })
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
  return {
    networking,
    logs,
    keptLogs,
    runner,
    execs,
    lifecycle,
    health,
    memoryKills,
    runtimeNames,
    files,
    containers,
    ...createBuildStepParts(options, parts, facts),
  }
}

function createProcesses(options: LocalEngineOptions, stores: EngineStores, logs: ContainerLogs): ContainerProcesses {
  const { kernel } = options
  const { table, launcher, runtimes, appArmor, architecture, binds } = stores
  return new ContainerProcesses({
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
    dockerFiles: stores.dockerFiles,
  })
}

function createBuildStepParts(options: LocalEngineOptions, deps: Deps, facts: () => HostFacts) {
  const { kernel, clock, random, logger } = options
  const { tasks, launcher, snapshotter, networking, namespaces, processes, mapped, architecture } = deps
  const cgroup = join('/', options.cgroupParent, 'builds')
  const steps = new StepExecutor({
    ...{ kernel, random, tasks, launcher, snapshotter, namespaces, processes, mapped, architecture, facts },
    networks: new StepNetworks({ networks: networking.containers, layers: deps.images.layers, mapped, clock, tasks }),
    defaults: options.containerDefaults ?? (() => NO_DEFAULTS),
    deviceFolders: options.deviceFolders ?? CDI_FOLDERS,
    cgroupParent: cgroup,
  })
  const settings = options.stepResources ?? (() => ({}))
  return { steps, stepLimits: new StepLimits({ kernel, clock, logger, tasks, cgroup, settings }) }
}

function createRunner(options: LocalEngineOptions, deps: Deps): ContainerRunner {
  const { kernel, clock, logger, dataRoot } = options
  const { table, roots, images, volumes, subpaths, binds, namespaces, processes, events, tasks } = deps
  return new ContainerRunner({
    roots,
    namespaces,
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
    processes,
    events,
    clock,
    logger,
    tasks,
  })
}

function createLifecycle(
  options: LocalEngineOptions,
  deps: Deps,
  runner: ContainerRunner,
  memoryKills: MemoryKills,
): { readonly execs: LocalExecs; readonly lifecycle: Lifecycle; readonly health: HealthMonitor } {
  const { kernel, clock, random, logger } = options
  const { table, launcher, tasks, logs, volumes, snapshotter, events, images } = deps
  const publish = (container: Container, action: string, more: Readonly<Record<string, string>> = {}): void =>
    runner.publish(container, action, more)
  const execs = new LocalExecs({ table, launcher, kernel, clock, random, tasks, publish })
  const health = new HealthMonitor({
    clock,
    publish,
    onCheck: options.onHealthCheck,
    probe: (container, command, signal) => execs.run(container, command, signal),
  })
  const databases = new DatabaseGuard({
    table,
    imageConfigOf: id => images.find(id)?.file.config,
    commandLinesIn: async container => {
      const activity = await readProcessActivity(kernel.cgroups.pids(runner.cgroupPath(container)))
      return [...activity.values()].map(({ command }) => command)
    },
  })
  const lifecycle = new Lifecycle({
    memoryKills,
    runner,
    health,
    databases,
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
      deps.dockerFiles.remove(container.id)
      tasks.run('note the use of an image', () => images.marks.touch(container.record.imageId))
      // If an image was force-removed while this container used it, its layers were kept. Drop them now, unless
      // something else uses them.
      const deletedImages = imagesOf(container.record).filter(({ id }) => images.find(id) === undefined)
      if (deletedImages.length > 0)
        tasks.run('drop layers', async () => {
          await images.dropLayers(deletedImages.flatMap(({ diffIds }) => diffIds))
        })
    },
  })
  return { execs, lifecycle, health }
}

function factsOf(options: LocalEngineOptions, { mapped }: Deps, runtimeNames: readonly string[]): () => HostFacts {
  const machine = readHostFacts(options.kernel, runtimeNames, mapped !== undefined)
  return () => ({
    ...machine,
    runtimes: [options.defaultRuntime?.() ?? '', ...runtimeNames].filter(
      (name, at, all) => runtimeNames.includes(name) && all.indexOf(name) === at,
    ),
  })
}

function createCreator(options: LocalEngineOptions, deps: Deps, facts: () => HostFacts): ContainerCreator {
  const { clock, random, dataRoot } = options
  const { table, images, volumes, snapshotter, networking, binds } = deps
  return new ContainerCreator({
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
}

async function openKeptLogs(
  { dataRoot, clock, logger, keptLogs = NO_KEPT_LOGS }: LocalEngineOptions,
  { table, tasks }: EngineStores,
): Promise<KeptLogs> {
  return KeptLogs.open({
    ...keptLogs,
    root: join(dataRoot, 'kept-logs'),
    present: () =>
      table.all().flatMap(({ id, record, state }) => {
        const log = taskLogOf(record, table.directory(id))
        return log === undefined ? [] : { ...log, isRunning: isUp(state) }
      }),
    logIn: async folder => {
      const record = await readJson<ContainerRecord>(join(folder, 'container.json'))
      return record === undefined ? undefined : taskLogOf(record, folder)
    },
    clock,
    logger,
    tasks,
  })
}
