import type { KeptLogs } from '../../../../../agent/engine/log/kept/kept-logs.ts'
import {
  byLineTime,
  EARLIEST,
  LATEST,
  lineTimeOfMs,
  type LineTime,
} from '../../../../../agent/engine/log/kept/line-time.ts'
import type { KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import type { Clock } from '../../../../base/clock.ts'
import { BlockScanner, bytesOfHit, type Hit } from './block-scanner.ts'
import type { Direction, TimeRange } from './block-source.ts'
import { ALL_LINES, GrepMatcher, type LineMatcher } from './line-matcher.ts'
import { SourceQueue, type LogSelection } from './source-queue.ts'

/** Memory limit for hits that are buffered, either to sort them across tasks or for `tail`. */
const BUFFERED_HIT_BYTES_MAX = 16 * 1024 ** 2

export interface LogSearch extends LogSelection {
  /** A regular expression in Go's syntax; empty matches all lines. */
  readonly pattern: string
  readonly ignoreCase: boolean
  readonly since?: LineTime | undefined
  /** End of the time range, exclusive. */
  readonly until?: LineTime | undefined
  /** Return only this many of the newest lines. */
  readonly tail?: number | undefined
}

export interface SearchDeps {
  readonly kept: KeptLogs
  readonly processes: Pick<KernelProcesses, 'run'>
  /** Folder for the temporary pattern file. */
  readonly folder: string
  readonly clock: Clock
  /** Called when lines are missing from the result. */
  readonly onProblem: (problem: string) => void
  readonly heldBytesMax?: number
}

/**
 * Yields the matching log lines of this node's existing and removed tasks, oldest first.
 * @throws ShoalError `invalid-log-pattern`, `log-search-failed`
 */
export async function* searchLogs(
  search: LogSearch,
  deps: SearchDeps,
  signal: AbortSignal,
): AsyncGenerator<readonly Hit[], void> {
  using matcher = await createLineMatcher(search, deps)
  const passes = new SearchPasses(search, deps, new BlockScanner(matcher, deps.clock, deps.onProblem), signal)
  const range = { since: search.since ?? EARLIEST, until: search.until ?? LATEST }
  if (search.tail !== undefined) {
    yield await passes.last(search.tail, range)
    return
  }
  // Fix the end time, so that later passes do not chase a task that writes faster than they read.
  const until = search.until ?? lineTimeOfMs(deps.clock.nowMs() + 1)
  let since = yield* passes.forwards(range)
  while (since !== undefined) since = yield* passes.forwards({ since, until })
}

async function createLineMatcher({ pattern, ignoreCase }: LogSearch, deps: SearchDeps): Promise<LineMatcher> {
  if (pattern === '') return ALL_LINES
  const { toGrepPattern } = await import('../../../../base/go-regexp/go-regexp-grep.ts')
  return new GrepMatcher(toGrepPattern(pattern, ignoreCase), deps.processes, deps.folder)
}

class SearchPasses {
  readonly #search: LogSearch
  readonly #deps: SearchDeps
  readonly #scanner: BlockScanner
  readonly #signal: AbortSignal
  readonly #heldBytesMax: number

  constructor(search: LogSearch, deps: SearchDeps, scanner: BlockScanner, signal: AbortSignal) {
    this.#search = search
    this.#deps = deps
    this.#scanner = scanner
    this.#signal = signal
    this.#heldBytesMax = deps.heldBytesMax ?? BUFFERED_HIT_BYTES_MAX
  }

  /**
   * Yields hits oldest first, buffering each until no source can have an older hit. If the buffer overflows, as when
   * hundreds of tasks wrote at once, the pass ends early and returns the start time for the next pass.
   */
  async *forwards(asked: TimeRange): AsyncGenerator<readonly Hit[], LineTime | undefined> {
    await using queue = this.#queue(asked, 'forwards')
    await queue.open(this.#signal)
    let range = asked
    let held: readonly Hit[] = []
    let complete = asked.since
    const hasMore = (): boolean => (queue.bound ?? LATEST) < range.until
    while (hasMore()) {
      const hits = sortByTime([...held, ...(await this.#scanner.round(queue, { range, hasMore }, this.#signal))])
      if ((queue.bound ?? LATEST) > complete) complete = queue.bound ?? LATEST
      const ready = hits.findLastIndex(({ time }) => time <= complete) + 1
      if (ready > 0) yield hits.slice(0, ready)
      held = hits.slice(ready)
      if (held[countWithin(held, this.#heldBytesMax)] === undefined) continue
      const until = held[countWithin(held, this.#heldBytesMax / 2)]?.time ?? range.until
      range = { ...range, until }
      held = held.filter(({ time }) => time < until)
    }
    if (held.length > 0) yield held
    return range === asked ? undefined : range.until
  }

  /** Returns the last `count` hits. Scans the newest blocks first, and stops once older blocks cannot contribute. */
  async last(count: number, asked: TimeRange): Promise<readonly Hit[]> {
    await using queue = this.#queue(asked, 'backwards', this.#search.pattern === '' ? count : undefined)
    await queue.open(this.#signal)
    let range = asked
    let held: readonly Hit[] = []
    let isCut = false
    const hasMore = (): boolean => count > 0 && (queue.bound ?? '') >= range.since
    while (hasMore()) {
      const hits = await this.#scanner.round(queue, { range, hasMore, hitsWanted: count }, this.#signal)
      const last = sortByTime([...held, ...hits]).slice(-count)
      held = last.slice(last.length - countWithin(last.toReversed(), this.#heldBytesMax))
      isCut = held.length < count && (isCut || held.length < last.length)
      if (isCut || held.length === count) range = { ...range, since: held[0]?.time ?? range.since }
    }
    if (isCut) this.#deps.onProblem(`its lines are so long that only the last ${held.length} are shown`)
    return held
  }

  #queue(range: TimeRange, direction: Direction, tail?: number): SourceQueue {
    const { kept, onProblem } = this.#deps
    return new SourceQueue({ kept, selection: this.#search, range, direction, tail, onProblem })
  }
}

function sortByTime(hits: Hit[]): readonly Hit[] {
  return hits.sort((a, b) => byLineTime(a.time, b.time))
}

/** Counts how many leading hits fit into `bytesMax`. */
function countWithin(hits: readonly Hit[], bytesMax: number): number {
  let bytes = 0
  const count = hits.findIndex(hit => (bytes += bytesOfHit(hit)) > bytesMax)
  return count < 0 ? hits.length : count
}
