import type { LogStream } from '../../src/api/generated/logs.ts'
import type { ContainerStatus, NextImages, Task, TaskStatus } from '../../src/api/generated/objects.ts'
import type { PortConfig } from '../../src/api/generated/specs.ts'
import type { ShoalError } from '../../src/base/errors.ts'

/**
 * Runs one task, one step at a time. The task manager never calls two methods at once, except update() and logs().
 * Every step is idempotent: after a restart of the agent it continues from the existing state. After a ShoalError
 * `dependency-missing`, `volume-not-ready` or `owner-not-ready` the step is retried. After `owner-stopped` the task is
 * shut down. Any other error ends the task (rejected before its start, failed after it) and becomes the task's error
 * message. After an abort a step soon rejects with `signal.reason` and leaves nothing half done.
 */
export interface Controller {
  /** Applies changes to the task: its desired state and network addresses. */
  update(task: Task): void
  /** Fetches the images of the task's successor. Runs beside the steps. @returns whether they are here */
  fetchNext?(next: NextImages, signal: AbortSignal): Promise<boolean>
  /** Pulls the image and creates the container. */
  prepare(signal: AbortSignal): Promise<void>
  /** Starts the task. Resolves when it is healthy, if it has a health check, and reachable. */
  start(signal: AbortSignal, clients: TaskClients): Promise<void>
  /**
   * Resolves when the task ended with exit status 0.
   * @throws `task-exited` "task: non-zero exit (N)"
   */
  wait(signal: AbortSignal, clients: TaskClients): Promise<void>
  /** Drains the task and stops it within its grace period; idempotent. */
  shutdown(signal: AbortSignal, clients: TaskClients): Promise<void>
  /** Removes the container and its files; idempotent. */
  remove(signal: AbortSignal): Promise<void>
  /** State of the running container; absent before it exists. */
  observe(): Promise<Observation>
  /** The task's output, in batches. Without `follow`, ends with the current output. */
  logs(options: TaskLogOptions, signal: AbortSignal): AsyncIterable<readonly TaskLogEntry[]>
}

/** Load balancing state of a task in the cluster. */
export interface TaskClients {
  /** Whether the task may have clients, because it was reported as running. */
  readonly mayHaveSome: boolean
  /** Asks the managers to withdraw the task from load balancing, because it is about to stop. */
  leave(): Promise<void>
  /** Tells the managers whether the running task fails its health check. They answer in `Task.isSpared`. */
  reportUnhealthy?(isUnhealthy: boolean): Promise<void>
  /** Tells the managers why the task does not serve yet. A report that changes nothing is not sent. */
  reportStart?(report: StartReport): Promise<void>
  /**
   * Resolves when all nodes have added the task to load balancing, or withdrawn it, or when they or the managers do not
   * answer in time.
   */
  settled(state: 'reachable' | 'withdrawn', signal: AbortSignal): Promise<void>
}

export type StartReport = Partial<
  Pick<TaskStatus, 'healthOutput' | 'initializing' | 'isOpening' | 'assets' | 'warning' | 'message' | 'err'>
>

export interface Observation {
  readonly container?: ContainerStatus
  readonly hostPorts: readonly PortConfig[]
  /** The task runs, but probably not as intended. */
  readonly warning?: string
  /** What its failing health check printed. */
  readonly healthOutput?: string
  /** The database server that its container runs. */
  readonly database?: string
  /** It runs, but does not listen yet. */
  readonly isOpening?: boolean
}

export interface TaskLogOptions {
  readonly stdout: boolean
  readonly stderr: boolean
  readonly follow: boolean
  /** Lines from the end; absent: all. */
  readonly tail?: number
  /** Milliseconds since the epoch; 0: from the start. */
  readonly sinceMs: number
}

export interface TaskLogEntry {
  readonly stream: LogStream
  /** RFC 3339 with nanoseconds. */
  readonly timestamp: string
  readonly data: Uint8Array
}

/**
 * Whether an object from a manager has not arrived yet (D-202). Other failures end the task: its replacement may
 * succeed, perhaps on another node.
 */
export function isRetryable(error: unknown): boolean {
  return (error as Partial<ShoalError> | undefined)?.code === 'dependency-missing' || isLocalWait(error)
}

/** Only the node knows why a task waits for its volumes, a disk or its owner, so the reason goes into its status. */
export function isLocalWait(error: unknown): boolean {
  const code = (error as Partial<ShoalError> | undefined)?.code
  return code === 'volume-not-ready' || code === 'disk-missing' || code === 'owner-not-ready'
}
