import type { ManagerFeature, FeatureParts } from '../../../../manager/feature/feature.ts'
import {
  MANAGER_READ,
  MANAGER_WRITE,
  NODE_READ,
  OWN_HOST,
  rpc,
  streamHandler,
  unaryRpc,
} from '../../../../manager/feature/rpc.ts'
import { followStore } from '../../../../manager/store/follow-store.ts'
import {
  deployedImage,
  imagesOf,
  recordImage,
  removeImage,
  reportImages,
  resolveImage,
} from '../../../../manager/store/image-catalog.ts'
import { checkImageUse } from '../../../../manager/store/image-use.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Finding, DetectionContext } from '../../../../manager/troubles/finding.ts'
import { BUILDER_LABEL } from '../../../api/engine/pushed-image-json.ts'
import type { WeightedPeer } from '../../../api/generated/dispatcher.ts'
import type { ImageHolder, ImagesChanged, ListImagesResponse } from '../../../api/generated/images.ts'
import { PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import type { Node } from '../../../api/generated/objects.ts'
import { imagesOfTask, normalizeArchitecture } from '../../../api/swarm/task-images.ts'
import { supports } from '../../../api/swarm/capability.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { Channel } from '../../../base/async/channel.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { ShoalError } from '../../../base/errors.ts'
import { cancellationOf } from '../../../base/rpc.ts'
import { BlobServer, type ReadBlob } from './blob-server.ts'
import { recordDeployerImage } from './deployer-images.ts'
import { STACK_IMAGE_GC } from './stack-image-gc.ts'

/** Images without a registry. Their catalog is stored in the cluster object, and their blobs on each manager's disk. */
export function pushedImages(read: ReadBlob | undefined): ManagerFeature {
  return {
    name: 'pushed-images',
    lead: () => ({ reconcilers: [STACK_IMAGE_GC] }),
    findTroubles: lostImageFindings,
    rpcs: deps => {
      const { store, clock, managers } = deps
      const { list, resolve, record, remove, report, watch, readBlob } = PUSHED_IMAGES_RPC
      const blobs = new BlobServer({ clock, read })
      return [
        // This read must not be stale: managers delete the blobs of images that are not in the list.
        unaryRpc(list, MANAGER_READ, () => listImages(store.view(), managers())),
        unaryRpc(resolve, { ...NODE_READ, withoutLeader: 'stale' }, ({ reference, stack, isForDeployment }) => {
          if (stack !== undefined) checkImageUse(store.view(), store.hooks, stack, reference)
          const image = (isForDeployment ? deployedImage : resolveImage)(store.view(), reference)
          return image === undefined
            ? { managers: [] }
            : { image, managers: managersAsHolders(store.view(), managers()) }
        }),
        unaryRpc(record, MANAGER_WRITE, async ({ image, deployer }, context) => {
          if (image === undefined) throw new ShoalError('invalid-argument', 'malformed-message', 'the image is missing')
          const pushed = { ...image, pushedAtMs: clock.nowMs(), holders: [context.identity?.nodeId ?? ''] }
          await store.update(
            tx => (deployer === undefined ? recordImage(tx, pushed) : recordDeployerImage(tx, deployer.stacks, pushed)),
            cancellationOf(context),
          )
          return {}
        }),
        unaryRpc(remove, MANAGER_WRITE, async ({ reference, force }, context) => ({
          removed: await store.update(tx => removeImage(tx, reference, force), cancellationOf(context)),
        })),
        unaryRpc(report, MANAGER_WRITE, async (request, context) => {
          await store.update(tx => reportImages(tx, context.identity?.nodeId ?? '', request), cancellationOf(context))
          return {}
        }),
        unaryRpc(PUSHED_IMAGES_RPC.findNodeAddresses, { ...NODE_READ, withoutLeader: 'stale' }, ({ addresses }) => ({
          addresses: filterNodeAddresses(store.view(), addresses),
        })),
        rpc(watch, OWN_HOST, (_requests, { signal }) => watchCatalog(deps, signal)),
        rpc(
          readBlob,
          { callers: 'node', answeredBy: 'here' },
          streamHandler((request, { signal }) => blobs.serve(request, signal)),
        ),
      ]
    },
  }
}

/** Images that services use, and that were only on the managers from before a restore. */
function lostImageFindings({ view }: DetectionContext): readonly Finding[] {
  const { id = '', incarnations = [] } = view.cluster() ?? {}
  if (incarnations.length === 0) return []
  const users = view
    .list('service')
    .filter(({ spec }) =>
      imagesOfTask(spec?.task).some(reference =>
        resolveImage(view, reference)?.holders.every(holder => view.get('node', holder)?.role !== 'manager'),
      ),
    )
  if (users.length === 0) return []
  return [
    {
      kind: 'restore-incomplete',
      key: 'images',
      subject: { type: 'cluster', id, name: '' },
      holdMs: 0,
      title: 'Pushed images were lost with the old managers',
      cause: `No manager has the images of ${someNames(users.map(({ spec }) => spec?.annotations?.name ?? ''))}.`,
      remedy: 'Make them again: "shoal up", "shoal stack sync STACK" for a followed stack, or "shoal machine push".',
    },
  ]
}

export function listImages(view: StoreView, managers: readonly WeightedPeer[]): ListImagesResponse {
  const nodes = view.list('node').filter(({ description }) => description !== undefined)
  const outdated = nodes.filter(node => !supports(node, 'pushed-images'))
  const isManager = ({ role, spec }: Node): boolean => role === 'manager' || spec?.role === 'manager'
  const hostnameOf = ({ id, description }: Node): string => description?.hostname ?? id
  return {
    images: imagesOf(view),
    managers: managersAsHolders(view, managers),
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

function managersAsHolders(view: StoreView, managers: readonly WeightedPeer[]): readonly ImageHolder[] {
  return managers.map(({ nodeId, addr }) => {
    const node = view.get('node', nodeId)
    return { nodeId, addr, hostname: node?.description?.hostname ?? nodeId, ready: node?.status?.state === 'ready' }
  })
}

/** Returns the given addresses that nodes connect from, or that managers listen on. */
function filterNodeAddresses(view: StoreView, addresses: readonly string[]): readonly string[] {
  const known = view
    .list('node')
    .flatMap(({ status, managerStatus }) => [status?.addr, managerStatus?.addr.replace(/^\[|\]?:\d+$/g, '')])
  return addresses.filter(address => known.includes(address))
}

/** Yields once this manager has a cluster, then on each catalog change. Changes are coalesced for a slow reader. */
async function* watchCatalog(deps: FeatureParts, signal: AbortSignal): AsyncIterable<ImagesChanged> {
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
  await using following = new TaskGroup(deps.logger)
  signal.addEventListener('abort', onAbort, { once: true })
  try {
    following.run('follow the pushed images', stop => followStore(deps, onCommit, stop))
    for await (const change of changes) {
      isPending = false
      yield change
    }
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}
