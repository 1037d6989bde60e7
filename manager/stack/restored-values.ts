/** Which values of secrets and configs the rollback of a stack restores, and which it keeps. */
import type { StackRevision } from '../../src/api/generated/objects.ts'
import type { ChangeStackRequest, StackChange } from '../../src/api/generated/stacks.ts'
import { provenVersion, versionIn } from '../control/blob-values.ts'
import { blobIdIn, type BlobUse } from '../control/revision-content.ts'
import { BLOB_KINDS, type BlobKind } from '../store/blob-versions.ts'
import type { StoreView } from '../store/object-store.ts'
import { stackChange } from './stack-change.ts'

/** A revision that a user has named is restored as it is. Any other rollback undoes a deployment, but no rotation. */
function isKept(view: StoreView, request: ChangeStackRequest, kind: BlobKind, id: string): boolean {
  if (request.keepsSecrets === true && kind === 'secret') return true
  return (request.revision === 0 || request.afterFailure === true) && view.get(kind, id)?.isRotatedOut === true
}

/** The revision without the secrets and configs that keep their present values, and a note for each of those. */
export function withoutKeptValues(
  view: StoreView,
  request: ChangeStackRequest,
  revision: StackRevision,
): { readonly restored: StackRevision; readonly kept: readonly StackChange[] } {
  const kept = BLOB_KINDS.flatMap(kind =>
    revision[`${kind}s`].flatMap(({ id, annotations: { name = '' } = {} }) => {
      const present = view.findByName(kind, name)
      if (present === undefined || present.id === id || !isKept(view, request, kind, id)) return []
      const problems = [`keeps its new value, not that of revision ${revision.number}`]
      return stackChange({ kind, action: 'none', id: present.id, name, problems })
    }),
  )
  const others = (kind: BlobKind): StackRevision['secrets'] =>
    revision[`${kind}s`].filter(blob => !kept.some(each => each.kind === kind && each.name === blob.annotations?.name))
  return { restored: { ...revision, secrets: others('secret'), configs: others('config') }, kept }
}

/**
 * The version that a service gets. Revisions have no versions of external secrets and configs, since no deployment
 * changes those.
 */
export function restoredVersion(
  view: StoreView,
  request: ChangeStackRequest,
  source: StackRevision,
  use: BlobUse,
): string | undefined {
  const service = view.findByName('service', use.service)
  const newest = view.findByName(use.kind, use.name)?.id
  if (request.keepsSecrets === true && use.kind === 'secret') return versionIn(service?.spec, use) ?? newest
  const id = blobIdIn(source, use)
  if (id === undefined || isKept(view, request, use.kind, id)) return provenVersion(view, service, use)
  return view.get(use.kind, id)?.id ?? newest
}
