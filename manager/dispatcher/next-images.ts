import type { Service, Task } from '../../src/api/swarm/objects.ts'
import { supports } from '../../src/api/swarm/capability.ts'
import { imagesOfTask } from '../../src/api/swarm/task-images.ts'
import { isTaskDesired, isTaskLive } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'

/** A task as its node gets it: an outdated one names the images that its successor needs. */
export function withNextImages(view: StoreView, task: Task): Task {
  const service = view.get('service', task.serviceId)
  if (service === undefined || service.specVersion === task.specVersion) return task
  if (!isTaskLive(task) || !isTaskDesired(task)) return task
  const own = imagesOfTask(task.spec)
  const references = pushedImagesOf(view, service).filter(image => !own.includes(image))
  const node = view.get('node', task.nodeId)
  // A node that is short of space fetches an image only when a task needs it.
  const hasRoom = node?.description?.diskPressure === undefined
  return references.length > 0 && hasRoom && supports(node, 'cluster-builds')
    ? { ...task, nextImages: { references } }
    : task
}

export function hasNewPushedImages(view: StoreView, service: Service, old: Service | undefined): boolean {
  if (old === undefined || old.specVersion === service.specVersion) return false
  const before = imagesOfTask(old.spec?.task)
  return pushedImagesOf(view, service).some(image => !before.includes(image))
}

/** Images of registries are left to their tasks, which have the credentials. */
function pushedImagesOf(view: StoreView, service: Service): readonly string[] {
  const pushed = view.cluster()?.imageCatalog?.images ?? []
  return imagesOfTask(service.spec?.task).filter(image => {
    const [, digest] = image.split('@')
    return digest !== undefined && pushed.some(each => each.digest === digest)
  })
}
