import type { FeatureWork, ManagerFeature } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, rpc, streamHandler, unaryRpc } from '../../../../manager/feature/rpc.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { ImageUpdateStatus } from '../../../api/generated/image-updates.ts'
import { IMAGE_UPDATES_RPC } from '../../../api/generated/methods.ts'
import { IMAGE_POLICY_LABEL, imagePolicyOf } from '../../../api/swarm/labels/image-policy.ts'
import { untilAborted } from '../../../base/async/abort.ts'
import { checkImagePolicy, managerDowngradeWarnings, keepUpdatedImage } from './admission.ts'
import { nextUpdateOf } from './check-service.ts'
import { ImageWatcher } from './image-watcher.ts'
import { imageUpdateFindings, withSkippedImageNotes } from './findings.ts'
import { IMAGE_WATCH, imageWatchOf } from './records.ts'
import { RegistryRelay } from './registry-lookups.ts'

interface LeaderWork extends FeatureWork {
  readonly watcher: ImageWatcher
  readonly relay: RegistryRelay
}

/** The manager side of automatic image updates, for services with the label `shoal.update`. */
export const IMAGE_UPDATES: ManagerFeature<LeaderWork> = {
  name: 'image-updates',
  checkSpec: checkImagePolicy,
  specWarnings: managerDowngradeWarnings,
  adjustSpec: keepUpdatedImage,
  findTroubles: imageUpdateFindings,
  adjustTroubles: withSkippedImageNotes,
  kinds: [IMAGE_WATCH],
  lead: deps => {
    const relay = new RegistryRelay(deps.clock)
    const watcher = new ImageWatcher(deps, relay.query)
    return { relay, watcher, services: [watcher] }
  },
  rpcs: ({ store, clock, nodeId }, work) => [
    unaryRpc(IMAGE_UPDATES_RPC.list, MANAGER_READ, () => ({
      services: listUpdateStatuses(store.view(), work().watcher, clock.nowMs()),
    })),
    rpc(
      IMAGE_UPDATES_RPC.watchQuestions,
      MANAGER_WRITE,
      streamHandler(async function* (request, context) {
        const { relay, watcher } = work()
        const signal = AbortSignal.any([context.signal, watcher.signal])
        if (request.nodeId === nodeId) yield* relay.pendingLookups(signal)
        else await untilAborted(signal)
      }),
    ),
    unaryRpc(IMAGE_UPDATES_RPC.answer, MANAGER_WRITE, answer => {
      work().relay.answer(answer)
      return {}
    }),
  ],
}

function listUpdateStatuses(view: StoreView, watcher: ImageWatcher, nowMs: number): readonly ImageUpdateStatus[] {
  return view.list('service').flatMap(service => {
    const { id, spec } = service
    const policy = imagePolicyOf(spec)
    if (policy === undefined) return []
    const watch = imageWatchOf(view, service, policy, nowMs)
    const { atMs: dueMs, waitsFor } = nextUpdateOf(view, service, watch, policy, nowMs)
    return {
      serviceId: id,
      service: spec?.annotations?.name ?? '',
      policy: spec?.annotations?.labels[IMAGE_POLICY_LABEL] ?? '',
      watch,
      checkedAtMs: Math.round(watcher.checkedAtMs(id)),
      dueAtMs: dueMs === Infinity ? 0 : Math.round(dueMs),
      waitsFor,
    }
  })
}
