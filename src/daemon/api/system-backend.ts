import { release } from 'node:os'
import type { Drivers } from '../../../agent/engine/drivers.ts'
import type { Kernel } from '../../../agent/kernel/kernel.ts'
import type { ContainerSummary, ImageSummary, SystemInfo, SystemVersion } from '../../api/engine/engine-json.ts'
import type { StoreObject } from '../../api/generated/objects.ts'
import type { DiskState } from '../../api/swarm/node-disk.ts'
import { BUILD_ID } from '../../base/build-id.ts'
import type { Clock } from '../../base/clock.ts'
import type { SystemBackend } from '../../http/routes/system.ts'
import type { DaemonConfig } from '../config/daemon-config.ts'
import { goArch } from './machine-facts.ts'
import { localSwarmInfo } from './swarm-info.ts'
import type { SwarmNode } from '../../node/swarm-node.ts'
import { serverVersion, systemInfo } from './system-info.ts'
import { VERSION } from '../version.ts'

/** Data sources for /info and /version. */
export interface SystemBackendParts {
  readonly config: () => DaemonConfig
  readonly clock: Clock
  readonly kernel: Kernel
  /** The engine's stable id. */
  readonly engineId: string
  /** The default runtime's program. */
  readonly runtime: string
  /** All runtimes that containers can select. */
  readonly runtimes: readonly string[]
  /** Containers get user namespaces unless they request the host's. */
  readonly hasUserNamespaces: boolean
  /** Why containers have no AppArmor profile although the kernel supports AppArmor; else empty. */
  readonly appArmorProblem: () => string
  /** Folders with Container Device Interface specifications. */
  readonly deviceFolders: readonly string[]
  readonly swarm: SwarmNode
  /** Why the last scheduled backup failed; empty when it succeeded, or none is configured. */
  readonly backupFailure: () => string
  /** Undefined while this host's disk has room. */
  readonly diskState: () => DiskState | undefined
  /** Problems of the host, such as programs that are too old, and what the kernel lacks. */
  readonly hostWarnings: () => Promise<readonly string[]>
  /** Problems that prevent container networking. */
  readonly networkWarnings: () => readonly string[]
  readonly containers: { list(options: { readonly all: boolean }): Promise<readonly ContainerSummary[]> }
  readonly images: { list(options: { readonly all: boolean }): Promise<readonly ImageSummary[]> }
  /** Number of clients that follow the engine's events. */
  readonly eventListeners: () => number
  readonly drivers: () => Drivers
  /** Converts the cluster object as for GET /swarm, for the Cluster part of info. */
  readonly clusterJson: (object: StoreObject) => NonNullable<SystemInfo['Swarm']>['Cluster']
  /** Checks registry credentials. */
  readonly login?: SystemBackend['auth']
}

/** A SystemBackend with this host's data, for /info, /version and /_ping. */
export function createSystemBackend(parts: SystemBackendParts): SystemBackend {
  let versions: Promise<RuntimeVersion> | undefined
  const runtimeVersion = (): Promise<RuntimeVersion> => (versions ??= askVersion(parts.kernel, parts.runtime))
  return {
    version: async () => systemVersion(parts, await runtimeVersion()),
    info: async () => systemInfo(parts, await runtimeVersion()),
    swarmInfo: async () => localSwarmInfo(parts.swarm),
    swarmState: () => ({
      LocalNodeState: parts.swarm.localState,
      ControlAvailable: parts.swarm.state?.role === 'manager',
    }),
    auth: parts.login,
  }
}

export interface RuntimeVersion {
  readonly version: string
  readonly commit: string
}

function systemVersion({ config, runtime }: SystemBackendParts, { version, commit }: RuntimeVersion): SystemVersion {
  return {
    Version: serverVersion(config()),
    GitCommit: BUILD_ID,
    Os: 'linux',
    Arch: goArch(),
    KernelVersion: release(),
    GoVersion: `node ${process.version}`,
    Experimental: config().experimental,
    Components: [
      { Name: runtime, Version: version, Details: { GitCommit: commit } },
      { Name: 'shoal-monitor', Version: VERSION, Details: { GitCommit: BUILD_ID } },
      { Name: 'Shoal', Version: VERSION, Details: { GitCommit: BUILD_ID } },
    ],
  }
}

/**
 * Parses the version output: crun prints "crun version 1.8.1" and "commit: …", runc "runc version 1.1.5+ds1" and
 * "commit: …".
 */
async function askVersion(kernel: Kernel, runtime: string): Promise<RuntimeVersion> {
  const { code, stdout } = await kernel.processes.run([runtime, '--version'])
  const text = stdout.toString()
  if (code !== 0) return { version: '', commit: '' }
  return { version: /version (\S+)/.exec(text)?.[1] ?? '', commit: /commit: ?(\S+)/.exec(text)?.[1] ?? '' }
}
