import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { occupiesNode } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'

/**
 * The task with its service's current placement rules, if its node meets them. Changing the rules does not replace such
 * a task, so its own spec may have constraints that the service no longer has.
 */
export function withPresentPlacement(view: StoreView, task: Task): Task {
  const service = occupiesNode(task) ? view.get('service', task.serviceId) : undefined
  if (service === undefined || task.spec === undefined || service.specVersion === task.specVersion) return task
  const [node, placement] = [view.get('node', task.nodeId), service.spec?.task?.placement]
  if (node === undefined || !nodeMeetsConstraints(placement?.constraints, node)) return task
  return { ...task, spec: { ...task.spec, placement } }
}
