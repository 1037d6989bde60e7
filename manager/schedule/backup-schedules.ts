import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { BACKUP_SCHEDULE_LABEL } from '../../src/api/swarm/volume/backup-labels.ts'
import { parseSchedule } from './cron-schedule.ts'

/** Why backup schedules in the labels of a service or its mounts are invalid. */
export function backupScheduleProblems({ annotations, task }: ServiceSpec): readonly string[] {
  return [annotations, ...(task?.container?.mounts ?? []).map(({ volume }) => volume)]
    .flatMap(each => each?.labels[BACKUP_SCHEDULE_LABEL]?.trim() || [])
    .map(text => orReason(() => parseSchedule(text)))
    .filter(problem => typeof problem === 'string')
    .map(problem => `label ${BACKUP_SCHEDULE_LABEL}: ${problem}`)
}
