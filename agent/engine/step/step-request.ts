import type { ContainerConfig, HostConfig } from '../../../src/api/engine/engine-json.ts'

/** A command of a build, on top of layers. */
export interface StepRequest {
  /** Directories, bottom first. */
  readonly layers: readonly string[]
  readonly config: Pick<ContainerConfig, 'Cmd' | 'Env' | 'User' | 'WorkingDir' | 'Hostname'>
  /** Secret variables, which remain in no file once the command runs. They override those of `config`. */
  readonly secretEnv: readonly string[]
  /** Limits, network, extra hosts, privileges and devices. */
  readonly hostConfig: HostConfig
  readonly mounts: readonly StepMount[]
  /** Consumes the output, framed as in Docker's API. The command blocks while its output is not being read. */
  readonly read: (output: AsyncIterable<Uint8Array>) => Promise<void>
}

export interface StepMount {
  /** Absolute. */
  readonly target: string
  /**
   * The host path to bind. Its files must already have the owners that the command should see. Undefined for a new
   * tmpfs.
   */
  readonly source: string | undefined
  readonly readOnly: boolean
  /** The size of a tmpfs. Defaults to half of the host's memory. */
  readonly sizeBytes?: number
}

/** A command that has ended. Dispose removes what is left of its changes. */
export interface EndedStep extends AsyncDisposable {
  readonly exitCode: number
  /** Whether one of the command's processes was OOM-killed. */
  readonly oomKilled: boolean
  /** The id of the unmounted snapshot that holds the command's changes. */
  readonly snapshot: string
}
