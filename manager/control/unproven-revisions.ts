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

/** Whether a deployment replaces a version that rollbacks must skip: it was tried and has not run well. */
export function leavesUnproven(view: StoreView, service: Service, nowMs: number): boolean {
  // A rollback that is under way returns to a version that has run well.
  if (service.restoredSpecVersion === service.specVersion && !hasFailedUpdate(service)) return false
  if (!canReturnToLastGood(service)) return false
  // A service that had no replicas starts a new version without an update.
  return (hasUnfinishedUpdate(service) || isMeantToServe(view, service)) && !hasRunWell(view, service, nowMs)
}

/**
 * Marks the revisions with a service's present version for rollbacks to skip, if the service leaves that version before
 * it has run well. Afterwards the service no longer knows that.
 */
export function noteReplacement(tx: StoreTx, service: Service, next: ServiceSpec | undefined, nowMs: number): void {
  const stack = tx.get('stack', stackOf(service.spec?.annotations) ?? '')
  if (stack === undefined || haveSameTasks(service.spec, next)) return
  if (!leavesUnproven(tx, service, nowMs) && !hasNeverRunWell(tx, service, nowMs)) return
  const before = stack.revisions.findLast(revision => !hasVersionOf(tx, revision, service))?.number ?? 0
  markUnapproved(tx, stack.id, number => number > before)
}

/** Whether the service's tasks fail, and it has had no better version. */
function hasNeverRunWell(view: StoreView, service: Service, nowMs: number): boolean {
  return isMeantToServe(view, service) && !hasRunWell(view, service, nowMs) && lastGoodOf(service)?.spec === undefined
}

/** Whether the service has tasks that should keep running. The runs of jobs are judged by their clients. */
function isMeantToServe(view: StoreView, service: Service): boolean {
  return !hasRuns(service) && view.tasksOfService(service.id).some(occupiesSlot)
}

export function markUnapproved(tx: StoreTx, name: string, isMeant: (number: number) => boolean): void {
  const stack = tx.get('stack', name)
  if (stack?.revisions.some(({ number }) => isMeant(number)) !== true) return
  const revisions = stack.revisions.map(each => (isMeant(each.number) ? { ...each, unapproved: true } : each))
  tx.update('stack', { ...stack, revisions })
}

/** Whether the revision gives the service the tasks that it has now, with the same data in its secrets and configs. */
export function hasVersionOf(view: StoreView, revision: StackRevision, service: Service): boolean {
  const deployed = revision.services.find(spec => spec.annotations?.name === service.spec?.annotations?.name)
  const hasOtherData = (kind: BlobKind, noted: readonly StackBlob[]): boolean =>
    blobIdsOf(service.spec?.task, kind)
      .flatMap(id => view.get(kind, id) ?? [])
      .some(blob => noted.some(({ id, annotations }) => annotations?.name === blobNameOf(blob) && id !== blob.id))
  return (
    haveSameTasks(deployed, askedSpec(view, service)) &&
    !hasOtherData('secret', revision.secrets) &&
    !hasOtherData('config', revision.configs)
  )
}
