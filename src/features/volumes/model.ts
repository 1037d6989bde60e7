/** Shoal's extension of the Engine API for backups of volumes. Times are RFC 3339. */

/** Selects a backup repository. Without `Secret` and `Settings`, the repository in the volume's label is used. */
export interface RepositorySelectorJson {
  readonly Secret?: string | undefined
  /** The text of a settings file. */
  readonly Settings?: string | undefined
  /** The volume's node, if several have one of that name. */
  readonly From?: string | undefined
}

export interface StartBackupJson extends RepositorySelectorJson {
  readonly Keep?: string | undefined
  readonly Init?: boolean | undefined
}

export interface FindBackupsJson extends RepositorySelectorJson {
  readonly Volume?: string | undefined
  readonly Node?: string | undefined
}

export interface RestoreRequestJson extends RepositorySelectorJson {
  readonly Node?: string | undefined
  readonly Backup?: string | undefined
  readonly Source?: string | undefined
  readonly Only?: boolean | undefined
  readonly Force?: boolean | undefined
  readonly DryRun?: boolean | undefined
}

export interface BackupJson {
  readonly ID: string
  readonly Time: string
  readonly Node: string
  readonly Cluster: string
  readonly Volumes: readonly string[]
  readonly Services: readonly string[]
  readonly Images: readonly string[]
  readonly Size: number
  /** Why the list that has this backup may lack others. */
  readonly Warnings?: readonly string[]
}

export interface RestorePlanJson {
  /** Id of the restore job; empty in a dry run. */
  readonly JobID: string
  readonly Backup: BackupJson
  readonly Node: string
  readonly Volumes: readonly string[]
  /** The subset of `Volumes` whose existing data the restore replaces. */
  readonly Replaced: readonly string[]
  readonly Warnings?: readonly string[]
}

export interface JobFailureJson {
  readonly JobID: string
  readonly Time: string
  readonly Message: string
}

export interface BackupStatusJson {
  readonly Name: string
  readonly Node: string
  readonly Secret: string
  readonly Schedule: string
  /** Time of the next scheduled backup; empty without a schedule. */
  readonly Next: string
  /** Why the next scheduled backup will fail, if that is known. */
  readonly Problem: string
  /** The backup in progress. `Done` and `Size` are absent while the job waits for the repository. */
  readonly Running?: { readonly JobID: string; readonly Done?: number; readonly Size?: number }
  readonly Last?: {
    readonly JobID: string
    readonly ID: string
    readonly Time: string
    readonly Repository: string
    readonly Size: number
    readonly Added: number
    readonly Warning: string
    /** For how long its containers were frozen. */
    readonly PauseMs?: number
  }
  readonly Failure?: JobFailureJson
  /** The restore in progress. Phase: copying while the backup is read, then stopping and finishing. */
  readonly Restoring?: { readonly JobID: string; readonly Phase: string }
  /** Id of the restore or move that produced the volume's current data. */
  readonly DataJobID: string
  /** The failure of the last restore or move. */
  readonly RestoreFailure?: JobFailureJson
}

/** A shorter pause is not worth a note. */
const PAUSE_NOTED_MS = 1_500

/** Tells the user about a long pause for a backup, and how to end it. */
export function pauseNote(volume: string, pauseMs = 0): string | undefined {
  if (pauseMs < PAUSE_NOTED_MS) return undefined
  return (
    `Note: the containers of ${volume} were paused for ${(pauseMs / 1000).toFixed(1)} s. ` +
    `On a node with XFS or btrfs, ` +
    `the pause does not depend on size: shoal volume move ${volume} --to NODE`
  )
}

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/backups': readonly BackupStatusJson[]
    'POST /shoal/backups/search': readonly BackupJson[]
    'POST /shoal/volumes/{name}/backup': { readonly JobID: string }
    'DELETE /shoal/volumes/{name}/backup': void
    'POST /shoal/volumes/{name}/restore': RestorePlanJson
  }
}
