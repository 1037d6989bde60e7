import type {
  NetworkAttachment as AttachmentJson,
  SwarmNetwork,
  Task as TaskJson,
  TaskStatus as StatusJson,
} from '../../api/engine/swarm-json.ts'
import type { Network, NetworkAttachment, Task, TaskStatus } from '../../api/generated/objects.ts'
import { isComposeReplica } from '../../api/swarm/stack.ts'
import { isTaskDesired, isTaskLive, WARNING_PREFIX } from '../../api/swarm/task-state.ts'
import { memoize } from '../../base/memoize.ts'
import { annotationsToJson, genericToJson, metaToJson } from './common.ts'
import { some, timeText } from './json-value.ts'
import { ipamOfSpec, ipamOfState, networkOptions } from './network.ts'
import { portToJson } from './service-spec.ts'
import { taskSpecToJson } from './task-spec.ts'

/** The tasks of a list share these objects. */
const sharedSpecToJson = memoize(taskSpecToJson)
const sharedNetworkToJson = memoize(swarmNetworkToJson)

/** @param networks by id, for the attachments: clients such as Traefik read names and subnets there */
export function taskToJson(task: Task, networks: ReadonlyMap<string, Network>): TaskJson {
  return {
    ID: task.id,
    ...metaToJson(task.meta),
    ...annotationsToJson(task.annotations),
    Spec: task.spec === undefined ? {} : sharedSpecToJson(task.spec),
    ServiceID: some(task.serviceId),
    Slot: some(task.slot),
    NodeID: some(task.nodeId),
    AssignedGenericResources: genericToJson(task.genericResources),
    Status: {
      ...statusToJson(task.status),
      Message: some(messageOf(task)),
      Err: some(errorOf(task)),
      ...evictionToJson(task),
    },
    DesiredState: task.desiredState,
    NetworksAttachments: some(task.networks.map(attachment => attachmentToJson(attachment, networks))),
    Volumes: task.clusterVolumes?.mounts.map(mount => ({
      ID: mount.volumeId,
      Source: mount.source,
      Target: mount.target,
    })),
    JobIteration: task.jobIteration === undefined ? undefined : { Index: task.jobIteration },
  }
}

/** Once an evicted task has stopped, it reads as in Docker. */
function evictionToJson({ eviction, status }: Task): StatusJson {
  if (eviction === undefined || status?.state !== 'shutdown') return {}
  const Message = eviction.isUrgent ? 'task rejected' : 'task rejected by constraint enforcer'
  return { State: 'rejected', Message, Err: eviction.reason }
}

/** The status message, with the reason of a move on both the old and the new task, and what its volumes lost. */
function messageOf(task: Task): string {
  const { status, move, restart, volumes, standby, desiredState, leavingSinceMs } = task
  if (leavingSinceMs !== undefined && isTaskDesired({ desiredState }) && isTaskLive({ status }))
    return 'leaving its node: it runs until it has finished or a successor is ready'
  if (standby === true && desiredState === 'running') return 'on standby: the update gives it no traffic'
  const start = status?.state === 'starting' && isComposeReplica(task) ? startText(status) : status?.message
  return [start, move?.reason ?? restart?.moveReason, volumes?.note].filter(text => text).join('; ')
}

function startText({ initializing, healthOutput, message, err }: TaskStatus): string {
  if (initializing === false && err !== '') return err
  const state = initializing === false ? 'its health check keeps failing' : message
  return healthOutput === undefined ? state : `${state}; health check: ${healthOutput}`
}

const SPARED = 'unhealthy, but kept running until the replacements of other replicas serve'

/** `docker service ps` shows errors only, so a warning stands there, and a loss of data on the task that had it. */
function errorOf(task: Task): string {
  const { err, healthOutput } = task.status ?? {}
  const warning = task.isSpared === true ? SPARED : task.status?.warning
  const note = isTaskDesired(task) ? warning && `${WARNING_PREFIX}${warning}` : task.volumes?.note
  // `docker service create` takes any error of a starting task for a failure.
  const health = isTaskLive(task) ? undefined : healthOutput && `health check: ${healthOutput}`
  return [note, err, health].filter(text => text).join('; ')
}

function statusToJson(status: TaskStatus | undefined): StatusJson {
  const container = status?.container
  return {
    Timestamp: timeText(status?.timestampMs ?? 0),
    State: status?.state ?? 'new',
    Initializing: status?.state === 'starting' ? status.initializing : undefined,
    Opening: status?.state === 'running' ? status.isOpening : undefined,
    ContainerStatus:
      container === undefined
        ? undefined
        : { ContainerID: container.containerId, PID: container.pid, ExitCode: container.exitCode },
    PortStatus: { Ports: some((status?.hostPorts ?? []).map(portToJson)) },
  }
}

function attachmentToJson(attachment: NetworkAttachment, networks: ReadonlyMap<string, Network>): AttachmentJson {
  const network = networks.get(attachment.networkId)
  return {
    Network: network === undefined ? { ID: attachment.networkId } : sharedNetworkToJson(network),
    Addresses: some([...attachment.addresses, ...(attachment.address6 === undefined ? [] : [attachment.address6])]),
  }
}

function swarmNetworkToJson(network: Network): SwarmNetwork {
  const { spec } = network
  return {
    ID: network.id,
    ...metaToJson(network.meta),
    Spec: {
      ...annotationsToJson(spec?.annotations),
      DriverConfiguration: { Name: spec?.driver?.name || 'overlay', Options: some(spec?.driver?.options) },
      IPv6Enabled: some(spec?.ipv6Enabled),
      Internal: some(spec?.internal),
      Attachable: some(spec?.attachable),
      Ingress: some(spec?.ingress),
      IPAMOptions: ipamOfSpec(network),
      Scope: 'swarm',
    },
    DriverState: {
      Name: network.state?.driver || spec?.driver?.name || 'overlay',
      Options: some(networkOptions(network)),
    },
    IPAMOptions: ipamOfState(network),
  }
}
