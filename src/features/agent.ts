import type { AgentHooks, ImageSources, TransferDeps } from '../daemon/node-feature.ts'
import { PushedImagePuller } from './pushed-images/node/pushed-image-puller.ts'
import { createAgentIngress } from './ingress/node/agent-ingress.ts'
import { ImageCopies } from './layer-sharing/node/image-copies.ts'
import { LayerSharing } from './layer-sharing/node/layer-sharing.ts'
import { createVolumeManager } from './volumes/node/create-volume-manager.ts'

/** The features that tasks depend on. They are not in node.ts, so that only members of a cluster load them. */
export const AGENT_HOOKS: AgentHooks = {
  createIngress: createAgentIngress,
  createImageSources,
  createVolumes: (deps, images) => createVolumeManager({ ...deps, config: deps.config(), images }),
}

function createImageSources(deps: TransferDeps): ImageSources {
  const { engine, agent } = deps
  const puller = new PushedImagePuller({ ...deps, blobs: deps.imageBlobs, pullFrom: engine.pullFrom })
  const isOn = (): boolean => deps.config().swarmShareLayers
  const store = engine.imageStore
  const copies = new ImageCopies({ ...deps, isOn, store, stream: (...call) => agent().stream(...call) })
  const files = { layers: store.layers, downloadPaths: engine.downloadPaths }
  const sharing = new LayerSharing({ ...deps, isOn, files })
  return {
    pullOptions: {
      pullPushed: (image, isHere) => puller.pull(image, isHere),
      detour: pull => sharing.detour(pull),
      copy: image => copies.copy(image),
    },
    copies,
    offerToBuilds: isOffered => deps.builds.connect(isOffered ? puller : undefined),
    async [Symbol.asyncDispose]() {
      puller[Symbol.dispose]()
      sharing[Symbol.dispose]()
    },
  }
}
