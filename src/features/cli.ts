import type { Entry } from '../cli/command/command.ts'
import { ACCESS_ENTRIES } from './access/cli/entries.ts'
import { ALERT_ENTRIES } from './alerts/cli/entries.ts'
import { BACKUP_ENTRIES } from './cluster-backups/cli/entries.ts'
import { DIAGNOSIS_ENTRIES } from './diagnosis/cli/entries.ts'
import { FOLLOW_ENTRIES } from './follow/cli/entries.ts'
import { IMAGE_UPDATE_ENTRIES } from './image-updates/cli/entries.ts'
import { INGRESS_ENTRIES } from './ingress/cli/entries.ts'
import { KEPT_LOGS_ENTRIES } from './kept-logs/cli/entries.ts'
import { ONE_OFF_TASK_ENTRIES } from './one-off-tasks/cli/entries.ts'
import { PORT_FORWARD_ENTRIES } from './port-forward/cli/entries.ts'
import { VOLUME_DATA_ENTRIES } from './volumes/cli/entries.ts'

/** The features' commands. Each entry loads its code when the command runs. */
export const FEATURE_COMMAND_ENTRIES: readonly Entry[] = [
  ...ACCESS_ENTRIES,
  ...ALERT_ENTRIES,
  ...BACKUP_ENTRIES,
  ...DIAGNOSIS_ENTRIES,
  ...FOLLOW_ENTRIES,
  ...IMAGE_UPDATE_ENTRIES,
  ...INGRESS_ENTRIES,
  ...KEPT_LOGS_ENTRIES,
  ...ONE_OFF_TASK_ENTRIES,
  ...PORT_FORWARD_ENTRIES,
  ...VOLUME_DATA_ENTRIES,
]

/** Summaries of the command groups that features add. */
export const FEATURE_GROUP_SUMMARIES: Readonly<Record<string, string>> = {
  ingress: 'Inspect the HTTP ingress: host names, certificates and logs',
  alert: 'Send alerts to chat, e-mail or webhooks',
  backup: 'Back up the whole cluster, test the backups, and restore them',
  token: 'Manage tokens for CI jobs and other programs',
  trust: 'Let CI jobs deploy with their OIDC tokens, without a stored secret',
  sso: 'Set up single sign-on to the dashboard',
}
