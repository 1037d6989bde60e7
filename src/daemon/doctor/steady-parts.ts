import type { Network, Task } from '../../api/generated/objects.ts'
import { isTaskDesired, isTaskServing } from '../../api/swarm/task-state.ts'
import type { AnsweringNode } from './node-findings.ts'
import type { ClusterObjects } from './plan-examination.ts'

/** The tasks that served both before and after the probes. Probes lost to any other task are not a fault. */
export function steadyTasks(before: readonly Task[], after: readonly Task[]): readonly Task[] {
  const serving = new Set(after.filter(task => isTaskServing(task) && isTaskDesired(task)).map(({ id }) => id))
  return before.filter(task => isTaskServing(task) && serving.has(task.id))
}

/**
 * The nodes that were on the network throughout. A node's version changes when it gets or loses its address there.
 * @param later the nodes after the probes, and the steady tasks
 */
export function steadyNodes(
  { id, spec }: Network,
  answering: readonly AnsweringNode[],
  later: Pick<ClusterObjects, 'nodes' | 'tasks'>,
): readonly AnsweringNode[] {
  if (spec?.ingress === true) return answering
  const versions = new Map(later.nodes.map(node => [node.id, node.meta?.version]))
  const tasks = later.tasks.filter(task => task.networks.some(({ networkId }) => networkId === id))
  const withTask = new Set(tasks.map(({ nodeId }) => nodeId))
  return answering.filter(
    ({ node, examination }) =>
      withTask.has(node.id) ||
      (versions.get(node.id) === node.meta?.version && examination.Networks.some(({ ID }) => ID === id)),
  )
}
