/** The revisions of a stack that its rollbacks skip, because a version in them has not run well. */
import { hasFailedUpdate, hasUnfinishedUpdate } from '../../src/api/swarm/checked-update.ts'
import { canReturnToLastGood, haveSameTasks, lastGoodOf } from '../../src/api/swarm/last-good.ts'
import type { Service, StackBlob, StackRevision } from '../../src/api/generated/objects.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { occupiesSlot } from '../../src/api/swarm/task-state.ts'
import { blobIdsOf, blobNameOf, type BlobKind } from '../store/blob-versions.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { askedSpec } from '../store/stack-objects.ts'
import { hasRunWell } from './replace-spec.ts'

/** Whether a deployment replaces a version that rollbacks must skip: its update has not shown it to work. */
export function leavesUnproven(view: StoreView, service: Service, nowMs: number): boolean {
  if (isRestored(service)) return false
  return hasUnfinishedUpdate(service) && canReturnToLastGood(service) && !hasRunWell(view, service, nowMs)
}

/** A rollback returns to a version that has run well, so that version needs no new proof. */
function isRestored(service: Service): boolean {
  return service.restoredSpecVersion === service.specVersion && !hasFailedUpdate(service)
}

/**
 * Marks the revisions with a service's present version for rollbacks to skip, if that version is replaced or scaled to
 * zero before it has run well. Afterwards the service no longer knows that.
 */
export function noteReplacement(tx: StoreTx, service: Service, next: ServiceSpec | undefined, nowMs: number): void {
  const stack = tx.get('stack', stackOf(service.spec?.annotations) ?? '')
  const isStopped = next?.replicated?.replicas === 0 && service.spec?.replicated?.replicas !== 0
  if (stack === undefined || (haveSameTasks(service.spec, next) && !isStopped)) return
  if (!leavesUnproven(tx, service, nowMs) && !hasNeverRunWell(tx, service, nowMs)) return
  const before = stack.revisions.findLast(revision => !hasVersionOf(tx, revision, service))?.number ?? 0
  // Nothing failed in the revisions before the version's first replica.
  const first = stack.revisions.find(each => each.number > before && specIn(each, service)?.replicated?.replicas !== 0)
  if (first !== undefined) markUnapproved(tx, stack.id, number => number >= first.number)
}

/**
 * Judges a version that started without an update: the first one, or one that followed zero replicas. The runs of jobs
 * are judged by their clients.
 */
function hasNeverRunWell(view: StoreView, service: Service, nowMs: number): boolean {
  const isFailing = view.tasksOfService(service.id).some(occupiesSlot) && !hasRunWell(view, service, nowMs)
  return isFailing && !hasRuns(service) && (lastGoodOf(service)?.spec === undefined || !isRestored(service))
}

export function markUnapproved(tx: StoreTx, name: string, isMeant: (number: number) => boolean): void {
  const stack = tx.get('stack', name)
  if (stack?.revisions.some(({ number }) => isMeant(number)) !== true) return
  const revisions = stack.revisions.map(each => (isMeant(each.number) ? { ...each, unapproved: true } : each))
  tx.update('stack', { ...stack, revisions })
}

/** Whether the revision gives the service the tasks that it has now, with the same data in its secrets and configs. */
export function hasVersionOf(view: StoreView, revision: StackRevision, service: Service): boolean {
  const hasOtherData = (kind: BlobKind, noted: readonly StackBlob[]): boolean =>
    blobIdsOf(service.spec?.task, kind)
      .flatMap(id => view.get(kind, id) ?? [])
      .some(blob => noted.some(({ id, annotations }) => annotations?.name === blobNameOf(blob) && id !== blob.id))
  return (
    haveSameTasks(specIn(revision, service), askedSpec(view, service)) &&
    !hasOtherData('secret', revision.secrets) &&
    !hasOtherData('config', revision.configs)
  )
}

function specIn(revision: StackRevision, service: Service): ServiceSpec | undefined {
  return revision.services.find(spec => spec.annotations?.name === service.spec?.annotations?.name)
}
