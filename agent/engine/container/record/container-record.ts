import type {
  ContainerConfig,
  EndpointSettings,
  Health,
  HostConfig,
  MountPoint,
} from '../../../../src/api/engine/engine-json.ts'
import type { IdMapping } from '../../../kernel/id-mapping.ts'
import type { ContainerSandbox } from '../../../network/container-networks.ts'

export type ContainerStatus = 'created' | 'running' | 'paused' | 'restarting' | 'exited' | 'dead' | 'removing'

/** The durable state of a container. Each change replaces the whole file before it is acknowledged. */
export interface ContainerRecord {
  readonly id: string
  /** Without the leading slash. */
  readonly name: string
  /** See `ContainerTable.otherNames()`. */
  readonly otherNames?: readonly string[]
  readonly created: string
  readonly imageId: string
  readonly diffIds: readonly string[]
  /** The requested configuration merged with the image's. */
  readonly config: ContainerConfig
  readonly hostConfig: HostConfig
  /** It was created with secret variables, which are only in memory. */
  readonly hasSecretEnv?: boolean
  /** Target of an unfinished `docker update`, some of whose limits may already apply. */
  readonly updating?: HostConfig | undefined
  readonly endpoints: Readonly<Record<string, EndpointSettings>>
  /**
   * The container is not on the network of hostConfig.NetworkMode, because it was disconnected or its request named
   * other networks. Only `endpoints` count then.
   */
  readonly hasLeftMode?: boolean
  readonly mounts: readonly ContainerMount[]
  readonly state: RunState
  readonly restartCount: number
  /** Id mapping of its user namespace while it runs; absent for the host's. */
  readonly ids?: IdMapping | undefined
  /** AppArmor profile of the last start, or "unconfined"; absent where the kernel has no AppArmor. */
  readonly appArmorProfile?: string | undefined
  /** Network sandbox; set while the container runs. */
  readonly sandbox?: ContainerSandbox
  /** The user stopped the container, so restart policies leave it down; `always` still starts it with the daemon. */
  readonly stoppedByUser: boolean
}

/** The images that a container uses: that of its root file system, and those mounted in it. */
export function imagesOf({
  imageId,
  diffIds,
  mounts,
}: ContainerRecord): readonly { readonly id: string; readonly diffIds: readonly string[] }[] {
  return [{ id: imageId, diffIds }, ...mounts.flatMap(({ image }) => (image === undefined ? [] : [image]))]
}

/** A mount of the container. `Source` is the host path, also for volumes. */
export interface ContainerMount extends MountPoint {
  readonly Type: 'bind' | 'volume' | 'tmpfs' | 'image'
  readonly Source: string
  readonly Destination: string
  readonly RW: boolean
  readonly Propagation: string
  /** Whether to fill an empty volume from the image. */
  readonly copyUp: boolean
  /** Whether the volume was created for this container, and is removed with it. */
  readonly anonymous: boolean
  readonly recursive: boolean
  readonly subpath?: string
  readonly readOnlyReach?: 'only-itself' | 'all'
  /** The image of an image mount. */
  readonly image?: { readonly id: string; readonly diffIds: readonly string[] }
  /** Mount options of a tmpfs. */
  readonly tmpfsOptions?: readonly string[]
}

/** Why the kernel killed a process: at the container's own limit, or because the host was full. */
export interface KillFacts {
  readonly cause: 'limit' | 'host' | 'unknown'
  readonly limitBytes: number
}

export interface RunState {
  readonly status: ContainerStatus
  /** The daemon paused the container itself, for a commit. */
  readonly isBriefPause?: boolean | undefined
  readonly pid: number
  readonly exitCode: number
  readonly error: string
  /** The kernel has killed a process of this run for memory. */
  readonly oomKilled: boolean
  /** How many it has killed, and when and why the last. */
  readonly memoryKills?: (KillFacts & { readonly count: number; readonly atMs: number }) | undefined
  /** RFC 3339; ZERO_TIME for never. */
  readonly startedAt: string
  readonly finishedAt: string
  /** The container ended in a shutdown of the machine; its restart policy applies at the next boot. */
  readonly endedWithMachine?: boolean | undefined
  readonly health?: Health
}

export const ZERO_TIME = '0001-01-01T00:00:00Z'

/** Formats a time as Go does: RFC 3339 without trailing zeros. */
export function isoTime(atMs: number): string {
  return new Date(atMs).toISOString().replace(/\.?0*Z$/, 'Z')
}

export const NEW_STATE: RunState = {
  status: 'created',
  pid: 0,
  exitCode: 0,
  error: '',
  oomKilled: false,
  startedAt: ZERO_TIME,
  finishedAt: ZERO_TIME,
}

/** Whether the container runs or is about to restart: Docker's Running. */
export function isActive(state: RunState): boolean {
  return isUp(state) || state.status === 'restarting'
}
/** Whether the container has a process. */
export function isUp(state: RunState): boolean {
  return state.status === 'running' || state.status === 'paused'
}

/** Whether the container belongs to a task of a service. */
export function isTask({ config }: Pick<ContainerRecord, 'config'>): boolean {
  return 'com.docker.swarm.task.id' in (config.Labels ?? {})
}
