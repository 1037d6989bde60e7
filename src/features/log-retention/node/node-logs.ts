import { ShoalError } from '../../../base/errors.ts'
import { withKeepAlive } from '../api/keep-alive.ts'
import type { FoundLine } from '../model.ts'
import type { Hit } from './search/block-scanner.ts'
import type { LogSearch, SearchDeps } from './search/search-logs.ts'

const SEARCHES_MAX = 8
const CHUNK_BYTES = 128 * 1024
/** Of a line's JSON, beside its text. */
const LINE_OVERHEAD_BYTES = 200
const PROBLEMS_MAX = 10

export type NodeLine = Omit<FoundLine, 'Node' | 'NodeID'>

/** A piece of a node's answer. One without members shows that the search goes on. */
export interface SearchChunk {
  /** In the first part, which comes at once: whether the node has any log of these services. */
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

/** The logs of one node's tasks, running or kept. */
export interface NodeLogs {
  search(search: LogSearch, signal: AbortSignal): AsyncIterable<SearchChunk>
  /** Yields once. */
  purge(service: string, signal: AbortSignal): AsyncIterable<NodePurgeResult>
}

/** The logs of this node. The code of the search is loaded by the first one. */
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
    if (this.#searches >= SEARCHES_MAX)
      throw new ShoalError('resource-exhausted', 'too-many-log-searches', `it runs ${SEARCHES_MAX} searches already`)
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
      if (problems.size < PROBLEMS_MAX) problems.add(problem)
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
