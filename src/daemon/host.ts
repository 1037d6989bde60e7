import { mkdirSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import type { ApiSocket } from '../../agent/engine/container/create/bind-sources.ts'
import { PlainAttachments } from '../../agent/exec/plain-attachments.ts'
import { createLinuxKernel } from '../../agent/kernel/linux/linux-kernel.ts'
import { createLinuxNetworkKernel } from '../../agent/kernel/linux/linux-network-kernel.ts'
import { TaskGroup } from '../base/async/task-group.ts'
import { messageOf, ShoalError } from '../base/errors.ts'
import { createHexId } from '../base/ids.ts'
import type { KvStore } from '../base/storage.ts'
import { NODE_HOOKS, type SharedServices } from '../features/node.ts'
import { StateFile } from '../node/state-file.ts'
import { CryptoRandom } from '../platform/clock/crypto-random.ts'
import { SystemClock } from '../platform/clock/system-clock.ts'
import { V8Heap } from '../platform/processes/buffer-collector.ts'
import { HeapTrimmer, mallocTrim } from '../platform/processes/heap-trimmer.ts'
import { IdleCollector } from '../platform/processes/idle-collector.ts'
import { LevelStore } from '../platform/storage/level-store.ts'
import { AuditLog } from './api/audit-log.ts'
import { createEngine } from './create-engine.ts'
import { DiskWatch } from './disk-watch.ts'
import { SelfCheck } from './doctor/self-check.ts'
import { refuseOldNftables, refuseUnfitSystem } from './host-fitness.ts'
import { createLoadSampler } from './load/create-load.ts'
import type { LoadSampler } from './load/load-sampler.ts'
import { MemoryReserve } from './memory-reserve.ts'
import type { DaemonMetrics } from './metrics/daemon-metrics.ts'
import { MetricsServer } from './metrics/metrics-server.ts'
import type { HostDeps } from './node-feature.ts'
import { TaskDiskWatch } from './task-disks/task-disk-watch.ts'
import { clockRecordIn, isSynchronized, WatchedClock } from './watched-clock.ts'

/** Version of all formats below the data root (docs/reference/formats.md). */
const DATA_FORMAT = 1

/** The parts of a daemon that it has with or without a cluster. */
export interface Host extends HostDeps, SharedServices {
  /** The agent's store. */
  readonly kv: KvStore
  /** Attaches standalone containers to the cluster's overlay networks. */
  readonly attachments: PlainAttachments
  readonly metrics: DaemonMetrics | undefined
  readonly selfCheck: SelfCheck
  readonly work: TaskGroup
  readonly disks: DiskWatch
  readonly taskDisks: TaskDiskWatch
  readonly memoryReserve: MemoryReserve
  readonly sampler: LoadSampler
}

/** Claims the data root and opens the engine, which has not taken over its containers yet. */
export async function openHost(
  given: Pick<Host, 'live' | 'logger' | 'own'>,
  apiSocket: () => ApiSocket | undefined,
): Promise<Host> {
  // `live` is the reloadable configuration, and `own` registers a component for disposal at shutdown.
  const { live, logger, own } = given
  refuseUnfitSystem()
  const config = live.current
  const random = new CryptoRandom()
  const clock = new WatchedClock({
    system: new SystemClock(),
    record: clockRecordIn(config.dataRoot),
    isSynchronized,
    logger,
  })
  // The engine restricts the permissions later, once it is sure that no other daemon uses the folder.
  mkdirSync(config.dataRoot, { recursive: true, mode: 0o711 })
  mkdirSync(config.execRoot, { recursive: true, mode: 0o711 })
  const kv = own(await claimDataRoot(config.dataRoot, config.execRoot))
  const kernel = createLinuxKernel()
  // Cuts latency: a read passes through the daemon and two managers, each competing with busy containers for CPU.
  kernel.processes.preferShortTurns(process.pid)
  own(new IdleCollector(clock))
  own(new HeapTrimmer(new V8Heap(), clock, mallocTrim()))
  const id = engineId(config.dataRoot, random)
  const attachments: PlainAttachments = new PlainAttachments({ clock, logger, containers: () => engine.containers })
  let metrics: DaemonMetrics | undefined
  const onHealthCheck = (failed: boolean): void => metrics?.healthCheck(failed)
  const networkKernel = createLinuxNetworkKernel()
  await refuseOldNftables(networkKernel.nft)
  const engine = own(
    await createEngine(live, logger, { kernel, networkKernel, clock, random, attachments, onHealthCheck, apiSocket }),
  )
  if (config.metricsAddress !== '') {
    // Loaded on demand: the metrics library takes 6 MB.
    const { createEngineMetrics } = await import('./metrics/engine-metrics.ts')
    metrics = createEngineMetrics(engine, kernel, id, config.execRoot)
    own(await MetricsServer.listen(config.metricsAddress, metrics, logger))
  }
  const audit = own(
    await AuditLog.open({ folder: join(config.dataRoot, 'audit'), hostname: hostname(), clock, logger }),
  )
  const selfCheck = new SelfCheck({ networks: engine.networks, hostname: hostname(), clock, logger })
  const work = own(new TaskGroup(logger))
  const disks = new DiskWatch({ folders: [config.dataRoot, config.execRoot], clock, logger })
  work.run('watch the clock', signal => clock.watch(signal))
  work.run('watch the disks', signal => disks.run(signal))
  const memoryReserve = new MemoryReserve(kernel, () => live.current)
  work.run('reserve memory', signal => memoryReserve.run(clock, signal))
  const sampler = createLoadSampler(engine, config.dataRoot, { kernel, clock, logger, own })
  const { dataRoot } = config
  const taskDisks = new TaskDiskWatch({
    dataRoot,
    containers: engine.writtenPaths,
    mounts: kernel.mounts,
    clock,
    logger,
  })
  // The watch shares the sampler's timer, so that an idle host wakes no more often.
  sampler.subscribe(() => void taskDisks.sample())
  const { sockets } = networkKernel
  const deps: HostDeps = { ...given, clock, random, kernel, sockets, id, engine, audit, resources: sampler }
  const services = NODE_HOOKS.createSharedServices(deps)
  services.ingress.requests.subscribe(step => metrics?.responseTimes.add(step))
  return { ...deps, ...services, kv, attachments, metrics, selfCheck, work, disks, taskDisks, memoryReserve, sampler }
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

/**
 * Refuses a data root in a newer format, which this build would misread. A missing version means the first format.
 * @throws ShoalError `data-root-newer` (failed-precondition)
 */
function checkDataFormat(dataRoot: string): void {
  const path = join(dataRoot, 'format.json')
  const format = new StateFile<{ readonly format: number }>(path).read()?.format ?? 1
  if (format <= DATA_FORMAT) return
  throw new ShoalError(
    'failed-precondition',
    'data-root-newer',
    `${path} says that a newer version of Shoal keeps its data here, in format ${format}; this one reads ` +
      `formats up to ${DATA_FORMAT}, and has changed nothing. Install the newer version again`,
  )
}
