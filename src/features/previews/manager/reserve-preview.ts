import { make } from '../../../api/codec/codec.ts'
import { badPreview, LIFETIME_MAX_MS, previewStack } from '../../../api/swarm/labels/preview.ts'
import type { PreviewStatus, ReservePreviewRequest } from '../../../api/generated/previews.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { ShoalError } from '../../../base/errors.ts'
import { previewConflict } from './check-preview.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { requireOfManagers } from '../../../../manager/store/outdated-managers.ts'
import { livePreviews, PREVIEW, previewOfStack } from './records.ts'

export const PREVIEWS_MAX = 200
const STACK_NAME = /^[a-zA-Z0-9][a-zA-Z0-9_-]{0,62}$/

/**
 * Creates a preview's record, or moves its expiry. The record comes before the builds, so that their images expire too.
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
  if (known === undefined) refuseNew(tx, stack)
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
  PREVIEW.put(tx, id, preview)
  return { id, preview }
}

function refuseNew(view: StoreView, stack: string): void {
  const isTaken = (['service', 'network', 'secret', 'config'] as const).some(kind =>
    view.list(kind).some(({ spec }) => stackOf(spec?.annotations)?.toLowerCase() === stack.toLowerCase()),
  )
  if (isTaken) throw previewConflict(`the stack ${stack} exists and is no preview; give the preview another name`)
  if (livePreviews(view).length >= PREVIEWS_MAX)
    throw new ShoalError(
      'resource-exhausted',
      'too-many-previews',
      `the cluster has ${PREVIEWS_MAX} previews; "shoal stack ls" lists them, and "shoal stack rm" removes one`,
    )
}
