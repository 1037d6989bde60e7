/** GET /shoal/logs answers with lines of LogSearchMessage, DELETE /shoal/logs/{name} with a LogPurgeResult. */

export const SEARCH_TAIL_MAX = 10_000

export interface FoundLine {
  /** RFC 3339 in UTC with nine decimals, so that times sort as text. */
  readonly Time: string
  readonly Stream: 'stdout' | 'stderr'
  /** The log line, without its newline. */
  readonly Text: string
  readonly Service: string
  readonly ServiceID: string
  /** The task's slot number; for a global service, the node id. */
  readonly Slot: string
  readonly TaskID: string
  /** The host name of the node that ran the task. */
  readonly Node: string
  readonly NodeID: string
}

/** Why the result is incomplete. */
export interface LogWarning {
  /** A sentence that names the node. */
  readonly Message: string
  /** Empty if no single node is the cause. */
  readonly Node: string
  /** `unreadable`: a service's log options keep nothing on the nodes. */
  readonly Reason: 'down' | 'too-old' | 'failed' | 'damaged' | 'unreadable'
}

/** One message of a search response. Lines are sorted oldest first. An empty message is a keep-alive. */
export interface LogSearchMessage {
  readonly Lines?: readonly FoundLine[]
  readonly Warnings?: readonly LogWarning[]
}

export interface LogPurgeResult {
  readonly Service: string
  readonly SpaceReclaimed: number
  /** Number of running tasks. Their log files are not purged, and still contain earlier lines. */
  readonly RunningTasks: number
  readonly Warnings: readonly LogWarning[]
}

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'DELETE /shoal/logs/{name}': LogPurgeResult
  }
}
