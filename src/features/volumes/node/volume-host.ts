import type { Duplex } from 'node:stream'
import type { LocalEngine } from '../../../../agent/engine/local-engine.ts'
import type { VolumeFiles } from '../../../../agent/engine/volume/volume-files.ts'
import type { Kernel } from '../../../../agent/kernel/kernel.ts'
import type { NodePort } from '../../../../agent/node-port/node-port.ts'
import type { ContainerInspectResponse } from '../../../api/engine/engine-json.ts'
import type { Task } from '../../../api/generated/objects.ts'
import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import type { KeyedMutex } from '../../../base/async/keyed-mutex.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Random } from '../../../base/random.ts'
import type { RpcCallOptions, RpcMethod } from '../../../base/rpc.ts'
import type { Proxies } from '../../../system/proxy-rules.ts'

const TASK_ID_LABEL = 'com.docker.swarm.task.id'
const SERVICE_NAME_LABEL = 'com.docker.swarm.service.name'

/** An RPC client for the leader, which uses the agent's session. */
interface LeaderClient {
  /** Makes a unary call. Retries until the timeout while the agent has no session. */
  call<Req, Res>(method: RpcMethod<Req, Res>, request: Req, options?: RpcCallOptions): Promise<Res>
  /** Makes a streaming call. Fails immediately if the agent has no session, or when the session ends. */
  stream<Req, Res>(method: RpcMethod<Req, Res>, request: Req, signal: AbortSignal): AsyncIterable<Res>
  /** Opens a tunnel through the leader. Resolves once the transfer's other node has connected. */
  tunnel(transferId: string, signal: AbortSignal): Promise<Duplex>
}

type FreezeEngine = Pick<LocalEngine, 'cgroupOf' | 'suspendHealthChecks'>

/** The node's services and paths that the sticky volume code depends on. */
export interface VolumeHost {
  readonly nodeId: string
  readonly hostname: string
  /** The engine's folder of volumes. */
  readonly volumesFolder: string
  /** A folder below the exec root, for runtime state that does not survive a reboot. */
  readonly runFolder: string
  readonly engine: Pick<LocalEngine, 'containers' | 'volumes' | 'volumeIndex' | 'keptVolumes' | 'eventLog'> &
    FreezeEngine & { readonly disks: Pick<LocalEngine['disks'], 'findMissing' | 'require'> }
  readonly files: VolumeFiles
  readonly proxies?: Proxies
  readonly kernel: Kernel
  readonly monitorPath: string
  readonly leader: LeaderClient
  readonly port: NodePort
  /** Runs a shell command in a container. @throws ShoalError `hook-failed` */
  readonly runHook: (containerId: string, command: string, signal: AbortSignal) => Promise<void>
  /** Pulls the task's image. @throws if this node could not start it */
  readonly prepareFor: (task: Task, signal: AbortSignal) => Promise<void>
  /** Locks by container id, so that only one copy or backup at a time freezes a container. */
  readonly freezeLocks: KeyedMutex
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** The part of it that freezes containers. */
export type FreezeHost = Pick<VolumeHost, 'kernel' | 'runFolder' | 'freezeLocks' | 'clock' | 'logger'> & {
  readonly engine: FreezeEngine
}

export interface MountingContainer {
  readonly id: string
  readonly name: string
  readonly imageId: string
  /** The service name. Like `taskId`, it is '' for a standalone container. */
  readonly service: string
  readonly taskId: string
  readonly stack: string | undefined
  /** Names of the requested volumes that the container mounts read-write. */
  readonly writes: readonly string[]
}

/** The containers that have one of the volumes mounted now. */
export async function containersMounting(
  { engine }: Pick<VolumeHost, 'engine'>,
  names: readonly string[],
): Promise<readonly MountingContainer[]> {
  const containers = names.length === 0 ? [] : await engine.containers.list({ filters: { volume: [...names] } })
  return containers.map(({ Id = '', Names, ImageID = '', Labels, Mounts }) => ({
    id: Id,
    name: Names?.[0]?.replace(/^\//, '') ?? Id,
    imageId: ImageID,
    writes: writableVolumeNames(names, Mounts),
    taskId: Labels?.[TASK_ID_LABEL] ?? '',
    stack: Labels?.[STACK_LABEL],
    service: Labels?.[TASK_ID_LABEL] === undefined ? '' : (Labels[SERVICE_NAME_LABEL] ?? ''),
  }))
}

/**
 * Whether a task starts only after a stopping container of its volumes has ended. Two databases on the same files would
 * lose writes, and a job that reads them is to see the last ones. A server that only reads, or whose neighbour only
 * reads, harms nothing.
 * @param written the volumes that the task writes
 */
export function mustOutwait(task: Task, written: readonly string[], stopping: MountingContainer): boolean {
  if (stopping.service === task.serviceAnnotations?.name) return true
  const runsOnce = task.oneOff !== undefined || task.jobIteration !== undefined
  return stopping.writes.some(name => runsOnce || written.includes(name))
}

/** Filters `names` to the volumes that are mounted read-write. */
export function writableVolumeNames(
  names: readonly string[],
  mounts: ContainerInspectResponse['Mounts'],
): readonly string[] {
  return names.filter(name => mounts?.some(({ Name, RW }) => Name === name && RW !== false))
}
