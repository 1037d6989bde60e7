import type { FeatureWork, ManagerFeature } from '../../../../manager/feature/feature.ts'
import { NODE_WRITE, rpc, streamHandler, unaryRpc } from '../../../../manager/feature/rpc.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { parseReference } from '../../../api/engine/image-reference.ts'
import { SHARED_LAYERS_RPC } from '../../../api/generated/methods.ts'
import type { FindBlobRequest, FindBlobResponse, BlobOffer } from '../../../api/generated/shared-layers.ts'
import { imagesOfTask, loginFor } from '../../../api/swarm/task-images.ts'
import { occupiesNode } from '../../../api/swarm/task-state.ts'
import { ShoalError } from '../../../base/errors.ts'
import { OFFER_ID_LENGTH_MAX, OFFER_KEY_BYTES, OFFER_TTL_MS } from '../model.ts'
import { expiredLogins } from './expiring-logins.ts'
import { ImageBroker } from './image-broker.ts'

/** Number of peers that each node serves a blob to: its link is not the bottleneck, and the tree stays shallow. */
const FAN_OUT = 2
/** Maximum number of nodes indexed for one blob. The oldest are evicted. */
const NODES_PER_BLOB_MAX = 64
/** Maximum number of offers in the whole index. The least recently requested blobs are evicted. */
export const INDEXED_OFFERS_MAX = 10_000

const DIGEST_PATTERN = /^sha\d+:[0-9a-f]{64,128}$/
const PORT_MAX = 65_535

/** Directs nodes to peers for image blobs. A new leader starts with an empty index, which costs one more download. */
export const LAYER_SHARING: ManagerFeature<FeatureWork & { readonly index: BlobIndex; readonly broker: ImageBroker }> =
  {
    name: 'layer-sharing',
    findTroubles: expiredLogins,
    lead: deps => {
      const broker = new ImageBroker(deps)
      return { index: new BlobIndex(), broker, services: [broker] }
    },
    rpcs: ({ store, clock }, work) => [
      unaryRpc(SHARED_LAYERS_RPC.findImage, NODE_WRITE, (request, { identity }) =>
        work().broker.find(identity?.nodeId ?? '', request),
      ),
      rpc(
        SHARED_LAYERS_RPC.watchRequests,
        NODE_WRITE,
        streamHandler((_, { identity, signal }) => work().broker.requestsFor(identity?.nodeId ?? '', signal)),
      ),
      unaryRpc(SHARED_LAYERS_RPC.offerImage, NODE_WRITE, (answer, { identity }) => {
        work().broker.answer(identity?.nodeId ?? '', answer)
        return {}
      }),
      unaryRpc(SHARED_LAYERS_RPC.find, NODE_WRITE, (request, { identity }) =>
        registerOfferAndFindPeer(
          { index: work().index, view: store.view(), nowMs: clock.monotonicMs() },
          identity?.nodeId ?? '',
          request,
        ),
      ),
    ],
  }

/**
 * Tells a node where to download a blob. Nodes are only paired if they pull the same repository with the same
 * credentials, so no node gets from a peer what the registry would refuse it.
 * @throws ShoalError `image-not-assigned` (permission-denied), `malformed-message` (invalid-argument)
 */
export function registerOfferAndFindPeer(
  { index, view, nowMs }: { readonly index: BlobIndex; readonly view: StoreView; readonly nowMs: number },
  nodeId: string,
  request: FindBlobRequest,
): FindBlobResponse {
  const { image, registryAuth, digest, offer, failedOfferIds, avoidedNodeIds, usesRegistry } = request
  if (offer?.key.length !== OFFER_KEY_BYTES || offer.id.length > OFFER_ID_LENGTH_MAX || offer.port > PORT_MAX)
    throw new ShoalError('invalid-argument', 'malformed-message', 'the offer of a blob is missing or malformed')
  if (!DIGEST_PATTERN.test(digest))
    throw new ShoalError('invalid-argument', 'malformed-message', 'the digest is malformed')
  if (!isImageAssignedToNode(view, nodeId, request))
    throw new ShoalError('permission-denied', 'image-not-assigned', 'no task of this node has that image and login')
  const addressOf = (id: string): string => {
    const node = view.get('node', id)
    return node?.status?.state === 'ready' ? (node.description?.dataAddress ?? '') : ''
  }
  const isUsable = (id: string): boolean => !usesRegistry && !avoidedNodeIds.includes(id) && addressOf(id) !== ''
  const blob = `${digest} ${parseReference(image).repository} ${registryAuth}`
  // The key is copied, since it is a view of the whole request.
  const query = { nodeId, offer: { ...offer, key: Uint8Array.from(offer.key) }, failedOfferIds, isUsable }
  const holder = index.find(blob, query, nowMs)
  if (holder === undefined) return {}
  return { neighbour: { nodeId: holder.nodeId, address: addressOf(holder.nodeId), offer: holder.offer } }
}

/** Whether a task on the node, or its upcoming replacement, uses this image with these registry credentials. */
function isImageAssignedToNode(view: StoreView, nodeId: string, { image, registryAuth }: FindBlobRequest): boolean {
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

export interface BlobHolder {
  readonly nodeId: string
  readonly offer: BlobOffer
}

interface IndexedHolder extends BlobHolder {
  readonly sinceMs: number
  receivers: number
}

export interface BlobQuery extends BlobHolder {
  readonly failedOfferIds: readonly string[]
  readonly isUsable: (nodeId: string) => boolean
}

/**
 * Index of the nodes that have or are downloading each blob, in request order. A node is only directed to an earlier
 * node, so nodes never wait for each other in a cycle, and the first node pulls from the registry.
 */
export class BlobIndex {
  readonly #blobs = new Map<string, readonly IndexedHolder[]>()
  #offers = 0

  /** Records that the calling node offers the blob. @returns the peer that it should download from, if any */
  find(blob: string, { nodeId, offer, failedOfferIds, isUsable }: BlobQuery, nowMs: number): BlobHolder | undefined {
    const isOwn = (entry: IndexedHolder): boolean => entry.nodeId === nodeId && entry.offer.id === offer.id
    const entries = this.#remove(blob).filter(
      entry =>
        isOwn(entry) ||
        (entry.nodeId !== nodeId && nowMs - entry.sinceMs < OFFER_TTL_MS && !failedOfferIds.includes(entry.offer.id)),
    )
    if (!entries.some(isOwn)) entries.push({ nodeId, offer, sinceMs: nowMs, receivers: 0 })
    const earlier = entries.slice(0, entries.findIndex(isOwn)).filter(entry => isUsable(entry.nodeId))
    const chosen =
      earlier.find(({ receivers }) => receivers < FAN_OUT) ?? earlier.sort((a, b) => a.receivers - b.receivers)[0]
    if (chosen !== undefined) chosen.receivers++
    this.#put(blob, entries.slice(-NODES_PER_BLOB_MAX))
    return chosen
  }

  #remove(blob: string): readonly IndexedHolder[] {
    const entries = this.#blobs.get(blob) ?? []
    this.#blobs.delete(blob)
    this.#offers -= entries.length
    return entries
  }

  #put(blob: string, entries: readonly IndexedHolder[]): void {
    this.#blobs.set(blob, entries)
    this.#offers += entries.length
    for (const oldest of this.#blobs.keys()) {
      if (this.#offers <= INDEXED_OFFERS_MAX) return
      this.#remove(oldest)
    }
  }
}
