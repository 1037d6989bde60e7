import { supports } from '../../src/api/swarm/capability.ts'
import { fetchReportOf, nextImagesOf } from '../../src/api/swarm/next-images.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import { isTaskServing } from '../../src/api/swarm/task-state.ts'
import type { UpdateWait } from '../../src/api/generated/objects.ts'
import { waitForImage } from '../../src/api/swarm/update-messages.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'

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
export function awaitedImages(plan: ServicePlan, pending: readonly Slot[]): { readonly wait?: UpdateWait } | undefined {
  const status = plan.service.updateStatus
  if (status?.state !== 'updating' || plan.nowMs >= status.startedAtMs + IMAGE_WAIT_MS) return undefined
  const nodes = fetchingNodes(plan, pending)
  if (nodes.length === 0) return undefined
  const isQuiet = plan.nowMs < status.startedAtMs + QUIET_MS
  plan.wakeAt(status.startedAtMs + (isQuiet ? QUIET_MS : IMAGE_WAIT_MS))
  if (isQuiet) return {}
  const names = nodes.map(({ id, description }) => description?.hostname || id).sort()
  return { wait: waitForImage(names.length > NAMED_NODES_MAX ? 'its nodes' : names.join(', ')) }
}

/** The nodes that are still pulling images. The search stops once there are too many to name in a message. */
function fetchingNodes(plan: ServicePlan, pending: readonly Slot[]): readonly Node[] {
  const nodes = new Set<Node>()
  for (const { live } of pending) {
    for (const task of live) {
      const node = plan.node(task.nodeId)
      if (node !== undefined && isFetching(plan, task, node)) nodes.add(node)
    }
    if (nodes.size > NAMED_NODES_MAX) break
  }
  return [...nodes]
}

function isFetching({ service }: ServicePlan, task: Task, node: Node): boolean {
  if (fetchReportOf(service, task) !== undefined || !isTaskServing(task)) return false
  // An older node does not pull again at a resume, which then overrides the wait.
  const pulls = supports(node, service.updateStatus?.failuresAcceptedAtMs ? 'repeated-pulls' : 'early-pulls')
  // While the leader changes, nodes are disconnected or unknown, and go on fetching.
  return pulls && node.status?.state !== 'down' && nextImagesOf(service, task, node).length > 0
}

/**
 * Whether the task's node has pre-pulled the images of the task's replacement, which cannot pull them itself before it
 * is placed there. Also `present` if there is no pre-pull to wait for.
 */
export function nextImageOf(plan: ServicePlan, task: Task): 'present' | 'fetching' | 'missing' {
  const [node, fetched] = [plan.node(task.nodeId), fetchReportOf(plan.service, task)]
  if (node === undefined) return 'present'
  if (fetched !== undefined) return fetched.hasImages ? 'present' : 'missing'
  return isFetching(plan, task, node) ? 'fetching' : 'present'
}
