/** Names and JSON types of the cluster's backups. Times are RFC 3339. */

export const BACKUPS_PATH = '/shoal/cluster-backups'
/** A shell command that must succeed in the service's container when a test has started it from a backup. */
export const CHECK_LABEL = 'shoal.backup.check'
/** With `false`, tests skip the service. */
export const TEST_LABEL = 'shoal.backup.test'
/** As `--keep`: no backup is removed, as with a key that may not delete. */
export const KEEP_ALL = 'all'
/** The retention pool of the volume snapshots that manifests refer to. */
export const SNAPSHOT_POOL = 'cluster'

/** Whatever has such a name is deleted after a test, so it must be one that no person would choose. */
const TEST_STACK = /^shoal-test-0x[a-z\d]{10}(?=_|$)/

export function testStackName(randomId: string): string {
  return `shoal-test-0x${randomId.slice(0, 10)}`
}

/** The stack of a test, if the name is that stack's or one of its objects'. */
export function testStackOf(name: string): string | undefined {
  return TEST_STACK.exec(name)?.[0]
}

/** The services outside all stacks are treated as one stack, whose name is empty. */
export function stackTitle(stack: string): string {
  return stack || '(no stack)'
}

export function shortId(backupId: string): string {
  return backupId.slice(0, 8)
}

export function restoreCommand(stack: string, backupId: string): string {
  return `shoal backup restore --stack ${stack} --backup ${shortId(backupId)}`
}

export interface EnableBackupsJson {
  /** The text of a settings file, with SHOAL_STATE_KEY. */
  readonly Settings?: string
  readonly Schedule?: string
  readonly Keep?: string
  /** `never` turns scheduled tests off. */
  readonly TestSchedule?: string
  readonly DryRun?: boolean
}

export interface BackupOrderJson {
  readonly Stack?: string
  readonly Backup?: string
  readonly Settings?: string
  /** Further stacks that a backup of `Stack` saves. */
  readonly WithStacks?: readonly string[]
  readonly BeforeDeployment?: boolean
  readonly Trial?: boolean
  readonly AcceptSizes?: boolean
}

export interface BackupLinesJson {
  readonly Lines: readonly string[]
  /** As the `Backup` of a restore, it carries out the plan: the backup's ID if that suffices, or `Plan.Choice`. */
  readonly Backup: string
  readonly ReplacesData: boolean
  /** Only of a restore's plan, and absent under a leader of version 0.4.0. */
  readonly Plan?: RestorePlanJson
}

export type RestoreStepJson = 'restore' | 'keep' | 'wait' | 'remove'

/** Data of a volume: in a backup of the cluster or of the volume alone, in use on a node, or set aside there. */
export interface VolumeDataJson {
  readonly Place: 'backup' | 'snapshot' | 'node' | 'aside'
  readonly ID: string
  readonly Time: string
  readonly Node: string
}

export interface PlannedVolumeJson {
  readonly Stack: string
  readonly Name: string
  readonly Step: RestoreStepJson
  readonly Snapshot: string
  /** What it holds afterwards; absent if it has nothing. */
  readonly Data?: VolumeDataJson
  readonly Size: number
  readonly Node: string
  /** What the restore passes over or replaces. */
  readonly Newer: readonly VolumeDataJson[]
  readonly Reason: string
}

export interface PlannedServiceJson {
  readonly Stack: string
  readonly Name: string
  readonly Step: RestoreStepJson
  readonly Image: string
  readonly ImageSource: 'pull' | 'present' | 'saved' | 'missing' | 'unneeded'
  readonly Nodes: readonly string[]
  /** Why some of its tasks have no place. */
  readonly Unplaced: string
  readonly Notes: readonly string[]
}

export interface PlannedStackJson {
  readonly Name: string
  readonly Backup: string
  readonly Time: string
  readonly Notes: readonly string[]
  /** Why it cannot be restored now. */
  readonly Obstacle: string
}

export interface RestorePlanJson {
  readonly Backup: string
  readonly Time: string
  /** As the `Backup` of a restore, it carries out exactly this plan. */
  readonly Choice: string
  readonly Stacks: readonly PlannedStackJson[]
  readonly Volumes: readonly PlannedVolumeJson[]
  readonly Services: readonly PlannedServiceJson[]
  readonly Notes: readonly string[]
}

export const IMAGE_SOURCE_TEXTS: Readonly<Record<PlannedServiceJson['ImageSource'], string>> = {
  pull: 'to be pulled',
  present: 'on its nodes',
  saved: 'in the backup',
  missing: 'missing from the backup',
  unneeded: '',
}

/** @param when the data's time, as the reader is to see it */
export function dataText({ Place, ID, Node }: Omit<VolumeDataJson, 'Time'>, when: string): string {
  if (Place === 'node') return `the present data on ${Node}`
  if (Place === 'aside') return `the data that was set aside as ${ID} on ${Node}`
  return `${Place === 'backup' ? 'backup' : "the volume's own backup"} ${shortId(ID)} of ${when}`
}

export interface BackupRunJson {
  readonly ID: string
  readonly Action: 'backup' | 'test' | 'restore'
  /** Empty for the whole cluster. */
  readonly Stack: string
  readonly Ended: boolean
  readonly Progress: string
  readonly Lines: readonly string[]
  /** The backup that it has made. */
  readonly Saved: string
  readonly Error: string
}

export interface BackupEntryJson {
  readonly ID: string
  readonly Time: string
  readonly Cluster: string
  readonly Reason: string
  readonly Whole: boolean
  readonly Stacks: readonly string[]
  readonly Size: number
  readonly Failures: number
  /** Why the list that has this backup may lack others. */
  readonly Warnings?: readonly string[]
}

export interface StackProtectionJson {
  readonly Stack: string
  readonly Volumes: number
  /** The time of the oldest data in its last backup; empty if a volume has none. */
  readonly Last: string
  readonly Size: number
  readonly PauseMs: number
  readonly LastTest: string
  readonly TestError: string
  readonly Untested: readonly string[]
  readonly LeftOut: readonly string[]
}

export interface DataServiceJson {
  readonly Name: string
  readonly Stack: string
  readonly Networks: readonly string[]
  readonly Database: boolean
  readonly Saved: boolean
}

export interface BackupOverviewJson {
  /** Absent while backups are off. */
  readonly Plan?: {
    readonly Repository: string
    readonly Schedule: string
    readonly Keep: string
    readonly Next: string
    readonly TestSchedule: string
    readonly NextTest: string
    readonly Problems: readonly string[]
  }
  readonly Stacks: readonly StackProtectionJson[]
  /** The first of `Runs`. */
  readonly Running?: BackupRunJson
  /** The runs that have not ended. This and the following fields are absent up to 0.4.0. */
  readonly Runs?: readonly BackupRunJson[]
  /** Volumes of no service. */
  readonly LeftOut?: readonly string[]
  /** The services with data. */
  readonly Services?: readonly DataServiceJson[]
  /** Whether `Services` has those of all stacks, which a deployer does not get. */
  readonly AllServices?: boolean
}

export const SAME_DISK_WARNING = "the repository is a folder on a node's own disk, and is lost with that node"

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/cluster-backups': BackupOverviewJson
    'PUT /shoal/cluster-backups': BackupLinesJson
    'DELETE /shoal/cluster-backups': void
    'POST /shoal/cluster-backups/search': readonly BackupEntryJson[]
    'POST /shoal/cluster-backups/plan': BackupLinesJson
    'POST /shoal/cluster-backups/create': { readonly ID: string }
    'POST /shoal/cluster-backups/test': { readonly ID: string }
    'POST /shoal/cluster-backups/restore': { readonly ID: string }
    'GET /shoal/cluster-backups/runs/{id}': BackupRunJson
    'DELETE /shoal/cluster-backups/runs/{id}': void
  }
}
