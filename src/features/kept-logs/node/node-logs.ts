import { ShoalError } from '../../../base/errors.ts'
import { withKeepAlive } from '../api/keep-alive.ts'
import type { FoundLine } from '../model.ts'
import type { Hit } from './search/block-scanner.ts'
import type { LogSearch, SearchDeps } from './search/search-logs.ts'

const CONCURRENT_SEARCHES_MAX = 8
const CHUNK_BYTES = 128 * 1024
/** Estimated size of a line's JSON, excluding its text. */
const LINE_OVERHEAD_BYTES = 200
const PROBLEMS_PER_SEARCH_MAX = 10

export type NodeLine = Omit<FoundLine, 'Node' | 'NodeID'>

/** One message of a node's search response. An empty chunk is a keep-alive. */
export interface SearchChunk {
  /** Whether the node has any log of the selected services. Set in the first chunk, which is sent immediately. */
  readonly hasLogs?: boolean
  readonly lines?: readonly NodeLine[]
  /** Why lines are missing. */
  readonly problem?: string
}

export interface NodePurgeResult {
  readonly hadLogs: boolean
  readonly bytes: number
  readonly running: number
}

/** Access to the logs on one node, of both existing and removed tasks. */
export interface NodeLogs {
  search(search: LogSearch, signal: AbortSignal): AsyncIterable<SearchChunk>
  /** Deletes a service's kept logs. Yields exactly one result. */
  purge(service: string, signal: AbortSignal): AsyncIterable<NodePurgeResult>
}

/** Searches and purges the logs on this node. The search code is loaded on first use. */
export class LocalLogs implements NodeLogs {
  readonly #deps: Omit<SearchDeps, 'onProblem'>
  #searches = 0

  constructor(deps: Omit<SearchDeps, 'onProblem'>) {
    this.#deps = deps
  }

  async *search(search: LogSearch, signal: AbortSignal): AsyncIterable<SearchChunk> {
    const { hasLogs } = await import('./search/source-queue.ts')
    const isKnown = hasLogs(this.#deps.kept, search)
    yield { hasLogs: isKnown }
    if (!isKnown) return
    if (this.#searches >= CONCURRENT_SEARCHES_MAX)
      throw new ShoalError(
        'resource-exhausted',
        'too-many-log-searches',
        `it runs ${CONCURRENT_SEARCHES_MAX} searches already`,
      )
    this.#searches++
    try {
      yield* withKeepAlive(inner => this.#matches(search, inner), {}, this.#deps.clock, signal)
    } finally {
      this.#searches--
    }
  }

  async *purge(service: string): AsyncIterable<NodePurgeResult> {
    const { hasLogs } = await import('./search/source-queue.ts')
    const { kept } = this.#deps
    const hadLogs = hasLogs(kept, { services: [service], stack: '', task: '' })
    yield { hadLogs, ...(await kept.purge(service)) }
  }

  async *#matches(search: LogSearch, signal: AbortSignal): AsyncIterable<SearchChunk> {
    const { searchLogs } = await import('./search/search-logs.ts')
    const problems = new Set<string>()
    const onProblem = (problem: string): void => {
      if (problems.size < PROBLEMS_PER_SEARCH_MAX) problems.add(problem)
    }
    for await (const hits of searchLogs(search, { ...this.#deps, onProblem }, signal)) yield* toChunks(hits)
    for (const problem of problems) yield { problem }
  }
}

function* toChunks(hits: readonly Hit[]): Iterable<SearchChunk> {
  let lines: NodeLine[] = []
  let bytes = 0
  for (const { time, isError, text, task } of hits) {
    lines.push({
      Time: time,
      Stream: isError ? 'stderr' : 'stdout',
      Text: text,
      Service: task.service,
      ServiceID: task.serviceId,
      Slot: task.slot,
      TaskID: task.id,
    })
    bytes += text.length + LINE_OVERHEAD_BYTES
    if (bytes < CHUNK_BYTES) continue
    yield { lines }
    lines = []
    bytes = 0
  }
  if (lines.length > 0) yield { lines }
}
