import { supports } from '../../src/api/swarm/capability.ts'
import { nextImagesOf } from '../../src/api/swarm/next-images.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { imagesOfTask, loginFor } from '../../src/api/swarm/task-images.ts'
import type { StoreView } from '../store/object-store.ts'

/**
 * Adds `nextImages` to an outdated task before it is sent, so that its node can pre-pull the images of its replacement.
 */
export function withNextImages(view: StoreView, task: Task): Task {
  const service = view.get('service', task.serviceId)
  if (service === undefined || service.specVersion === task.specVersion) return task
  const node = view.get('node', task.nodeId)
  const references = nextImagesOf(service, task, node)
  if (references.length === 0 || !supports(node, 'cluster-builds')) return task
  // Older nodes prefetch only pushed images, which need no login.
  const logins = supports(node, 'early-pulls') ? references.map(image => loginFor(image, service.spec?.task)) : []
  const resumedAtMs = service.updateStatus?.failuresAcceptedAtMs
  const nextImages = { references, logins, specVersion: service.specVersion, ...(resumedAtMs && { resumedAtMs }) }
  return { ...task, nextImages }
}

/** The tasks whose `nextImages` may be different after this update of their service. */
export function tasksWithOtherImages(view: StoreView, service: Service, old: Service | undefined): readonly Task[] {
  const isResumed = old?.updateStatus?.failuresAcceptedAtMs !== service.updateStatus?.failuresAcceptedAtMs
  if (old === undefined || (old.specVersion === service.specVersion && !isResumed)) return []
  const images = [...imagesOfTask(service.spec?.task), ...imagesOfTask(old.spec?.task)]
  return view.tasksOfService(service.id).filter(task => {
    const taskImages = imagesOfTask(task.spec)
    return images.some(image => !taskImages.includes(image))
  })
}
