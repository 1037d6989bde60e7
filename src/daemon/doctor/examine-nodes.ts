import type { Network, Task } from '../../api/generated/objects.ts'
import { isTaskDesired, isTaskServing } from '../../api/swarm/task-state.ts'
import { Limiter } from '../../base/async/limiter.ts'
import type { AnsweringNode } from './node-findings.ts'
import type { ClusterObjects } from './plan-examination.ts'

const CONCURRENT_MIN = 8
const CONCURRENT_SHARE = 0.2

/**
 * Examines nodes a few at a time: each opens a TLS connection to this manager, and all at once can stall a busy one.
 * After a suspect result it examines them all at once, because only nodes that listen for each other's probes can tell
 * the direction of a blocked path, and because the timeouts of silent nodes would add up.
 */
export async function examineNodes<Node, Result>(
  nodes: readonly Node[],
  examine: (node: Node) => Promise<Result>,
  isSuspect: (result: Result) => boolean,
): Promise<readonly Result[]> {
  if (nodes.length > CONCURRENT_MIN) {
    const limiter = new Limiter(Math.max(CONCURRENT_MIN, CONCURRENT_SHARE * nodes.length))
    let isAnySuspect = false
    const examineInTurn = async (node: Node): Promise<readonly Result[]> => {
      if (isAnySuspect) return []
      const result = await examine(node)
      isAnySuspect ||= isSuspect(result)
      return [result]
    }
    const results = (await Promise.all(nodes.map(node => limiter.run(() => examineInTurn(node))))).flat()
    if (!results.some(isSuspect)) return results
  }
  return Promise.all(nodes.map(examine))
}

/** The tasks that served both before and after the probes. Probes lost to any other task are not a fault. */
export function steadyTasks(before: readonly Task[], after: readonly Task[]): readonly Task[] {
  const serving = new Set(after.filter(task => isTaskServing(task) && isTaskDesired(task)).map(({ id }) => id))
  return before.filter(task => isTaskServing(task) && serving.has(task.id))
}

/**
 * The nodes that stayed on the network during the probes: those with a steady task on it, and those that reported it
 * and whose version is unchanged. The version changes when a node gets or loses its address there.
 * @param later the nodes as read after the probes, and the result of steadyTasks()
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
