import { BACKUPS_RESTORE as invariant } from '../backups/sim-repository.ts'
import type { Plant } from '../feature.ts'

const MANAGER = 'src/features/cluster-backups/manager'

export const BACKUP_PLANTS: readonly Plant[] = [
  {
    name: 'named-backup-gets-newest',
    what: 'a node installs the newest snapshot of a volume, whichever the plan has named',
    invariant,
    edits: [
      {
        file: 'src/features/volumes/node/backup/backup-jobs.ts',
        from: "repository.find({ volume: '', backupId }, signal)",
        to: "repository.find({ volume: Object.values(names)[0], backupId: '' }, signal)",
      },
      {
        file: 'src/features/volumes/node/backup/backup-jobs.ts',
        from: '[backup] = found.backups',
        to: 'backup = found.backups.at(-1)',
      },
    ],
  },
  {
    name: 'own-retention-breaks-backup',
    what: "a volume's own retention deletes a snapshot that a backup of the cluster refers to",
    invariant,
    edits: [{ file: `${MANAGER}/save-volumes.ts`, from: "first.secret !== ''", to: 'false' }],
  },
  {
    name: 'unsaved-volume-blocks-stack',
    what: 'a stack is not restored if its backup lacks one volume',
    invariant,
    edits: [
      {
        file: `${MANAGER}/restore-backup.ts`,
        from: 'row?.step !== step',
        to: "row?.step !== step && order.saved.snapshot !== ''",
      },
    ],
  },
  {
    name: 'down-node-hides-failed-backup',
    what: 'a failed backup is blamed on any node that is down',
    invariant,
    edits: [
      {
        file: `${MANAGER}/findings.ts`,
        from: 'plan.downNodeIds.flatMap(',
        to: "view.list('volume').map(volume => volume.nodeId).flatMap(",
      },
    ],
  },
  {
    name: 'restore-skips-newer-snapshot',
    what: "a restore takes the last backup of the cluster, and overlooks a volume's newer snapshots",
    invariant,
    edits: [
      { file: `${MANAGER}/survey-volumes.ts`, from: 'const chosen = isNamed', to: 'const chosen = true' },
      { file: `${MANAGER}/survey-volumes.ts`, from: 'newest = snapshots.at(-1)', to: 'newest = chosen' },
    ],
  },
  {
    name: 'empty-backup-wins',
    what: 'a restore takes the backup that a new cluster has made of its empty volumes',
    invariant,
    edits: [{ file: `${MANAGER}/choose-backups.ts`, from: "pinned.backupId === '' ?", to: 'false ?' }],
  },
]
