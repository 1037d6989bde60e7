import { nodeMeetsConstraints } from './constraint.ts'
import type { FetchReport, NextImages, Node, Service, Task } from '../generated/objects.ts'
import { imagesOfTask } from './task-images.ts'
import { isTaskDesired, isTaskLive } from './task-state.ts'

/** The images that the task's node pre-pulls, because the task's replacement will probably need them there. */
export function nextImagesOf(service: Service, task: Task, node: Node | undefined): readonly string[] {
  if (node?.spec?.availability !== 'active' || service.specVersion === task.specVersion) return []
  // A node that is short of space fetches an image only when a task needs it.
  if (!isTaskLive(task) || !isTaskDesired(task) || node.description?.diskPressure !== undefined) return []
  const currentImages = imagesOfTask(task.spec)
  const next = imagesOfTask(service.spec?.task).filter(image => !currentImages.includes(image))
  return next.length > 0 && nodeMeetsConstraints(service.spec?.task?.placement?.constraints, node) ? next : []
}

/** Names a request for next images, or the report on it. A node pulls once for each version and each resume. */
export function fetchKey(fetch: Pick<NextImages, 'specVersion' | 'resumedAtMs'> | undefined): string | undefined {
  return fetch && `${fetch.specVersion} ${fetch.resumedAtMs ?? 0}`
}

/** The task's report on the images that its service now asks for; undefined while its node has yet to send that. */
export function fetchReportOf({ specVersion, updateStatus }: Service, { status }: Task): FetchReport | undefined {
  const { fetched } = status ?? {}
  const isFinal = fetched?.hasImages === true || fetched?.resumedAtMs === updateStatus?.failuresAcceptedAtMs
  return fetched?.specVersion === specVersion && isFinal ? fetched : undefined
}
