import { supports } from '../../src/api/swarm/capability.ts'
import { nextImagesOf } from '../../src/api/swarm/next-images.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import { isTaskServing } from '../../src/api/swarm/task-state.ts'
import { imageWaitMessage } from '../../src/api/swarm/update-messages.ts'
import type { UpdateSlot } from './failed-slots.ts'
import type { ServicePlan } from './service-plan.ts'

/**
 * Longest wait of an update for nodes to pre-pull its images, so that one slow node cannot block it. After that, the
 * new task on that node waits for the rest of the download.
 */
export const IMAGE_WAIT_MS = 5 * 60_000
/**
 * Shorter waits get no status message, because writing one changes the service's version, which can fail a client's
 * concurrent update.
 */
const QUIET_MS = 3_000
const NAMED_NODES_MAX = 3

/**
 * Whether a stop-first update leaves the serving tasks alone, because nodes still fetch its images. A rollback never
 * waits: it is urgent, and nodes keep its images.
 * @returns undefined if it does not wait
 */
export function awaitedImages(
  plan: ServicePlan,
  pending: readonly UpdateSlot[],
): { readonly message?: string } | undefined {
  const status = plan.service.updateStatus
  if (status?.state !== 'updating' || plan.nowMs >= status.startedAtMs + IMAGE_WAIT_MS) return undefined
  const nodes = fetchingNodes(plan, pending)
  if (nodes.length === 0) return undefined
  const isQuiet = plan.nowMs < status.startedAtMs + QUIET_MS
  plan.wakeAt(status.startedAtMs + (isQuiet ? QUIET_MS : IMAGE_WAIT_MS))
  if (isQuiet) return {}
  const names = nodes.map(({ id, description }) => description?.hostname || id).sort()
  return { message: imageWaitMessage(names.length > NAMED_NODES_MAX ? 'its nodes' : names.join(', ')) }
}

/** The nodes that are still pulling images. The search stops once there are too many to name in a message. */
function fetchingNodes(plan: ServicePlan, pending: readonly UpdateSlot[]): readonly Node[] {
  const nodes = new Set<Node>()
  for (const { dirty } of pending) {
    for (const task of dirty) {
      const node = plan.node(task.nodeId)
      if (node !== undefined && isFetching(plan, task, node)) nodes.add(node)
    }
    if (nodes.size > NAMED_NODES_MAX) break
  }
  return [...nodes]
}

function isFetching({ service }: ServicePlan, task: Task, node: Node): boolean {
  if (task.status?.fetched?.specVersion === service.specVersion || !isTaskServing(task)) return false
  // While the leader changes, nodes are disconnected or unknown, and go on fetching.
  return node.status?.state !== 'down' && nextImagesOf(service, task, node).length > 0 && supports(node, 'early-pulls')
}

/**
 * Whether the task's node has pre-pulled the images of the task's replacement, which cannot pull them itself before it
 * is placed there. Also `present` if there is no pre-pull to wait for.
 */
export function nextImageOf(plan: ServicePlan, task: Task): 'present' | 'fetching' | 'missing' {
  const { specVersion, updateStatus: status } = plan.service
  const [node, fetched] = [plan.node(task.nodeId), task.status?.fetched]
  // A user who resumes a failed update overrides the wait for the images.
  if (node === undefined || status?.failuresAcceptedAtMs !== undefined) return 'present'
  if (fetched?.specVersion === specVersion) return fetched.hasImages ? 'present' : 'missing'
  return isFetching(plan, task, node) ? 'fetching' : 'present'
}
