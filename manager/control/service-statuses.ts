import type { ServiceStatus } from '../../src/api/generated/control.ts'
import { jobSizeOf, replicasOf } from '../../src/api/swarm/defaults.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import { occupiesSlot, serviceMode, stateOf } from '../../src/api/swarm/task-state.ts'
import { onEligibleNodes } from '../store/eligible-nodes.ts'
import type { StoreView } from '../store/object-store.ts'

/** Task counts of `service ls`: running, desired and, for jobs, completed in the current iteration. */
export function serviceStatusOf(view: StoreView, serviceId: string): ServiceStatus {
  const service = view.get('service', serviceId)
  const none = { serviceId, runningTasks: 0, desiredTasks: 0, completedTasks: 0, vacantNodeIds: [] }
  if (service === undefined) return none
  const mode = serviceMode(service)
  const tasks = view.tasksOfService(serviceId)
  switch (mode) {
    case 'replicated':
      return {
        ...none,
        runningTasks: countRunning(tasks),
        desiredTasks: replicasOf(service.spec),
        completedTasks: countCompleted(service, tasks),
      }
    case 'global': {
      // In a start-first update a node has two tasks for a while.
      const occupied = new Set(tasks.filter(occupiesSlot).map(({ nodeId }) => nodeId))
      const ended = tasks.filter(({ nodeId }) => !occupied.has(nodeId))
      const vacantNodeIds = [...new Set(onEligibleNodes(view, service, ended).map(({ nodeId }) => nodeId))]
      return { ...none, runningTasks: countRunning(tasks), desiredTasks: occupied.size, vacantNodeIds }
    }
    case 'replicated-job':
      return { ...jobStatus(service, tasks), desiredTasks: jobSizeOf(service.spec?.replicatedJob).maxConcurrent }
    case 'global-job':
      return jobStatus(service, tasks)
  }
}

function jobStatus(service: Service, tasks: readonly Task[]): ServiceStatus {
  const iteration = service.jobStatus?.iteration ?? 0
  const current = tasks.filter(task => (task.jobIteration ?? 0) === iteration)
  return {
    serviceId: service.id,
    runningTasks: current.filter(task => stateOf(task) === 'running').length,
    // Clients add the completed tasks to these.
    desiredTasks: current.filter(task => task.desiredState === 'complete' && stateOf(task) !== 'complete').length,
    completedTasks: current.filter(task => stateOf(task) === 'complete').length,
    vacantNodeIds: [],
  }
}

/** The jobs of `shoal up` are replicated services that end. Docker counts no completed task of any other. */
function countCompleted(service: Service, tasks: readonly Task[]): number {
  if (!isComposeService(service.spec?.annotations) || tasks.some(occupiesSlot)) return 0
  const oldestFirst = tasks
    .filter(({ desiredState }) => desiredState !== 'remove')
    .toSorted((a, b) => (a.meta?.createdAtMs ?? 0) - (b.meta?.createdAtMs ?? 0))
  const lastOfSlot = new Map(oldestFirst.map(task => [task.slot, stateOf(task)]))
  return [...lastOfSlot.values()].filter(state => state === 'complete').length
}

function countRunning(tasks: readonly Task[]): number {
  return tasks.filter(task => occupiesSlot(task) && stateOf(task) === 'running' && task.standby !== true).length
}
