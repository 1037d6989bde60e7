import { supports } from '../../src/api/swarm/capability.ts'
import { nextImagesOf } from '../../src/api/swarm/next-images.ts'
import type { Task } from '../../src/api/swarm/objects.ts'
import { isTaskServing } from '../../src/api/swarm/task-state.ts'
import type { UpdateSlot } from './failed-slots.ts'
import type { ServicePlan } from './service-plan.ts'

/** One slow node must not hold an update for long. Its task then waits for the rest of the download. */
export const IMAGE_WAIT_MS = 5 * 60_000

/**
 * The status message of an update whose nodes still fetch its images, while the old tasks serve. A rollback never
 * waits: it is urgent, and nodes keep its images.
 */
export function awaitedImages(plan: ServicePlan, pending: readonly UpdateSlot[]): string | undefined {
  const { service } = plan
  if (service.updateStatus?.state !== 'updating') return undefined
  const untilMs = service.updateStatus.startedAtMs + IMAGE_WAIT_MS
  const isFetching = (task: Task): boolean => {
    if (task.status?.fetchedSpecVersion === service.specVersion || !isTaskServing(task)) return false
    const node = plan.node(task.nodeId)
    return (
      node?.status?.state === 'ready' && supports(node, 'early-pulls') && nextImagesOf(service, task, node).length > 0
    )
  }
  if (plan.nowMs >= untilMs || !pending.some(({ dirty }) => dirty.some(isFetching))) return undefined
  plan.wakeAt(untilMs)
  return 'update waits for its nodes to fetch the image'
}
