import { parseSchedule } from '../../../../../manager/schedule/cron-schedule.ts'
import type { StoreChange, StoreView } from '../../../../../manager/store/object-store.ts'
import type { Decision, Reconciler } from '../../../../../manager/store/reconciler.ts'
import type { Volume } from '../../../../api/generated/objects.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'
import { settingsOf } from '../../../../api/swarm/volume/volume-labels.ts'
import {
  groupsOf,
  prospectiveTasksOf,
  volumesOfNode,
  type VolumeGroup,
} from '../../../../../manager/store/groups/volume-group.ts'
import { VolumeReconcilePlan } from '../volume-plan.ts'
import {
  backupStateOf,
  withBackupJob,
  failBackup,
  repositorySecretNameOf,
  volumesBackedUpWith,
  whyCannotBackUp,
} from './backup-jobs.ts'

/** Starts scheduled backups, and ends those that cannot finish. Key: the id of the volumes' node. */
export class BackupReconciler implements Reconciler {
  readonly name = 'volume backups'
  readonly #createId: () => string

  constructor(createId: () => string) {
    this.#createId = createId
  }

  keys(view: StoreView): Iterable<string> {
    return new Set(view.list('volume').map(({ nodeId }) => nodeId))
  }

  keysOf(change: StoreChange): Iterable<string> {
    if (change.kind === 'volume') return [change.object.nodeId]
    if (change.kind !== 'node') return []
    const hasStateChanged = change.action === 'remove' || change.object.status?.state !== change.old?.status?.state
    return hasStateChanged ? [change.object.id] : []
  }

  decide(view: StoreView, nodeId: string, nowMs: number): Decision {
    const plan = new VolumeReconcilePlan(view, nodeId, nowMs, this.#createId)
    for (const group of groupsOf(view, volumesOfNode(view, nodeId))) reconcileGroup(plan, group)
    return plan.decision()
  }
}

function reconcileGroup(plan: VolumeReconcilePlan, group: VolumeGroup): void {
  const { nowMs } = plan
  const changed = group.filter(volume => backupStateOf(volume).schedule !== settingsOf(volume).backup.schedule)
  if (changed.length > 0) return plan.update(changed, volume => withNextRun(volume, nowMs))
  const running = group.filter(({ backups }) => backups?.job !== undefined)
  if (running.length > 0) {
    const why = whyCannotBackUp(running, plan.node)
    if (why !== undefined) plan.update(running, volume => failBackup(volume, why, nowMs))
    return
  }
  // After missed runs, one backup starts however late it is: a stale backup is worse than a backup at a busy hour.
  const due = group.find(({ hasData, backups }) => hasData && backups?.nextAtMs && !plan.waitsUntil(backups.nextAtMs))
  if (due === undefined || group.some(({ move }) => move !== undefined)) return
  const peers = volumesBackedUpWith(group, due)
  // Skip volumes whose service was removed. Their data no longer changes, so retention would replace the older backups
  // with identical ones.
  if (prospectiveTasksOf(plan.view, peers).length === 0) return plan.update(peers, volume => withNextRun(volume, nowMs))
  const { keep } = settingsOf(due).backup
  const job = {
    id: plan.createId(),
    secret: repositorySecretNameOf(plan.view, due),
    keep,
    mayInit: false,
    isScheduled: true,
  }
  plan.update(peers, volume => withBackupJob(withNextRun(volume, nowMs), job))
}

/** Returns the volume record with the time of its next scheduled backup. */
function withNextRun(volume: Volume, nowMs: number): Volume {
  const { schedule } = settingsOf(volume).backup
  const nextAtMs = schedule === '' ? 0 : orReason(() => parseSchedule(schedule)(nowMs))
  return {
    ...volume,
    backups: { ...backupStateOf(volume), schedule, nextAtMs: typeof nextAtMs === 'number' ? nextAtMs : 0 },
  }
}
