export interface UsageSum {
  readonly Count: number
  readonly Size: number
}

/** `ShoalUsage` in GET /system/df: disk usage that Docker's categories do not show. */
export interface OtherUsage {
  /** Also part of the containers' `SizeRw`. */
  readonly Logs: UsageSum
  /** Kept logs of removed tasks. `Count` is the number of files. */
  readonly KeptLogs: UsageSum
  /** Local copies of volumes that live on other nodes. */
  readonly VolumeCopies: UsageSum
  /** Pushed images stored on a manager. `Count` is the number of blobs. */
  readonly PushedImages: UsageSum
}
