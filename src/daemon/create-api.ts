import { readdir } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { diskUsage } from '../../agent/engine/snapshot/disk-usage.ts'
import { TREES_FOLDER } from '../../agent/engine/volume/volume-records.ts'
import { deviceWarnings } from '../../agent/exec/offered-resources.ts'
import type { OtherUsage, UsageSum } from '../api/engine/other-usage-json.ts'
import { TROUBLES_RPC } from '../api/generated/methods.ts'
import { createClusterTlsReader } from '../ca/tls-info.ts'
import { API_FEATURES } from '../features/api.ts'
import { createApiServer } from '../http/api-server.ts'
import type { Backends } from '../http/backends.ts'
import { clusterInfoToJson } from '../http/convert/cluster.ts'
import type { ControlBackend } from '../http/routes/control-backend.ts'
import type { SystemBackend } from '../http/routes/system.ts'
import type { HttpServer } from '../http/server/http-server.ts'
import type { TaskAccessBackend } from '../http/task-access/task-access-backend.ts'
import { BLOB_FOLDER } from '../platform/files/blob-folder.ts'
import { createControlBackend } from './api/control-client.ts'
import { createLiveBackend } from './api/live-backend.ts'
import { withLocalLogs } from './api/local-logs.ts'
import { Staleness } from './api/staleness.ts'
import { createSwarmBackend } from './api/swarm-backend.ts'
import { createSystemBackend } from './api/system-backend.ts'
import { deviceFolders } from './config/device-folders.ts'
import { createDoctorBackend } from './doctor/doctor-backend.ts'
import { createFeatures } from './feature.ts'
import { createHostWarnings } from './host-fitness.ts'
import type { Host } from './host.ts'
import { createLoadBackend } from './load/create-load.ts'
import type { Member } from './member.ts'
import { createRecoveryBackend } from './recovery/recovery-backend.ts'
import { createStackFilesBackend } from './stack-files/stack-files-backend.ts'
import { createTaskAccess } from './task-access/task-access.ts'
import { VERSION } from './version.ts'

/** Timeout for the manager call during a metrics scrape. Below Prometheus's default timeout of 10 s. */
const SCRAPE_MS = 5_000

export interface ApiDeps {
  readonly system: SystemBackend
  /** Where invited people reach the dashboard; undefined if this daemon serves none. */
  readonly dashboardOrigin: () => string | undefined
}

/** The API server with all backends and features. It does not listen yet. */
export function createApi(host: Host, member: Member, deps: ApiDeps): HttpServer {
  const { engine, metrics, sampler, clock, random, logger } = host
  const { swarm } = member
  const config = host.live.current
  const staleness = new Staleness()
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
    taskDisks: () => host.taskDisks.disks,
    troubles: async () => (await swarm.manager().unary(TROUBLES_RPC.list, {}, { timeoutMs: SCRAPE_MS })).list,
    taskLabels: () => engine.usages().map(({ labels }) => labels),
    control,
    clock,
  })
  const taskAccess = createTaskAccess({
    self: () =>
      swarm.ownManager === undefined ? undefined : { nodeId: swarm.ownManager.nodeId, hostname: hostname() },
    isLocal: ref => engine.containers.has(ref),
    isExact: ref => engine.containers.hasWhole(ref),
    manager: () => swarm.ownManager?.client,
    untilManagerAnswers: () => swarm.untilManagerAnswers(),
  })
  const { routes, describeImage } = createFeatures(API_FEATURES, { ...host, ...member, ...deps, control, taskAccess })
  return createApiServer({
    logger,
    clock,
    random,
    version: VERSION,
    experimental: config.experimental,
    corsOrigins: config.corsHeader,
    requestHeaders: signal => staleness.headers(signal),
    routes,
    backends: {
      system: deps.system,
      ...engineBackends(host),
      ...clusterBackends(host, member, { control: withLocalLogs(control, engine.containers), taskAccess }),
      describePushedImage: describeImage,
      stackFiles: createStackFilesBackend(
        control,
        async (image, signal) =>
          (await describeImage(image, signal)) ?? engine.images.distribution(image, undefined, signal),
      ),
    },
  })
}

export function createSystem(host: Host, { swarm, backups, diskState }: Member): SystemBackend {
  const { live, clock, kernel, id, engine, selfCheck } = host
  const clusterTlsInfo = createClusterTlsReader()
  const hostWarnings = createHostWarnings(kernel, engine.runtimeWarnings)
  return createSystemBackend({
    config: () => live.current,
    clock,
    kernel,
    engineId: id,
    runtime: engine.runtime.name,
    runtimes: engine.runtimeNames,
    hostWarnings: async () => [
      ...(await hostWarnings()),
      ...engine.staleBindWarnings(),
      ...host.memoryReserve.warnings(),
      ...deviceWarnings(live.current.nodeGenericResources, deviceFolders(live.current)),
    ],
    backupFailure: () => backups.failure,
    diskState,
    networkWarnings: () => [...(engine.networks.warnings?.() ?? []), ...selfCheck.warnings()],
    hasUserNamespaces: engine.idMapping !== undefined,
    appArmorProblem: () => engine.appArmor.problem,
    deviceFolders: deviceFolders(live.current),
    swarm,
    eventListeners: () => engine.eventLog.subscriberCount,
    drivers: engine.drivers,
    containers: engine.containers,
    images: engine.images,
    login: engine.images.login.bind(engine.images),
    clusterJson: object =>
      object.cluster === undefined ? undefined : clusterInfoToJson(object.cluster, clusterTlsInfo(object.cluster)),
  })
}

function engineBackends({ live, engine, builds, metrics, audit }: Host) {
  return {
    containers: metrics?.timedContainers(engine.containers) ?? engine.containers,
    execs: engine.execs,
    images: metrics?.timedImages(engine.images) ?? engine.images,
    builder: builds.backend,
    networks: metrics?.timedNetworks(engine.networks) ?? engine.networks,
    volumes: engine.volumes,
    plugins: engine.plugins,
    events: engine.events,
    otherUsage: () => otherUsage({ engine, live }),
    audit,
  } satisfies Partial<Backends>
}

function clusterBackends(
  host: Host,
  { swarm, agent }: Member,
  { control, taskAccess }: { readonly control: ControlBackend; readonly taskAccess: TaskAccessBackend },
) {
  const { engine, sampler, clock } = host
  return {
    control,
    taskAccess,
    live: createLiveBackend({
      info: () => ({
        hostname: hostname(),
        version: VERSION,
        role: swarm.role ?? 'none',
        managers: swarm.state?.managers.map(({ addr }) => addr) ?? [],
      }),
      manager: () => swarm.manager(),
      agent,
      clock,
    }),
    load: createLoadBackend(swarm, taskAccess, { sampler, control, clock }),
    swarm: createSwarmBackend(swarm, host.live.current, engine.networks),
    recovery: createRecoveryBackend(swarm, clock),
    doctor: createDoctorBackend({ control, taskAccess, networks: engine.networks, hostname: hostname(), clock }),
  } satisfies Partial<Backends>
}

/** Measures what is on this host's disk besides images, containers, volumes and build cache. */
async function otherUsage({ engine, live }: Pick<Host, 'engine' | 'live'>): Promise<OtherUsage> {
  const { dataRoot } = live.current
  const logs = (await engine.logSizes()).filter(bytes => bytes > 0)
  const kept = await engine.keptLogs.usage()
  return {
    Logs: { Count: logs.length, Size: logs.reduce((sum, bytes) => sum + bytes, 0) },
    KeptLogs: { Count: kept.files, Size: kept.bytes },
    VolumeCopies: await usageOf(join(dataRoot, 'volumes', TREES_FOLDER), 'folders'),
    PushedImages: await usageOf(join(dataRoot, 'swarm', BLOB_FOLDER), 'files'),
  }
}

async function usageOf(folder: string, counted: 'files' | 'folders'): Promise<UsageSum> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => [])
  const Count = entries.filter(entry => entry.isDirectory() === (counted === 'folders')).length
  return { Count, Size: Count === 0 ? 0 : await diskUsage(folder) }
}
