/** JSON messages of the WebSocket `GET /shoal/live`. They contain only what the role `viewer` may see. */
import type { DiskState } from '../swarm/node-disk.ts'
import type { RollbackTarget } from './actions.ts'
import type { LoadRange } from './load-ranges.ts'

/** From the client. A field replaces the earlier subscription of its kind; null ends it. */
export interface LiveRequest {
  /** Nodes, services, tasks and events: all of them, then changes. */
  readonly watch?: boolean
  readonly load?: LoadRequest | null
  readonly logs?: LogsRequest | null
}

/** Sent by the daemon. Changes are batched for 250 ms. */
export interface LiveMessage {
  /** In the first message, and when it changes. */
  readonly info?: LiveInfo
  /** The rows of this message replace all earlier ones: at the start, and after the client has lagged. */
  readonly reset?: true
  /** Rows that are new or have changed. */
  readonly nodes?: readonly NodeRow[]
  readonly services?: readonly ServiceRow[]
  readonly tasks?: readonly TaskRow[]
  /** Ids of nodes, services and tasks. */
  readonly removed?: readonly string[]
  /** Oldest first; with `reset`, the last few hundred that the daemon knows. */
  readonly events?: readonly EventRow[]
  /** The rows may be out of date, as when there is no leader; null: they are current again. */
  readonly stale?: { readonly sinceMs: number; readonly reason: string } | null
  readonly load?: LoadMessage
  readonly logs?: LogsMessage
}

export interface LiveInfo {
  /** The host whose daemon answers, and its clock. */
  readonly hostname: string
  readonly nowMs: number
  readonly version: string
  /** A worker has rows only for itself and its own tasks; a host outside a cluster has none. */
  readonly role: 'manager' | 'worker' | 'none'
  /** The managers' addresses. */
  readonly managers: readonly string[]
}

export interface NodeRow {
  readonly id: string
  readonly version: number
  readonly name: string
  readonly address: string
  readonly state: 'ready' | 'down' | 'unknown' | 'disconnected'
  readonly message: string
  readonly updatedMs: number
  /** Absent unless the node is down. */
  readonly downSinceMs?: number
  readonly availability: 'active' | 'pause' | 'drain'
  /** Absent: a worker. */
  readonly manager?: 'leader' | 'reachable' | 'unreachable'
  readonly cpus: number
  readonly memoryBytes: number
  /** Absent if the node has enough disk space. */
  readonly disk?: DiskState
  /** Such as `linux/x86_64`. */
  readonly platform: string
  readonly engineVersion: string
  readonly labels: Readonly<Record<string, string>>
}

export interface Resources {
  /** 0: not set. */
  readonly cpus: number
  readonly memoryBytes: number
}

export interface ServiceRow {
  readonly id: string
  readonly version: number
  readonly name: string
  /** Empty: none. */
  readonly stack: string
  /** Without a digest, if it has a tag. */
  readonly image: string
  readonly mode: 'replicated' | 'global' | 'replicated-job' | 'global-job'
  /** Set only for a replicated service. */
  readonly replicas?: number
  /** The service's tasks are expected to exit, as in a job or a scheduled service. */
  readonly hasRuns?: true
  /** `shoal compose stop` has scaled the service down. */
  readonly isStopped?: true
  /** Another replica might write to the same files, and no label declares that this is intended. */
  readonly writesData?: true
  /** Such as `8080:80/tcp`. */
  readonly ports: readonly string[]
  readonly reserved: Resources
  readonly limit: Resources
  /** The image before the last change; absent: there is no previous spec. */
  readonly previousImage?: string
  /** The spec that a rollback should return to; absent: none is known to work. */
  readonly rollback?: {
    readonly to: RollbackTarget
    readonly image: string
    /** What the rollback would change, without values that viewers may not see. Absent from older managers. */
    readonly changes?: readonly string[]
  }
  /** Absent if the service was never updated. */
  readonly update?: {
    readonly state: 'updating' | 'paused' | 'completed' | 'rollback_started' | 'rollback_paused' | 'rollback_completed'
    readonly startedMs: number
    readonly message: string
  }
  readonly updateRule: {
    readonly parallelism: number
    readonly delayMs: number
    readonly order: 'stop-first' | 'start-first'
    readonly failureAction: string
    /** It is a service of `shoal up`, which rolls its stack back whatever `failureAction` says. */
    readonly isOfUp?: true
  }
}

/** The first bit of a task's flags: the task is meant to run. */
export const TASK_WANTED = 1
/** The task has the service's current spec: an update would not replace it. */
export const TASK_CURRENT = 2
export const TASK_OUT_OF_MEMORY = 4
/** The task runs but gets no requests: it is about to stop, or is the standby of an update. */
export const TASK_OUT_OF_ROTATION = 8
/** The task exited with 0, but was meant to keep running. */
export const TASK_EXITED_EARLY = 16

/**
 * A tuple to save space, since there may be tens of thousands. Finished tasks are listed while the cluster keeps them.
 */
export type TaskRow = readonly [
  id: string,
  serviceId: string,
  /** 0 in a global service. */
  slot: number,
  /** Empty: none yet. */
  nodeId: string,
  /** As in the Engine API: `pending`, `running`, `failed`, ... */
  state: string,
  flags: number,
  createdMs: number,
  /** When the task entered its state. */
  sinceMs: number,
  /** The task's error, or the reason why it is waiting; otherwise empty. */
  error: string,
  /** The resources that the scheduler reserves for the task until it ends. */
  reservedCpus: number,
  reservedBytes: number,
]

export interface EventRow {
  readonly atMs: number
  readonly kind: 'service' | 'task' | 'node' | 'network' | 'secret' | 'config'
  readonly id: string
  readonly name: string
  /** Such as `scaled from 2 to 3`, `update to web:2 started`, `failed: out of memory`. */
  readonly text: string
  readonly tone: 'plain' | 'good' | 'change' | 'warning' | 'failure'
}

/** `cluster`, `node:ID`, `service:ID` (the sum of its tasks) or `task:ID`. */
export type LoadKey = string

export interface LoadRequest {
  /** Keys whose newest sample is wanted. `node:*` and `service:*` stand for all of their kind. */
  readonly latest: readonly LoadKey[]
  /** At most ten keys whose history is wanted. The `1h` history is sent once; newer samples arrive in `latest`. */
  readonly history: readonly LoadKey[]
  /** The range of `history`, `1h` by default. Longer ranges are resent every five minutes. */
  readonly range?: LoadRange
}

/**
 * A node's sample covers its whole host. `disk` is the used share of the data root's file system; only nodes have it.
 */
export type LoadSample = readonly [atMs: number, cpus: number, memoryBytes: number, disk?: number]

export interface LoadMessage {
  readonly latest?: Readonly<Record<LoadKey, LoadSample>>
  /** Oldest first. */
  readonly history?: Readonly<Record<LoadKey, readonly LoadSample[]>>
  /** The range of `history`, if longer than an hour. A sample's time is then the start of its step. */
  readonly range?: LoadRange
}

export interface LogsRequest {
  /** Chosen by the client and echoed in responses, so that it can drop responses to an earlier request. */
  readonly id: number
  /** Service and task ids. Their lines are merged. */
  readonly services: readonly string[]
  readonly tasks: readonly string[]
  /** Number of past lines to send for each task. */
  readonly tail: number
}

export type LogLine = readonly [atMs: number, taskId: string, isStderr: 0 | 1, text: string]

export interface LogsMessage {
  readonly id: number
  readonly lines: readonly LogLine[]
  /** Lines that were left out because the client was too slow. */
  readonly dropped?: number
  readonly error?: string
}

/**
 * Text messages of the WebSocket `GET /shoal/tasks/{id}/terminal?cols=80&rows=24`. Binary messages are the bytes of the
 * terminal, both ways. The process ends with the connection.
 */
export type TerminalRequest = { readonly resize: readonly [cols: number, rows: number] }
export type TerminalMessage = { readonly exit: number } | { readonly error: string }

export const CHANGE_BATCH_MS = 250

/** What a manager or an agent tells its daemon. With `reset`, it has all rows and the recent events. */
export type RowChanges = Omit<LiveMessage, 'info' | 'load' | 'logs'>
