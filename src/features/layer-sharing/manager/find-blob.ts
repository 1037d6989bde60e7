import { parseReference } from '../../../api/engine/image-reference.ts'
import { OFFER_ID_LENGTH_MAX, OFFER_KEY_BYTES } from '../model.ts'
import type { FindBlobRequest, FindBlobResponse } from '../../../api/generated/shared-layers.ts'
import { imagesOfTask, loginFor } from '../../../api/swarm/task-images.ts'
import { occupiesNode } from '../../../api/swarm/task-state.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { BlobBoard } from './blob-board.ts'

const DIGEST = /^sha\d+:[0-9a-f]{64,128}$/
const PORT_MAX = 65_535

/**
 * Tells a node where to fetch a blob. Nodes meet only if they ask for the same repository with the same login, so none
 * gets from a neighbour what the registry would refuse it.
 * @throws ShoalError `image-not-assigned` (permission-denied), `malformed-message` (invalid-argument)
 */
export function findBlob(
  { board, view, nowMs }: { readonly board: BlobBoard; readonly view: StoreView; readonly nowMs: number },
  nodeId: string,
  request: FindBlobRequest,
): FindBlobResponse {
  const { image, registryAuth, digest, offer, failedOfferIds, avoidedNodeIds, usesRegistry } = request
  if (offer?.key.length !== OFFER_KEY_BYTES || offer.id.length > OFFER_ID_LENGTH_MAX || offer.port > PORT_MAX)
    throw new ShoalError('invalid-argument', 'malformed-message', 'the offer of a blob is missing or malformed')
  if (!DIGEST.test(digest)) throw new ShoalError('invalid-argument', 'malformed-message', 'the digest is malformed')
  if (!isAssigned(view, nodeId, request))
    throw new ShoalError('permission-denied', 'image-not-assigned', 'no task of this node has that image and login')
  const addressOf = (id: string): string => {
    const node = view.get('node', id)
    return node?.status?.state === 'ready' ? (node.description?.dataAddress ?? '') : ''
  }
  const isUsable = (id: string): boolean => !usesRegistry && !avoidedNodeIds.includes(id) && addressOf(id) !== ''
  const blob = `${digest} ${parseReference(image).repository} ${registryAuth}`
  // The key is copied, since it is a view of the whole request.
  const question = { nodeId, offer: { ...offer, key: Uint8Array.from(offer.key) }, failedOfferIds, isUsable }
  const holder = board.find(blob, question, nowMs)
  if (holder === undefined) return {}
  return { neighbour: { nodeId: holder.nodeId, address: addressOf(holder.nodeId), offer: holder.offer } }
}

/** Whether a task of the node has the image and the login, or its successor will. */
function isAssigned(view: StoreView, nodeId: string, { image, registryAuth }: FindBlobRequest): boolean {
  return view
    .tasksOfNode(nodeId)
    .some(
      task =>
        occupiesNode(task) &&
        [task.spec, view.get('service', task.serviceId)?.spec?.task].some(
          spec => imagesOfTask(spec).includes(image) && loginFor(image, spec) === registryAuth,
        ),
    )
}
