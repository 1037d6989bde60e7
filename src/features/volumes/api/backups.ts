import type { BackupJson, BackupStatusJson, JobFailureJson } from '../model.ts'
import type { Backup, BackupStatus } from '../../../api/generated/backups.ts'
import type { VolumeFailure } from '../../../api/generated/objects.ts'
import { settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'

export function backupJson({ id, atMs, hostname, clusterId, volumes, services, images, bytes }: Backup): BackupJson {
  return {
    ID: id,
    Time: timeOf(atMs),
    Node: hostname,
    Cluster: clusterId,
    Volumes: volumes,
    Services: services,
    Images: images,
    Size: bytes,
  }
}

export function backupStatusJson({ volume, progress, problem }: BackupStatus): readonly BackupStatusJson[] {
  if (volume === undefined) return []
  const { move, moveFailure } = volume
  const { job, last, failure, nextAtMs = 0 } = volume.backups ?? {}
  const { secret, schedule } = settingsOf(volume).backup
  return [
    {
      Name: volumeName(volume),
      Node: volume.hostname,
      Secret: secret,
      Schedule: schedule,
      Next: nextAtMs === 0 ? '' : timeOf(nextAtMs),
      Problem: problem,
      ...(job && { Running: { JobID: job.id, ...(progress && { Done: progress.bytes, Size: progress.totalBytes }) } }),
      ...(last && {
        Last: {
          JobID: last.jobId,
          ID: last.id,
          Time: timeOf(last.atMs),
          Repository: last.repository,
          Size: last.bytes,
          Added: last.addedBytes,
          Warning: last.warning,
        },
      }),
      ...(failure && { Failure: failureJson(failure) }),
      ...(move?.isRestore === true && { Restoring: { JobID: move.id, Phase: move.phase } }),
      DataJobID: volume.treeId,
      ...(moveFailure && { RestoreFailure: failureJson(moveFailure) }),
    },
  ]
}

function failureJson({ transferId, atMs, message }: VolumeFailure): JobFailureJson {
  return { JobID: transferId, Time: timeOf(atMs), Message: message }
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString()
}
