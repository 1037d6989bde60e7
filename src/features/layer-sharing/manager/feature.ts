import { SHARED_LAYERS_RPC } from '../../../api/generated/methods.ts'
import type { FeatureWork, ManagerFeature } from '../../../../manager/feature/feature.ts'
import { NODE_WRITE, unaryRpc } from '../../../../manager/feature/rpc.ts'
import { BlobBoard } from './blob-board.ts'
import { findBlob } from './find-blob.ts'

/** Sends nodes to each other for the blobs of images. A new leader starts empty, which costs one more download. */
export const SHARED_LAYERS: ManagerFeature<FeatureWork & { readonly board: BlobBoard }> = {
  name: 'layer-sharing',
  lead: () => ({ board: new BlobBoard() }),
  rpcs: ({ store, clock }, work) => [
    unaryRpc(SHARED_LAYERS_RPC.find, NODE_WRITE, (request, { identity }) =>
      findBlob(
        { board: work().board, view: store.view(), nowMs: clock.monotonicMs() },
        identity?.nodeId ?? '',
        request,
      ),
    ),
  ],
}
