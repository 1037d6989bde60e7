import type { ManagerFeature } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, NODE_READ, unaryRpc } from '../../../../manager/feature/rpc.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { requireOfManagers } from '../../../../manager/store/outdated-managers.ts'
import type { Finding } from '../../../../manager/troubles/finding.ts'
import { make } from '../../../api/codec/codec.ts'
import { PREVIEWS_RPC } from '../../../api/generated/methods.ts'
import type { PreviewStatus, ReservePreviewRequest } from '../../../api/generated/previews.ts'
import type { TroubleSubject } from '../../../api/generated/troubles.ts'
import type { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import {
  badPreview,
  LIFETIME_MAX_MS,
  PREVIEW_ID_LENGTH,
  previewIdOf,
  previewMarkOf,
  previewStack,
} from '../../../api/swarm/labels/preview.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import { cancellationOf } from '../../../base/rpc.ts'
import {
  checkPreviewIsolation,
  confinePreview,
  markPreviewForRemoval,
  ownsImage,
  previewConflict,
} from './admission.ts'
import { leftoverFilter, PreviewReaper } from './reaper.ts'
import { livePreviews, PREVIEW_RECORD, previewOfStack } from './records.ts'

/** The manager side of previews: stacks that expire. manager/stack deploys and removes them like other stacks. */
export const PREVIEWS: ManagerFeature = {
  name: 'previews',
  checkSpec: checkPreviewIsolation,
  adjustStack: confinePreview,
  onStackRemove: markPreviewForRemoval,
  ownsImage,
  adjustTroubles: ({ view }, findings, routes) => withoutPreviewFindings(view, routes, findings),
  kinds: [PREVIEW_RECORD],
  lead: deps => ({ services: [new PreviewReaper(deps)] }),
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
    // Never served from stale state, because nodes delete the volumes and images in the response.
    unaryRpc(PREVIEWS_RPC.findLeftovers, NODE_READ, ({ names }) => ({
      names: names.filter(leftoverFilter(store.view())),
    })),
  ],
}
const PREVIEWS_MAX = 200
const STACK_NAME = /^[a-zA-Z0-9][a-zA-Z0-9_-]{0,62}$/

/**
 * Creates a preview's record, or resets its expiry. Called before images are built, so that they expire too.
 * @throws ShoalError `bad-preview`, `preview-conflict`, `too-many-previews`, `managers-outdated`
 */
export function reservePreview(
  tx: StoreTx,
  { of, name, lifetimeMs }: ReservePreviewRequest,
  newId: string,
  nowMs: number,
): PreviewStatus {
  if (!STACK_NAME.test(of)) throw badPreview('a preview needs the name of its stack: letters, digits, "-" and "_"')
  if (lifetimeMs < 1_000 || lifetimeMs > LIFETIME_MAX_MS)
    throw badPreview(`a preview lasts between 1s and ${LIFETIME_MAX_MS / 86_400_000}d`)
  requireOfManagers(tx, 'previews', 'previews')
  const stack = previewStack(of, name)
  const known = previewOfStack(tx, stack)
  if (known === undefined) checkCanCreate(tx, stack)
  else if (known.value.of !== of || known.value.name !== name)
    throw previewConflict(
      `the stack ${stack} is the preview "${known.value.name}" of ${known.value.of}; choose another name, or remove ` +
        `it first: shoal stack rm ${known.value.stack}`,
    )
  const id = known?.name ?? newId
  const preview = {
    ...(known?.value ?? make('Preview', { stack, of, name, createdAtMs: nowMs })),
    expiresAtMs: nowMs + lifetimeMs,
  }
  PREVIEW_RECORD.put(tx, id, preview)
  return { id, preview }
}

function checkCanCreate(view: StoreView, stack: string): void {
  const isTaken = (['service', 'network', 'secret', 'config'] as const).some(kind =>
    view.list(kind).some(({ spec }) => stackOf(spec?.annotations)?.toLowerCase() === stack.toLowerCase()),
  )
  if (isTaken) throw previewConflict(`the stack ${stack} exists and is not a preview; give the preview another name`)
  if (livePreviews(view).length >= PREVIEWS_MAX)
    throw new ShoalError(
      'resource-exhausted',
      'too-many-previews',
      `the cluster has ${PREVIEWS_MAX} previews; "shoal stack ls" lists them, and "shoal stack rm" removes one`,
    )
}

/**
 * Filters out the troubles of previews. Previews fail routinely and their CI job reports that, so nobody is alerted.
 */
function withoutPreviewFindings(
  view: StoreView,
  routes: ServiceRoutes,
  findings: readonly Finding[],
): readonly Finding[] {
  const stacks = new Set(findings.length === 0 ? [] : livePreviews(view).map(({ value }) => value.stack))
  if (stacks.size === 0) return findings
  const isOfPreview = ({ type, id, name }: TroubleSubject): boolean => {
    switch (type) {
      case 'service':
      case 'secret':
        return stacks.has(stackOf(view.get(type, id)?.spec?.annotations) ?? '')
      case 'stack':
        return stacks.has(name)
      case 'volume':
        return previewMarkOf(name) !== undefined
      case 'host': {
        const users = view.list('service').filter(service => routes.of(service).some(({ host }) => host === name))
        return users.length > 0 && users.every(({ spec }) => previewIdOf(spec?.annotations?.labels) !== undefined)
      }
      default:
        return false
    }
  }
  return findings.filter(({ subject }) => !isOfPreview(subject))
}
