import { BUILDER_LABEL } from '../../../api/engine/pushed-image-json.ts'
import { normalizeArchitecture } from '../../../api/swarm/architecture.ts'
import { supports } from '../../../api/swarm/capability.ts'
import type { WeightedPeer } from '../../../api/generated/dispatcher.ts'
import type { ImageHolder, ImagesChanged, ListImagesResponse } from '../../../api/generated/images.ts'
import type { Node } from '../../../api/generated/objects.ts'
import { Channel } from '../../../base/async/channel.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { FeatureParts } from '../../../../manager/feature/feature.ts'
import { followStore } from '../../../../manager/store/follow-store.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { imagesOf } from '../../../../manager/store/image-catalog.ts'

export function listImages(view: StoreView, managers: readonly WeightedPeer[]): ListImagesResponse {
  const nodes = view.list('node').filter(({ description }) => description !== undefined)
  const outdated = nodes.filter(node => !supports(node, 'pushed-images'))
  const isManager = ({ role, spec }: Node): boolean => role === 'manager' || spec?.role === 'manager'
  const hostnameOf = ({ id, description }: Node): string => description?.hostname ?? id
  return {
    images: imagesOf(view),
    managers: holdersOf(view, managers),
    outdatedManagers: outdated.filter(isManager).map(hostnameOf),
    outdatedNodes: outdated.map(hostnameOf),
    architectures: [...new Set(nodes.flatMap(({ description }) => description?.platform?.architecture ?? []))],
    nodes: nodes.map(node => ({
      nodeId: node.id,
      hostname: hostnameOf(node),
      architecture: normalizeArchitecture(node.description?.platform?.architecture ?? ''),
      manager: isManager(node),
      capable: supports(node, 'cluster-builds'),
      available: node.status?.state === 'ready' && node.spec?.availability !== 'drain',
      labelled: ['', 'true'].includes(node.spec?.annotations?.labels[BUILDER_LABEL] ?? 'false'),
    })),
  }
}

export function holdersOf(view: StoreView, managers: readonly WeightedPeer[]): readonly ImageHolder[] {
  return managers.map(({ nodeId, addr }) => {
    const node = view.get('node', nodeId)
    return { nodeId, addr, hostname: node?.description?.hostname ?? nodeId, ready: node?.status?.state === 'ready' }
  })
}

/** Those of the addresses that nodes connect from, or that managers listen on. */
export function findNodeAddresses(view: StoreView, addresses: readonly string[]): readonly string[] {
  const known = view
    .list('node')
    .flatMap(({ status, managerStatus }) => [status?.addr, managerStatus?.addr.replace(/^\[|\]?:\d+$/g, '')])
  return addresses.filter(address => known.includes(address))
}

/** Yields once this manager has a cluster, then after changes of the catalog. A slow reader gets one for several. */
export async function* watchCatalog(parts: FeatureParts, signal: AbortSignal): AsyncIterable<ImagesChanged> {
  const changes = new Channel<ImagesChanged>(1)
  const onAbort = (): void => changes.close()
  let [seen, isPending]: [unknown, boolean] = [undefined, false]
  const onCommit = ({ view }: { readonly view: StoreView }): void => {
    const catalog = view.cluster()?.imageCatalog ?? view.cluster()?.id
    if (catalog === seen) return
    seen = catalog
    if (!isPending) isPending = changes.push({})
  }
  signal.throwIfAborted()
  await using following = new TaskGroup(parts.logger)
  signal.addEventListener('abort', onAbort, { once: true })
  try {
    following.run('follow the pushed images', stop => followStore(parts, onCommit, stop))
    for await (const change of changes) {
      isPending = false
      yield change
    }
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}
