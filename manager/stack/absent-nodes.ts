import type { AbsentNode, NodeAbsence } from '../../src/api/generated/addresses.ts'
import type { Node, Service } from '../../src/api/generated/objects.ts'
import { isTaskDesired, occupiesNode, stateOf } from '../../src/api/swarm/task-state.ts'
import { isTaskDirty } from '../orchestrator/task-dirty.ts'
import { isReconnecting, isRestarting } from '../store/node-status.ts'
import type { StoreView } from '../store/object-store.ts'

/** The nodes that take no orders, but were last seen with an old version of these services, or are to start one. */
export function absentNodes(view: StoreView, services: readonly Service[]): readonly AbsentNode[] {
  if (view.list('node').every(node => absenceOf(node) === undefined)) return []
  const found = new Map<string, AbsentNode>()
  for (const service of services)
    for (const task of view.tasksOfService(service.id).filter(occupiesNode)) {
      const node = view.get('node', task.nodeId)
      const absence = absenceOf(node)
      if (absence === undefined || found.get(task.nodeId)?.hasOldVersion === true) continue
      const isRunning = stateOf(task) === 'running'
      const hasOldVersion = isRunning && isTaskDirty(service, task, node)
      if (hasOldVersion || (!isRunning && isTaskDesired(task)))
        found.set(task.nodeId, { hostname: hostnameOf(node), absence, hasOldVersion })
    }
  return [...found.values()]
}

export function absenceOf(node: Node | undefined): NodeAbsence | undefined {
  if (node?.status?.state === 'down') return 'down'
  if (isRestarting(node)) return 'restarting'
  return isReconnecting(node) ? 'disconnected' : undefined
}

export function hostnameOf(node: Node | undefined): string {
  return node?.description?.hostname || (node?.id ?? '')
}
