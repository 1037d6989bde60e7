/** Options shared by the engine and the API's routes. */

export interface LogOptions {
  readonly stdout: boolean
  readonly stderr: boolean
  readonly follow?: boolean
  readonly timestamps?: boolean
  readonly details?: boolean
  /** Lines from the end; absent: all. */
  readonly tail?: number
  /** RFC 3339 with nanoseconds, or Unix seconds. */
  readonly since?: string
  readonly until?: string
}

export interface AttachOptions {
  readonly stdin: boolean
  readonly stdout: boolean
  readonly stderr: boolean
  /** Replay earlier output. */
  readonly logs: boolean
  /** Stay attached. */
  readonly stream: boolean
  readonly detachKeys?: string
}

export interface ExecConfig {
  readonly cmd: readonly string[]
  readonly attachStdin: boolean
  readonly attachStdout: boolean
  readonly attachStderr: boolean
  readonly tty: boolean
  readonly env: readonly string[]
  readonly workingDir?: string
  readonly user?: string
  readonly privileged: boolean
  readonly detachKeys?: string
  /** The command ends when its client disconnects, and no keys detach. Not in the Engine API. */
  readonly endsWithClient?: boolean
}

export type WaitCondition = 'not-running' | 'next-exit' | 'removed'
