import { reachableSpecsOf } from '../../src/api/swarm/last-good.ts'
import type { TaskSpec } from '../../src/api/generated/specs.ts'
import { hasStopped } from '../../src/api/swarm/task-state.ts'
import {
  BLOB_KINDS,
  blobIdsOf,
  blobIdsOfStack,
  isBlobNeeded,
  isEarlierVersion,
  type BlobKind,
} from '../store/blob-versions.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'

/** Deletes earlier versions of secrets and configs that are no longer used (D-831). Key: kind/id. */
export class VersionReaper implements Reconciler {
  readonly name = 'version-reaper'

  decide(view: StoreView, key: string): Decision {
    const [kind, id] = key.split('/') as [BlobKind, string]
    const blob = view.get(kind, id)
    if (blob === undefined || !isEarlierVersion(blob) || isBlobNeeded(view, kind, id)) return { writes: [] }
    return { writes: [{ action: 'remove', kind, id }] }
  }

  *keys(view: StoreView): Iterable<string> {
    for (const kind of BLOB_KINDS)
      for (const blob of view.list(kind)) if (isEarlierVersion(blob)) yield `${kind}/${blob.id}`
  }

  /** The earlier versions that the changed service, stack or task used, since it may have been their last user. */
  *keysOf(change: StoreChange, view: StoreView): Iterable<string> {
    if (change.kind === 'service' && change.old !== undefined)
      for (const { task } of reachableSpecsOf(change.old)) yield* earlierVersionsIn(view, task)
    if (change.kind === 'stack' && change.old !== undefined)
      for (const kind of BLOB_KINDS) yield* earlierVersionsOf(view, kind, blobIdsOfStack(change.old, kind))
    if (change.kind === 'task' && (change.action === 'remove' || hasStopped(change.object)))
      yield* earlierVersionsIn(view, change.object.spec)
    if ((change.kind === 'secret' || change.kind === 'config') && isEarlierVersion(change.object))
      yield `${change.kind}/${change.object.id}`
  }
}

function* earlierVersionsIn(view: StoreView, spec: TaskSpec | undefined): Iterable<string> {
  for (const kind of BLOB_KINDS) yield* earlierVersionsOf(view, kind, blobIdsOf(spec, kind))
}

function* earlierVersionsOf(view: StoreView, kind: BlobKind, ids: readonly string[]): Iterable<string> {
  for (const id of new Set(ids)) {
    const blob = view.get(kind, id)
    if (blob !== undefined && isEarlierVersion(blob)) yield `${kind}/${id}`
  }
}
