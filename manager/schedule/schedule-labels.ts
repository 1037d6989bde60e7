import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import {
  countLabel,
  durationLabelMs,
  flagLabel,
  orReason,
  type Labels,
} from '../../src/api/swarm/labels/label-values.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { BACKUP_SCHEDULE_LABEL } from '../../src/api/swarm/volume/volume-labels.ts'
import { parseSchedule, type Schedule } from './cron-schedule.ts'

/**
 * How late a missed run may still start by default: long enough to cover a short outage, but not to start a nightly
 * backup at noon.
 */
const CATCH_UP_MS = 3_600_000

/** Schedule settings from a service's labels. */
export interface ScheduleSettings {
  readonly text: string
  readonly nextAfter: Schedule
  /** Skip a run while the previous one is still running. By default the new run replaces the old one. */
  readonly skipsRunning: boolean
  readonly replicas: number
  /** Longest delay of a run that was missed while no manager could start it. */
  readonly catchUpMs: number
}

/**
 * Reads the labels of swarm-cronjob (crazy-max/swarm-cronjob), and our own. `registry-auth` and `query-registry` are
 * checked but have no effect: nodes always get the service's credentials, and query the registry for images that are
 * not pinned.
 * @returns undefined if `swarm.cronjob.enable` is not true, or `shoal.cronjob.enable=false` turns off Shoal's built-in
 * cron scheduling for the service
 * @throws ShoalError `invalid-spec` for an invalid label
 */
function readScheduleLabels(labels: Labels): ScheduleSettings | undefined {
  if (!flagLabel(labels, 'swarm.cronjob.enable', false) || !flagLabel(labels, 'shoal.cronjob.enable', true))
    return undefined
  const text = labels['swarm.cronjob.schedule']?.trim() ?? ''
  if (text === '') throw invalidSpec('label swarm.cronjob.enable needs the label swarm.cronjob.schedule beside it')
  flagLabel(labels, 'swarm.cronjob.registry-auth', false)
  flagLabel(labels, 'swarm.cronjob.query-registry', false)
  return {
    text,
    nextAfter: parseSchedule(text),
    skipsRunning: flagLabel(labels, 'swarm.cronjob.skip-running', false),
    replicas: countLabel(labels, 'swarm.cronjob.replicas', 1) ?? 1,
    catchUpMs: durationLabelMs(labels, 'shoal.cronjob.catch-up') ?? CATCH_UP_MS,
  }
}

/** As readScheduleLabels(), but returns the error's message instead of throwing. */
export function tryScheduleLabels(labels: Labels): ScheduleSettings | string | undefined {
  return orReason(() => readScheduleLabels(labels))
}

/** Why backup schedules in the labels of a service or its mounts are invalid. */
export function backupScheduleProblems({ annotations, task }: ServiceSpec): readonly string[] {
  return [annotations, ...(task?.container?.mounts ?? []).map(({ volume }) => volume)]
    .flatMap(each => each?.labels[BACKUP_SCHEDULE_LABEL]?.trim() || [])
    .map(text => orReason(() => parseSchedule(text)))
    .filter(problem => typeof problem === 'string')
    .map(problem => `label ${BACKUP_SCHEDULE_LABEL}: ${problem}`)
}
