import { shownVersion } from '../swarm/capability.ts'
import { replicasOf, updateConfigOf } from '../swarm/defaults.ts'
import { withLastGoodSpec } from '../swarm/last-good.ts'
import { diskStateOf } from '../swarm/node-disk.ts'
import type { ManagerStatus, Node, Service, Task, UpdateState } from '../generated/objects.ts'
import { hasRuns } from '../swarm/service-lifetime.ts'
import type { PortConfig, ServiceSpec } from '../generated/specs.ts'
import { isComposeService, stackOf, STOPPED_LABEL } from '../swarm/stack.ts'
import { isOutOfMemory, isTaskDesired, isTaskServing, serviceMode, stateOf } from '../swarm/task-state.ts'
import { shownMessage } from '../swarm/update-messages.ts'
import { dataMountsOf } from '../swarm/volume/data-mounts.ts'
import { allowsSeveralWriters } from '../swarm/volume/volume-labels.ts'
import { imageOf, listReplacedValues, listServiceChanges } from './describe-spec-change.ts'
import {
  TASK_CURRENT,
  TASK_EXITED_EARLY,
  TASK_OUT_OF_MEMORY,
  TASK_OUT_OF_ROTATION,
  TASK_WANTED,
  type NodeRow,
  type Resources,
  type ServiceRow,
  type TaskRow,
} from './live.ts'

const NANO_CPUS = 1e9
/** Errors are truncated because they may quote a long registry response. Inspecting the task gives the full text. */
const ERROR_LENGTH_MAX = 500
const UPDATE_STATES: Readonly<Record<Exclude<UpdateState, 'none'>, NonNullable<ServiceRow['update']>['state']>> = {
  updating: 'updating',
  paused: 'paused',
  completed: 'completed',
  'rollback-started': 'rollback_started',
  'rollback-paused': 'rollback_paused',
  'rollback-completed': 'rollback_completed',
}

/** @param manager absent: the node is no raft member */
export function nodeRow(node: Node, manager: ManagerStatus | undefined): NodeRow {
  const { description, status, spec } = node
  const platform = description?.platform
  const disk = diskStateOf(description)
  return {
    id: node.id,
    version: node.meta?.version ?? 0,
    name: nodeName(node),
    address: status?.addr ?? '',
    state: status?.state ?? 'unknown',
    message: status?.message ?? '',
    updatedMs: node.meta?.updatedAtMs ?? 0,
    ...(node.downSinceMs > 0 && { downSinceMs: node.downSinceMs }),
    availability: spec?.availability ?? 'active',
    ...(manager !== undefined && { manager: managerState(manager) }),
    ...resourcesOf(description?.resources),
    ...(disk !== undefined && { disk }),
    platform: platform === undefined ? '' : `${platform.os}/${platform.architecture}`,
    engineVersion: description === undefined ? '' : shownVersion(description),
    labels: spec?.annotations?.labels ?? {},
  }
}

export function nodeName(node: Node): string {
  return node.description?.hostname || node.id
}

export function managerState({ leader, reachability }: ManagerStatus): NonNullable<NodeRow['manager']> {
  if (reachability === 'unreachable') return 'unreachable'
  return leader ? 'leader' : 'reachable'
}

export function serviceRow(service: Service): ServiceRow {
  const { spec, previousSpec, updateStatus: status } = service
  const mode = serviceMode(service)
  const { parallelism, delayMs, order, failureAction } = updateConfigOf(spec?.update)
  return {
    id: service.id,
    version: service.meta?.version ?? 0,
    name: spec?.annotations?.name ?? '',
    stack: stackOf(spec?.annotations) ?? '',
    image: imageOf(spec),
    mode,
    ...(mode === 'replicated' && spec?.replicated !== undefined && { replicas: replicasOf(spec) }),
    ...(hasRuns(service) && { hasRuns: true }),
    ...(isStopped(spec) && { isStopped: true }),
    ...(mayShareDataUnsafely(spec) && { writesData: true }),
    ports: (service.endpoint?.ports ?? spec?.endpoint?.ports ?? []).map(portText),
    reserved: resourcesOf(spec?.task?.resources?.reservations),
    limit: resourcesOf(spec?.task?.resources?.limits),
    ...(previousSpec !== undefined && { previousImage: imageOf(previousSpec) }),
    ...rollbackOf(service),
    ...(status !== undefined &&
      status.state !== 'none' && {
        update: { state: UPDATE_STATES[status.state], startedMs: status.startedAtMs, message: shownMessage(status) },
      }),
    updateRule: {
      parallelism,
      delayMs,
      order,
      failureAction,
      ...(isComposeService(spec?.annotations) && { isOfUp: true }),
    },
  }
}

function isStopped(spec: ServiceSpec | undefined): boolean {
  return spec?.annotations?.labels[STOPPED_LABEL] !== undefined && spec.replicated?.replicas === 0
}

function mayShareDataUnsafely(spec: ServiceSpec | undefined): boolean {
  const isShared = dataMountsOf(spec?.task?.container).some(({ source }) => !source.includes('.Task.'))
  return isShared && !allowsSeveralWriters(spec?.annotations?.labels)
}

/**
 * The rollback to offer: to the last good spec, or else to the previous spec unless that failed. After a successful
 * update there is no last good spec to return to.
 */
function rollbackOf(service: Service): Pick<ServiceRow, 'rollback'> {
  const lastGood = withLastGoodSpec(service)?.spec
  const target = lastGood ?? (service.previousSpecFailed === true ? undefined : service.previousSpec)
  if (target === undefined || service.spec === undefined) return {}
  const to = lastGood === undefined ? 'previous' : 'last-good'
  const changes = [...listServiceChanges(service.spec, target), ...listReplacedValues(service.spec, target, to)]
  return { rollback: { to, image: imageOf(target), changes } }
}

/**
 * @param isCurrent whether an update would keep the task
 * @param hasExitedEarly the task exited with 0, but was meant to keep running
 */
export function taskRow(task: Task, isCurrent: boolean, hasExitedEarly = false): TaskRow {
  const { status } = task
  const { cpus, memoryBytes } = resourcesOf(task.spec?.resources?.reservations)
  const createdMs = task.meta?.createdAtMs ?? 0
  const error = status?.err || (task.waitsFor === undefined ? '' : `waits for ${task.waitsFor}`)
  return [
    task.id,
    task.serviceId,
    task.slot,
    task.nodeId,
    stateOf(task),
    (isTaskDesired(task) ? TASK_WANTED : 0) |
      (isCurrent ? TASK_CURRENT : 0) |
      (hasExitedEarly ? TASK_EXITED_EARLY : 0) |
      (isOutOfMemory(task) ? TASK_OUT_OF_MEMORY : 0) |
      (stateOf(task) === 'running' && !isTaskServing(task) ? TASK_OUT_OF_ROTATION : 0),
    createdMs,
    status?.timestampMs || createdMs,
    shortError(error),
    cpus,
    memoryBytes,
  ]
}

export function shortError(error: string): string {
  return error.length > ERROR_LENGTH_MAX ? `${error.slice(0, ERROR_LENGTH_MAX)}…` : error
}

function resourcesOf(resources: { readonly nanoCpus: number; readonly memoryBytes: number } | undefined): Resources {
  return { cpus: (resources?.nanoCpus ?? 0) / NANO_CPUS, memoryBytes: resources?.memoryBytes ?? 0 }
}

function portText({ publishedPort, targetPort, protocol }: PortConfig): string {
  return `${publishedPort === 0 ? '' : `${publishedPort}:`}${targetPort}/${protocol}`
}
