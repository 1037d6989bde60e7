import type { NeededImagesResponse } from '../../../api/generated/disks.ts'
import { imagesOfTask } from '../../../api/swarm/task-images.ts'
import { isTerminal, stateOf } from '../../../api/swarm/task-state.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { imagesOf, reachableSpecs, spareImages } from '../../../../manager/store/image-catalog.ts'

/**
 * The images that a node must not clean away: those of its tasks, of all specs that run or that a rollback can reach,
 * and the newest version of each pushed tag.
 */
export function neededImages(view: StoreView, nodeId: string): NeededImagesResponse {
  const tasks = view.tasksOfNode(nodeId).filter(task => !isTerminal(stateOf(task)))
  const specs = [...reachableSpecs(view).map(({ task }) => task), ...tasks.map(({ spec }) => spec)]
  const pushed = imagesOf(view).flatMap(({ repository, digest, superseded }) =>
    superseded ? [] : `${repository}@${digest}`,
  )
  return {
    references: [...new Set([...specs.flatMap(imagesOfTask), ...pushed])],
    sparePushedBytes: spareImages(view).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
  }
}
