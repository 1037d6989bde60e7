/** The body of POST /shoal/services/{id}/run. Absent fields keep the service's value, except `Cmd`. */
export interface OneOffRequestJson {
  readonly Cmd?: readonly string[]
  /** `[""]`: none, not even the image's. */
  readonly Entrypoint?: readonly string[]
  readonly Env?: readonly string[]
  readonly User?: string
  readonly WorkingDir?: string
  readonly Tty?: boolean
  readonly OpenStdin?: boolean
  /** Rows and columns. */
  readonly ConsoleSize?: readonly number[]
  readonly Init?: boolean
  readonly ReadOnlyVolumes?: boolean
  readonly Node?: string
  readonly Slot?: number
}

export interface OneOffJson {
  readonly ID: string
  /** Also that of its container. */
  readonly Name: string
  readonly Service: string
  readonly NodeID: string
  readonly Command: readonly string[]
  readonly CreatedAt: string
  /** As of tasks. */
  readonly State: string
  readonly IsRemoving: boolean
  /** Why it waits, or has failed. */
  readonly Error: string
  /** Empty before the state `ready`. */
  readonly ContainerID: string
  /** Absent unless its command has begun and ended by itself. */
  readonly ExitCode?: number
}
