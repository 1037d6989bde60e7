import { readFileSync, writeFileSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { LocalBuilder } from '../../agent/build/local-builder.ts'
import type { ApiSocket } from '../../agent/engine/container/create/bind-sources.ts'
import type { ContainerDefaults } from '../../agent/engine/container/create/container-defaults.ts'
import { logFileBytesOn } from '../../agent/engine/container/create/task-defaults.ts'
import { createLocalEngine, type LocalEngine } from '../../agent/engine/local-engine.ts'
import type { KeptLogSupport } from '../../agent/engine/log/kept/kept-logs.ts'
import { DEFAULT_REGISTRY_CONFIG, type RegistryConfig } from '../../agent/engine/registry/registry-config.ts'
import { PlainAttachments } from '../../agent/exec/plain-attachments.ts'
import type { Kernel } from '../../agent/kernel/kernel.ts'
import type { NetworkKernel } from '../../agent/kernel/network-kernel.ts'
import { createLocalNetworks } from '../../agent/network/create-local-networks.ts'
import { SocketHolder } from '../../agent/network/dns/socket-holder.ts'
import type { Compressor } from '../base/compressor.ts'
import { DOCKER_ROOT } from '../base/docker-root.ts'
import type { Logger } from '../base/logger.ts'
import { CryptoRandom } from '../platform/clock/crypto-random.ts'
import { SystemClock } from '../platform/clock/system-clock.ts'
import { smallHeapCollector } from '../platform/processes/idle-collector.ts'
import { containerDefaults } from './config/container-defaults.ts'
import type { DaemonConfig } from './config/daemon-config.ts'
import { deviceFolders } from './config/device-folders.ts'
import type { LiveConfig } from './config/live-config.ts'
import { networkOptions } from './config/network-options.ts'
import { proxiesOf } from './config/proxies.ts'
import { SETTINGS } from './config/settings/settings.ts'
import { idMapping, readHostText } from './config/user-namespaces.ts'

export const MONITOR_PATH = fileURLToPath(new URL('../../../agent/monitor/shoal-monitor', import.meta.url))
const STANDBY_RESOLVER = fileURLToPath(new URL('./resolver/resolver-main.js', import.meta.url))

const OOM_SCORE_PATH = '/proc/self/oom_score_adj'
/**
 * How far Shoal's OOM score adjustment is below that of tasks. The OOM killer then picks a Shoal process only if it
 * exceeds every task by half of the host's memory. Such a process is the cause of the shortage, and containers survive
 * its death.
 */
const OOM_SCORE_MARGIN = 500

export interface EngineDeps {
  readonly kernel: Kernel
  readonly networkKernel: NetworkKernel
  readonly clock: SystemClock
  readonly random: CryptoRandom
  readonly attachments: PlainAttachments
  readonly onHealthCheck: (failed: boolean) => void
  readonly apiSocket: () => ApiSocket | undefined
}

export async function createEngine(
  live: LiveConfig,
  logger: Logger,
  { kernel, networkKernel, clock, random, attachments, onHealthCheck, apiSocket }: EngineDeps,
): Promise<LocalEngine> {
  const config = live.current
  const defaultsOf = await createContainerDefaultsReader(config)
  const engine = await createLocalEngine({
    builder: parts => new LocalBuilder(parts, config.builder.garbage, smallHeapCollector()),
    stepResources: () => live.current.builder.resources,
    dataRoot: config.dataRoot,
    execRoot: config.execRoot,
    cgroupParent: config.cgroupParent,
    kernel,
    clock,
    random,
    logger,
    monitorPath: MONITOR_PATH,
    defaultLog: { driver: config.logDriver, options: config.logOptions },
    keptLogs: keptLogSupport(live),
    containerDefaults: () => defaultsOf(live.current),
    defaultRuntime: () => live.current.runtime,
    onHealthCheck,
    apiSocket,
    deviceFolders: deviceFolders(config),
    socketOwner: () => live.current.socketOwner,
    dockerContainers: config.execRoot === SETTINGS.execRoot.fallback ? `${DOCKER_ROOT}/containers` : undefined,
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
        holder: new SocketHolder({
          processes: kernel.processes,
          monitorPath: MONITOR_PATH,
          standby: [process.execPath, STANDBY_RESOLVER, config.execRoot, ...config.dns],
          execRoot: config.execRoot,
          clock,
          logger,
        }),
        onEvent: event =>
          events.publish('network', event.Action ?? '', event.Actor?.ID ?? '', event.Actor?.Attributes ?? {}),
        ...networkOptions(config),
      })
      return { containers: networks, networks }
    },
  })
  live.onReload(() => void engine.keptLogs.trim())
  return engine
}

function keptLogSupport(live: LiveConfig): KeptLogSupport {
  let zstd: Compressor | undefined
  return {
    settings: () => ({ ageMs: live.current.keptLogsAgeMs, size: live.current.keptLogsSize }),
    compressor: async () => (zstd ??= (await import('../platform/files/zstd.ts')).loadZstd()),
  }
}

/** Returns a cached reader of container defaults. Also sets this process's OOM score, on which tasks' scores depend. */
async function createContainerDefaultsReader(
  config: DaemonConfig,
): Promise<(currentConfig: DaemonConfig) => ContainerDefaults> {
  const oomScoreOffset = protectFromOomKiller(config.oomScoreAdjust)
  const { blocks, bsize } = await statfs(config.dataRoot)
  const read = (currentConfig: DaemonConfig): ContainerDefaults => ({
    ...containerDefaults(currentConfig),
    tasks: { oomScoreOffset, logFileBytes: currentConfig.taskLogCap ? logFileBytesOn(blocks * bsize) : 0 },
  })
  let known = { config, defaults: read(config) }
  return currentConfig => {
    if (currentConfig !== known.config) known = { config: currentConfig, defaults: read(currentConfig) }
    return known.defaults
  }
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

/**
 * Makes the OOM killer pick tasks before this process, and before the manager, monitors and proxy, which inherit its
 * score. Containers do not inherit it.
 * @param given the setting `oom-score-adjust`; 0 leaves the score as it is
 * @returns the offset to add to tasks' scores if this process may not lower its own
 */
export function protectFromOomKiller(given: number | undefined, path = OOM_SCORE_PATH): number {
  if (given !== undefined) {
    if (given !== 0) writeFileSync(path, String(given))
    return 0
  }
  const daemonScore = Number(readFileSync(path, 'utf8'))
  // The service manager has already lowered the score.
  if (daemonScore < 0) return 0
  try {
    writeFileSync(path, String(-OOM_SCORE_MARGIN))
    return 0
  } catch {
    // Without CAP_SYS_RESOURCE, as in system containers.
    return daemonScore + OOM_SCORE_MARGIN
  }
}
