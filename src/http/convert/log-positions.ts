import { decode } from '../../api/codec/codec.ts'
import { ContextCache, type EncodedLine } from '../../api/codec/log-batch.ts'

/** Maximum number of streams whose last line is remembered. */
const POSITIONS_MAX = 20_000

/** The last line of each stream of each task, to recognize lines that a node sends again after it has reconnected. */
export class LogPositions {
  readonly #taskIds = new ContextCache(context => decode('LogContext', context).taskId)
  /** count: lines with this timestamp; repeats: how many of them are still to be skipped. */
  readonly #last = new Map<string, { timestamp: string; count: number; repeats: number }>()

  get isEmpty(): boolean {
    return this.#last.size === 0
  }

  /** Records the line. Returns false if it counts as a repeat, as does any line older than the last of its stream. */
  isNew(line: EncodedLine): boolean {
    // Timestamps are RFC 3339 in UTC with nine decimals, so the texts compare as times do.
    const { timestamp } = line
    const stream = line.isError ? `${this.#taskIds.of(line)}:stderr` : this.#taskIds.of(line)
    const last = this.#last.get(stream)
    if (last === undefined || timestamp > last.timestamp) {
      const [oldest] = last === undefined && this.#last.size >= POSITIONS_MAX ? this.#last.keys() : []
      if (oldest !== undefined) this.#last.delete(oldest)
      this.#last.set(stream, { timestamp, count: 1, repeats: 0 })
      return true
    }
    if (timestamp < last.timestamp) last.repeats = last.count
    else if (last.repeats > 0) last.repeats--
    else {
      last.count++
      return true
    }
    return false
  }

  /** Call before resubscribing, so that the lines already seen with each stream's last timestamp are skipped. */
  expectRepeats(): void {
    for (const last of this.#last.values()) last.repeats = last.count
  }
}
