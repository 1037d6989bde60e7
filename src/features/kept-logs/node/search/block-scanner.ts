import { MarkReader } from '../../../../../agent/engine/log/kept/line-block.ts'
import type { LineTime } from '../../../../../agent/engine/log/kept/line-time.ts'
import type { LoggedTask } from '../../../../../agent/engine/log/kept/task-log.ts'
import type { Clock } from '../../../../base/clock.ts'
import { overlaps, type SourceBlock, type TimeRange } from './block-source.ts'
import type { LineMatcher } from './line-matcher.ts'
import type { SourceQueue } from './source-queue.ts'

/**
 * Limits of one round, which is one run of grep. Rounds are needed because only grep's exit proves that it has reported
 * all matches in the blocks so far.
 */
const ROUND_HIT_BYTES_MAX = 2 * 1024 ** 2
const ROUND_METADATA_BYTES_MAX = 6 * 1024 ** 2
const ROUND_MS = 1000
/** Estimated memory for a hit or a pending block, excluding its text and marks (per-line time and stream). */
const OBJECT_OVERHEAD_BYTES = 200
/** Size of one write to the matcher. Larger than Node's stream buffers, so that streams read only one batch ahead. */
const BATCH_BYTES = 256 * 1024
/**
 * Number of batch buffers, reused round-robin. Allocating memory for each batch would cost as much as decompressing.
 */
const BUFFER_COUNT = 4

export interface Hit {
  readonly time: LineTime
  readonly isError: boolean
  readonly text: string
  readonly task: LoggedTask
}

export function bytesOfHit({ text }: Hit): number {
  return text.length + OBJECT_OVERHEAD_BYTES
}

/** A block of log lines that has been sent to the matcher. */
interface SubmittedBlock extends Pick<SourceBlock, 'task' | 'first' | 'marks'> {
  /** The block's line numbers within the round: `from` inclusive, `to` exclusive. */
  readonly from: number
  readonly to: number
}

interface GrepRound {
  readonly sent: SubmittedBlock[]
  readonly isOver: () => boolean
  markBytes: number
}

export interface RoundOptions {
  readonly range: TimeRange
  /** Whether the queue's next block can have wanted lines. */
  readonly hasMore: () => boolean
  /** The round may end early once it has this many hits. */
  readonly hitsWanted?: number
}

/** Passes blocks through a matcher, in rounds of bounded memory. */
export class BlockScanner {
  readonly #matcher: LineMatcher
  readonly #clock: Clock
  readonly #onProblem: (problem: string) => void
  readonly #buffers: Buffer[] = []

  constructor(matcher: LineMatcher, clock: Clock, onProblem: (problem: string) => void) {
    this.#matcher = matcher
    this.#clock = clock
    this.#onProblem = onProblem
  }

  /** Scans the queue's next blocks until a round limit is reached. Returns their hits in block order. */
  async round(queue: SourceQueue, options: RoundOptions, signal: AbortSignal): Promise<readonly Hit[]> {
    const { range, hasMore, hitsWanted = Infinity } = options
    const endMs = this.#clock.monotonicMs() + ROUND_MS
    const hits: Hit[] = []
    let hitBytes = 0
    const isFull = (): boolean =>
      hitBytes >= ROUND_HIT_BYTES_MAX || hits.length >= hitsWanted || round.markBytes >= ROUND_METADATA_BYTES_MAX
    const round: GrepRound = {
      sent: [],
      markBytes: 0,
      isOver: () => !hasMore() || isFull() || (round.sent.length > 0 && this.#clock.monotonicMs() > endMs),
    }
    const markOf = lineMetadataLookup(round.sent)
    const batches = this.#batches(queue, round, range, signal)
    try {
      await this.#matcher.run(
        batches,
        (line, bytes, from, to) => {
          const mark = markOf(line)
          if (mark === undefined || mark.time < range.since || mark.time >= range.until) return
          hits.push({ time: mark.time, isError: mark.isError, task: mark.task, text: bytes.toString('utf8', from, to) })
          hitBytes += to - from + OBJECT_OVERHEAD_BYTES
        },
        signal,
      )
    } finally {
      // If the matcher fails, a read may still be in progress. Wait for the read before its file is closed.
      await batches.return()
    }
    return hits
  }

  async *#batches(
    queue: SourceQueue,
    round: GrepRound,
    range: TimeRange,
    signal: AbortSignal,
  ): AsyncGenerator<Buffer, void> {
    for (let index = 0; !round.isOver(); index = (index + 1) % BUFFER_COUNT) {
      let length = 0
      while (length < BATCH_BYTES && !round.isOver()) {
        signal.throwIfAborted()
        const block = await queue.next(signal)
        if (block === undefined || !overlaps(block, range)) continue
        const { task, first, marks, lines, textBytes } = block
        if (!(await block.fill(this.#reserve(index, length, textBytes)))) {
          this.#onProblem(`a part of the kept log of ${task.service} is damaged`)
          continue
        }
        const from = round.sent.at(-1)?.to ?? 0
        round.sent.push({ task, first, marks, from, to: from + lines })
        round.markBytes += marks.length + 2 * OBJECT_OVERHEAD_BYTES
        length += textBytes
      }
      if (length === 0) return
      yield this.#reserve(index, 0, length)
      if (length < BATCH_BYTES) return
    }
  }

  /** Returns `length` bytes at `offset` of a batch buffer. Grows the buffer if needed, keeping the earlier bytes. */
  #reserve(index: number, offset: number, length: number): Buffer {
    let buffer = this.#buffers[index] ?? Buffer.alloc(0)
    if (buffer.length < offset + length) {
      const grown = Buffer.allocUnsafe(offset + length + BATCH_BYTES)
      buffer.copy(grown, 0, 0, offset)
      this.#buffers[index] = buffer = grown
    }
    return buffer.subarray(offset, offset + length)
  }
}

/** Returns a lookup from line number to time, stream and task. It must be called with increasing line numbers. */
function lineMetadataLookup(sent: readonly SubmittedBlock[]): (line: number) => Omit<Hit, 'text'> | undefined {
  let at = 0
  let marks: MarkReader | undefined
  return line => {
    for (; (sent[at]?.to ?? Infinity) <= line; at++) marks = undefined
    const block = sent[at]
    if (block === undefined) return undefined
    marks ??= new MarkReader(block)
    const { time, isError } = marks.read(line - block.from)
    return { time, isError, task: block.task }
  }
}
