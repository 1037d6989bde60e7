import { PREVIEWS_RPC } from '../../../api/generated/methods.ts'
import { PREVIEW_ID_LENGTH } from '../../../api/swarm/labels/preview.ts'
import { createId } from '../../../base/ids.ts'
import { cancellationOf } from '../../../base/rpc.ts'
import type { ManagerFeature } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, NODE_READ, unaryRpc } from '../../../../manager/feature/rpc.ts'
import { checkPreview, markRemoved, ownsImage } from './check-preview.ts'
import { confinePreview } from './confine-preview.ts'
import { livePreviews, PREVIEW } from './records.ts'
import { leftoverTest } from './leftovers.ts'
import { PreviewReaper } from './preview-reaper.ts'
import { reservePreview } from './reserve-preview.ts'
import { withoutPreviews } from './without-previews.ts'

/** Stacks that expire. They are deployed and removed like others, by manager/stack. */
export const PREVIEWS: ManagerFeature = {
  name: 'previews',
  checkSpec: checkPreview,
  adjustStack: confinePreview,
  onStackRemove: markRemoved,
  ownsImage,
  adjustProblems: ({ view }, findings, routes) => withoutPreviews(view, routes, findings),
  kinds: [PREVIEW],
  lead: parts => ({ services: [new PreviewReaper(parts)] }),
  rpcs: ({ store, clock, random }) => [
    unaryRpc(PREVIEWS_RPC.reserve, MANAGER_WRITE, async (request, context) => {
      const [newId, nowMs] = [createId(random).slice(0, PREVIEW_ID_LENGTH), clock.nowMs()]
      if (!request.isRehearsal)
        return store.update(tx => reservePreview(tx, request, newId, nowMs), cancellationOf(context))
      const status = store.rehearse(tx => reservePreview(tx, request, newId, nowMs))
      return status.id === newId ? { ...status, id: '' } : status
    }),
    unaryRpc(PREVIEWS_RPC.list, { ...MANAGER_READ, withoutLeader: 'stale' }, () => ({
      previews: livePreviews(store.view()).map(({ name, value }) => ({ id: name, preview: value })),
    })),
    // Never stale: nodes delete what it names.
    unaryRpc(PREVIEWS_RPC.findLeftovers, NODE_READ, ({ names }) => ({
      names: names.filter(leftoverTest(store.view())),
    })),
  ],
}
