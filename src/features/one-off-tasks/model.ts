/** The body of POST /shoal/services/{id}/run. Absent fields keep the service's value, except `Cmd`. */
export interface OneOffRequestJson {
  readonly Cmd?: readonly string[]
  /** Overrides the entrypoint. `[""]` clears it, including the image's. */
  readonly Entrypoint?: readonly string[]
  readonly Env?: readonly string[]
  readonly User?: string
  readonly WorkingDir?: string
  readonly Tty?: boolean
  readonly OpenStdin?: boolean
  /** Initial terminal size, as rows and columns. */
  readonly ConsoleSize?: readonly number[]
  readonly Init?: boolean
  readonly ReadOnlyVolumes?: boolean
  readonly Node?: string
  readonly Slot?: number
  /** Replaces the service's image. Older versions ignore it, so check the answer. */
  readonly Image?: string
}

export interface OneOffJson {
  readonly ID: string
  /** The name of the task and of its container. */
  readonly Name: string
  readonly Service: string
  readonly NodeID: string
  readonly Image?: string
  readonly Command: readonly string[]
  readonly CreatedAt: string
  /** A Swarm task state, such as `running`. */
  readonly State: string
  readonly IsRemoving: boolean
  /** Why the task is blocked or has failed. */
  readonly Error: string
  /** The container's id; empty until the task is `ready`. */
  readonly ContainerID: string
  /** The command's exit status; absent unless the command has started and exited on its own. */
  readonly ExitCode?: number
}

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'POST /shoal/services/{id}/run': OneOffJson
    'GET /shoal/one-offs': readonly OneOffJson[]
    'POST /shoal/one-offs/{id}/start': OneOffJson
    'POST /shoal/one-offs/{id}/renew': OneOffJson
    'DELETE /shoal/one-offs/{id}': OneOffJson
  }
}
