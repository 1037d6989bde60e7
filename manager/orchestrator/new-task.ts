import type { Cluster, Service, Task, TaskRestart, TaskState } from '../../src/api/generated/objects.ts'
import type { UpdateOrder } from '../../src/api/generated/specs.ts'
import { hasRunWell } from '../../src/api/swarm/last-good.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import { taskName } from '../../src/api/swarm/task-name.ts'
import { linkLayoutOf } from '../control/link-order.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'

/** The fields in which tasks of one service differ. nodeId is set for global modes, else "". */
export interface NewTask {
  readonly id: string
  readonly service: Service
  readonly cluster: Cluster | undefined
  readonly slot: number
  readonly nodeId: string
  readonly desiredState: TaskState
  readonly nowMs: number
  readonly restart?: TaskRestart
  readonly jobIteration?: number
  /** How many starts of the slot have hung in a row. */
  readonly hungStarts?: number
}

/** Creates a task with a copy of the service's template, which later updates of the service do not change. */
export function newTask({
  id,
  service,
  cluster,
  slot,
  nodeId,
  desiredState,
  nowMs,
  restart,
  jobIteration,
  hungStarts = 0,
}: NewTask): Task {
  const spec = service.spec
  const serviceName = spec?.annotations?.name ?? ''
  const logDriver = spec?.task?.logDriver ?? cluster?.spec?.logDriver
  return {
    id,
    slot,
    nodeId,
    desiredState,
    serviceId: service.id,
    specVersion: service.specVersion,
    annotations: { name: taskName({ id, serviceName, slot, nodeId }), labels: {} },
    status: {
      state: 'new',
      timestampMs: nowMs,
      appliedAtMs: nowMs,
      appliedBy: '',
      message: 'created',
      err: '',
      hostPorts: [],
      leaving: false,
    },
    networks: [],
    genericResources: [],
    ...(spec?.task !== undefined && { spec: spec.task }),
    ...(spec?.annotations !== undefined && { serviceAnnotations: spec.annotations }),
    ...(spec?.endpoint !== undefined && { endpoint: { spec: spec.endpoint, ports: [], virtualIps: [] } }),
    ...(logDriver !== undefined && { logDriver }),
    ...(restart !== undefined && { restart }),
    ...(jobIteration !== undefined && { jobIteration }),
    ...(replacesHungStarts(service) && { hungStarts }),
    ...linkLayoutOf(service),
  }
}

/** Whether a health check may end a task's start. Without restarts, that would only take away its last chance. */
function replacesHungStarts(service: Service): boolean {
  const { annotations, task } = service.spec ?? {}
  return isComposeService(annotations) && task?.restart?.condition !== 'none' && hasRunWell(service)
}

/** Creates the successor of a task that still runs. `why` is the reason for it. */
export function besideTask(
  old: Task,
  made: Pick<NewTask, 'id' | 'service' | 'cluster' | 'nodeId' | 'nowMs'>,
  why: Partial<TaskRestart>,
): Task {
  return newTask({
    ...made,
    slot: old.slot,
    desiredState: why.waitForPredecessor === true ? 'ready' : 'running',
    restart: {
      predecessorId: old.id,
      notBeforeMs: made.nowMs,
      waitForPredecessor: false,
      byUpdate: false,
      updateStartedAtMs: 0,
      runningAtMs: 0,
      ...why,
    },
  })
}

/**
 * Creates an update's task for a slot. stop-first: it prepares, and waits until the gate has stopped `old`.
 * start-first: it runs beside that.
 */
export function successorByUpdate(plan: ServicePlan, slot: Slot, old: Task, order: UpdateOrder): Task {
  const { service, cluster, nowMs } = plan
  return besideTask(
    old,
    { id: plan.createId(), service, cluster, nowMs, nodeId: slot.nodeId },
    {
      waitForPredecessor: order === 'stop-first',
      byUpdate: true,
      updateStartedAtMs: service.updateStatus?.startedAtMs ?? 0,
    },
  )
}
