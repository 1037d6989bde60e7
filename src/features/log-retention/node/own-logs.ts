import type { Hit } from './search/block-scanner.ts'
import type { LogSearch, SearchParts } from './search/search-logs.ts'
import { ShoalError } from '../../../base/errors.ts'
import { keptAlive } from '../api/kept-alive.ts'
import type { NodeLine, NodeLogs, NodePurge, SearchPart } from './node-logs.ts'

const SEARCHES_MAX = 8
const PART_BYTES = 128 * 1024
/** Of a line's JSON, beside its text. */
const LINE_BYTES = 200
const PROBLEMS_MAX = 10

/** The logs of this node. The code of the search is loaded by the first one. */
export class OwnLogs implements NodeLogs {
  readonly #parts: Omit<SearchParts, 'onProblem'>
  #searches = 0

  constructor(parts: Omit<SearchParts, 'onProblem'>) {
    this.#parts = parts
  }

  async *search(search: LogSearch, signal: AbortSignal): AsyncIterable<SearchPart> {
    const { hasLogs } = await import('./search/source-queue.ts')
    const isKnown = hasLogs(this.#parts.kept, search)
    yield { hasLogs: isKnown }
    if (!isKnown) return
    if (this.#searches >= SEARCHES_MAX)
      throw new ShoalError('resource-exhausted', 'too-many-log-searches', `it runs ${SEARCHES_MAX} searches already`)
    this.#searches++
    try {
      yield* keptAlive(inner => this.#found(search, inner), {}, this.#parts.clock, signal)
    } finally {
      this.#searches--
    }
  }

  async *purge(service: string): AsyncIterable<NodePurge> {
    const { hasLogs } = await import('./search/source-queue.ts')
    const { kept } = this.#parts
    const hadLogs = hasLogs(kept, { services: [service], stack: '', task: '' })
    yield { hadLogs, ...(await kept.purge(service)) }
  }

  async *#found(search: LogSearch, signal: AbortSignal): AsyncIterable<SearchPart> {
    const { searchLogs } = await import('./search/search-logs.ts')
    const problems = new Set<string>()
    const onProblem = (problem: string): void => {
      if (problems.size < PROBLEMS_MAX) problems.add(problem)
    }
    for await (const hits of searchLogs(search, { ...this.#parts, onProblem }, signal)) yield* inParts(hits)
    for (const problem of problems) yield { problem }
  }
}

function* inParts(hits: readonly Hit[]): Iterable<SearchPart> {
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
    bytes += text.length + LINE_BYTES
    if (bytes < PART_BYTES) continue
    yield { lines }
    lines = []
    bytes = 0
  }
  if (lines.length > 0) yield { lines }
}
