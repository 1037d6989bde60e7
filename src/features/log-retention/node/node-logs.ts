import type { LogSearch } from './search/search-logs.ts'
import type { FoundLine } from '../model.ts'

export type NodeLine = Omit<FoundLine, 'Node' | 'NodeID'>

/** A piece of a node's answer. One without members shows that the search goes on. */
export interface SearchPart {
  /** In the first part, which comes at once: whether the node has any log of these services. */
  readonly hasLogs?: boolean
  readonly lines?: readonly NodeLine[]
  /** Why lines are missing. */
  readonly problem?: string
}

export interface NodePurge {
  readonly hadLogs: boolean
  readonly bytes: number
  readonly running: number
}

/** The logs of one node's tasks, running or kept. */
export interface NodeLogs {
  search(search: LogSearch, signal: AbortSignal): AsyncIterable<SearchPart>
  /** Yields once. */
  purge(service: string, signal: AbortSignal): AsyncIterable<NodePurge>
}
