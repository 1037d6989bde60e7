/** Writes the store into a manifest, and reads it back. */
import { heldJob } from '../../../../manager/stack/restored-jobs.ts'
import { hasGivenUp, isMeantToEnd, isMigration, whenCompleted } from '../../../../manager/start-order/condition.ts'
import { findDependencies } from '../../../../manager/start-order/dependencies.ts'
import { imagesOf } from '../../../../manager/store/image-catalog.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { rolloutOf } from '../../../../manager/store/rollout.ts'
import { fromStoreObject, OBJECT_KINDS, toStoreObject } from '../../../../manager/store/store-object.ts'
import { StoreState } from '../../../../manager/store/store-state.ts'
import { encode } from '../../../api/codec/codec.ts'
import type { BackupEntry, BackupManifest, BackupOrder, SavedVolume } from '../../../api/generated/cluster-backups.ts'
import type { Service, StoreObject, Task } from '../../../api/generated/objects.ts'
import { isRouted } from '../../../api/swarm/http/read-http-routes.ts'
import { canReturnToLastGood, haveSameTasks, withLastGoodSpec } from '../../../api/swarm/last-good.ts'
import { isComposeService } from '../../../api/swarm/stack.ts'
import { isJobMode, isTaskDesired, serviceMode, stateOf } from '../../../api/swarm/task-state.ts'
import { databaseOfSpec } from '../../../api/swarm/volume/data-mounts.ts'
import { shortId } from '../model.ts'
import { backupError, seriesOf } from './records.ts'
import type { BackupRepository } from './repository-link.ts'

const MANIFEST_FORMAT = 1
/** A manifest travels between the manager and its daemon in one message. */
const MANIFEST_BYTES_MAX = 60 * 2 ** 20

/** A backup whose manifest has been read. */
export interface OpenBackup {
  readonly repository: BackupRepository
  readonly entry: BackupEntry
  readonly manifest: BackupManifest
  /** The store at the time of the backup. */
  readonly saved: StoreView
  /** The store at the time of another backup, if this one lacks the secret of a volume's own repository. */
  readonly earlier?: StoreView
}

export function newManifest(
  view: StoreView,
  services: readonly Service[],
  volumes: readonly SavedVolume[],
): BackupManifest {
  const objects: readonly StoreObject[] = [
    ...OBJECT_KINDS.filter(kind => kind !== 'service' && kind !== 'task').flatMap(kind =>
      view.list(kind).map(object => toStoreObject(kind, object)),
    ),
    ...services.flatMap(service => withFinishedTasks(view, service)),
  ]
  const images = [...new Set(imagesOf(view).map(({ digest }) => digest))].map(digest => ({ digest, blobs: [] }))
  const manifest = { format: MANIFEST_FORMAT, objects, volumes, images }
  if (encode('BackupManifest', manifest).length > MANIFEST_BYTES_MAX)
    throw backupError(
      `the cluster's definitions exceed ${MANIFEST_BYTES_MAX / 2 ** 20} MiB; save them with "shoal swarm backup"`,
    )
  return manifest
}

/** The service as it is to come back: in its last good version, and with the tasks that must not run again. */
function withFinishedTasks(view: StoreView, service: Service): readonly StoreObject[] {
  const { spec, jobStatus } = service
  if (whenCompleted(service, view) > 0) {
    const done = view
      .tasksOfService(service.id)
      .filter(task => stateOf(task) === 'complete' && task.jobIteration === jobStatus?.iteration)
    const isCurrent = (task: Task): boolean =>
      haveSameTasks(spec && { ...spec, task: task.spec }, spec) || task.specVersion === service.specVersion
    const bySlot = new Map(done.filter(isCurrent).map(task => [placeOf(service, task), task]))
    if (bySlot.size > 0) return [{ service }, ...[...bySlot.values()].map(task => ({ task }))]
  }
  const isHeld = spec?.replicated !== undefined && isComposeService(spec.annotations) && isMigration(view, service)
  const hasEnded = hasGivenUp(service, view) && !view.tasksOfService(service.id).some(isRestarted)
  if (hasEnded && !isHeld && isSingleRun(view, service)) return withFailedTasks(view, service)
  if (rolloutOf(service).state !== 'failed') return [{ service }]
  return [{ service: isHeld ? { ...service, spec: heldJob(spec) } : (withLastGoodSpec(service) ?? service) }]
}

function placeOf(service: Service, { nodeId, slot }: Task): string | number {
  return serviceMode(service).startsWith('global') ? nodeId : slot
}

/** A job or a command has had its effects. A server that has given up is to start again, and so is a scheduled job. */
function isSingleRun(view: StoreView, service: Service): boolean {
  const { spec, schedule } = service
  if (schedule !== undefined || !isMeantToEnd(service)) return false
  if (isJobMode(serviceMode(service))) return true
  const isUsedBy = (other: Service): boolean =>
    findDependencies(view, other).some(
      ({ target, condition }) => target?.id === service.id && condition !== 'completed',
    )
  const isServer =
    (spec?.endpoint?.ports.length ?? 0) > 0 ||
    isRouted(spec?.annotations?.labels ?? {}) ||
    databaseOfSpec(spec?.task?.container)?.isServer === true ||
    view.list('service').some(isUsedBy)
  return !isServer && !canReturnToLastGood(service)
}

/** A failed task stays desired until its successor is due. */
function isRestarted(task: Task): boolean {
  return isTaskDesired(task) && stateOf(task) !== 'complete'
}

/** A job that has failed does not run again. If it returns to a version that had completed, it counts as complete. */
function withFailedTasks(view: StoreView, service: Service): readonly StoreObject[] {
  const good = withLastGoodSpec(service)
  const ended = view.tasksOfService(service.id).filter(task => task.jobIteration === service.jobStatus?.iteration)
  const last = ended.toSorted((a, b) => (a.meta?.createdAtMs ?? 0) - (b.meta?.createdAtMs ?? 0))
  const tasks = [...new Map(last.map(task => [placeOf(service, task), task])).values()].map((task): Task =>
    good === undefined
      ? task
      : { ...task, desiredState: 'complete', status: task.status && { ...task.status, state: 'complete', err: '' } },
  )
  return [{ service: good ?? service }, ...tasks.map(task => ({ task }))]
}

/** @throws ShoalError `cluster-backup-failed` */
export async function openManifest(repository: BackupRepository, entry: BackupEntry): Promise<OpenBackup> {
  const { manifest } = await repository.ask('load', { entry })
  if (manifest?.format !== MANIFEST_FORMAT)
    throw backupError(`backup ${shortId(entry.id)} was made by a later version of Shoal: upgrade the managers`)
  return { repository, entry, manifest, saved: StoreState.of(0, manifest.objects.map(fromStoreObject)) }
}

/**
 * Chooses the backup that the user has named, or else the newest that fits.
 * @param entries oldest first
 * @throws ShoalError `cluster-backup-failed`
 */
export function chooseEntry(
  view: StoreView,
  entries: readonly BackupEntry[],
  { action, stack, backupId }: BackupOrder,
): BackupEntry {
  const what = stack === '' ? 'the whole cluster' : `the stack ${stack}`
  const fitting = entries.filter(
    entry => entry.id.startsWith(backupId) && (stack === '' ? entry.isWhole : entry.stacks.includes(stack)),
  )
  const isOwn = ({ series }: BackupEntry): boolean => series === seriesOf(view)
  const usable = fitting.filter(({ reason }) => backupId !== '' || reason !== 'restore')
  // A new cluster may have saved its own emptiness before the restore.
  const preferred = usable.filter(entry => isOwn(entry) !== (action === 'restore' && stack === ''))
  const candidates = preferred.length > 0 ? preferred : usable
  const newest = candidates.at(-1)
  if (newest === undefined)
    throw backupError(
      `the repository has no backup ${backupId && `${backupId} `}of ${what}; "shoal backup ls" lists those that it has`,
    )
  // A cluster that began after the others had ended is their successor.
  const since = candidates.slice(candidates.findIndex(({ series }) => series === newest.series))
  const several = backupId === '' ? `clusters have backups of ${what}` : `backups begin with ${backupId}`
  if (backupId === '' ? since.some(({ series }) => series !== newest.series) : fitting.length > 1)
    throw backupError(`several ${several}; choose one from "shoal backup ls" with --backup`)
  return newest
}
