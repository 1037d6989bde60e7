import { Channel } from '../../../src/base/async/channel.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { humanSize } from '../../../src/base/human-size.ts'

export type ProgressLine = Readonly<Record<string, unknown>>

/** Limit on buffered lines, each about a hundred bytes. A slow reader misses progress figures but no status lines. */
const LINES_MAX = 100_000
/** Interval between progress figures, as in dockerd. */
const FIGURE_INTERVAL_MS = 100
const BAR_WIDTH = 50
const SIZE_DIGITS = 4
const FIGURES_QUEUED_MAX = 64

/** Progress lines of a pull or push, in Docker's format. */
export class Progress implements AsyncIterable<ProgressLine> {
  readonly #channel: Channel<ProgressLine>
  readonly #monotonicMs: () => number
  readonly #lastMs = new Map<string, number>()

  /** @param onGone called when the reader stops early */
  constructor(monotonicMs: () => number, onGone?: () => void) {
    this.#monotonicMs = monotonicMs
    this.#channel = new Channel(LINES_MAX, onGone)
  }

  message(status: string, id?: string): void {
    this.#channel.push(id === undefined ? { status } : { status, id })
  }
  update(id: string, status: string): void {
    this.#channel.push({ status, progressDetail: {}, id })
  }
  stream(text: string): void {
    this.#channel.push({ stream: text })
  }
  aux(value: unknown): void {
    this.#channel.push({ progressDetail: {}, aux: value })
  }

  /** Reports progress. Figures within FIGURE_INTERVAL_MS are dropped, except the last. */
  figure(id: string, status: string, current: number, total: number): void {
    const nowMs = this.#monotonicMs()
    const isDue = nowMs - (this.#lastMs.get(id) ?? -Infinity) >= FIGURE_INTERVAL_MS
    if (current < total && (!isDue || this.#channel.length > FIGURES_QUEUED_MAX)) return
    this.#lastMs.set(id, nowMs)
    this.#channel.push({
      status,
      progressDetail: { current, ...(total > 0 ? { total } : {}) },
      progress: progressBar(current, total),
      id,
    })
  }

  /** Reports progress without an id. */
  bar(status: string, current: number, total: number): void {
    const nowMs = this.#monotonicMs()
    if (current < total && nowMs - (this.#lastMs.get('') ?? -Infinity) < FIGURE_INTERVAL_MS) return
    this.#lastMs.set('', nowMs)
    this.#channel.push({
      status,
      progressDetail: { current, ...(total > 0 ? { total } : {}) },
      progress: progressBar(current, total),
    })
  }

  close(): void {
    this.#channel.close()
  }
  fail(error: unknown): void {
    this.#channel.fail(error)
  }
  [Symbol.asyncIterator](): AsyncIterator<ProgressLine> {
    return this.#channel[Symbol.asyncIterator]()
  }
}

type Work = (progress: Progress, stop: AbortSignal) => Promise<void>

/**
 * Runs `work` and yields its progress lines. Work is cancelled when `signal` aborts or the reader stops. Its failure
 * ends the lines.
 */
export function withProgress(
  monotonicMs: () => number,
  signal: AbortSignal | undefined,
  work: Work,
): AsyncIterable<ProgressLine> {
  const gone = new AbortController()
  const stop = signal === undefined ? gone.signal : AbortSignal.any([signal, gone.signal])
  const progress = new Progress(monotonicMs, () => {
    gone.abort(new ShoalError('cancelled', 'client-gone', 'the client has disconnected'))
  })
  return linesOf(progress, work(progress, stop))
}

/** As withProgress(), but the work continues when the reader stops; only `signal` cancels it. */
export function withUnreadProgress(
  monotonicMs: () => number,
  signal: AbortSignal | undefined,
  work: Work,
): AsyncIterable<ProgressLine> {
  const progress = new Progress(monotonicMs)
  return linesOf(progress, work(progress, signal ?? new AbortController().signal))
}

function linesOf(progress: Progress, work: Promise<void>): AsyncIterable<ProgressLine> {
  work.then(
    () => {
      progress.close()
    },
    (error: unknown) => {
      progress.fail(error)
    },
  )
  return progress
}

/** Formats a progress bar: "[=====>       ]  1.2MB/12MB". */
export function progressBar(current: number, total: number): string {
  if (current <= 0 && total <= 0) return ''
  if (total <= 0) return humanSize(current, SIZE_DIGITS).padStart(8)
  const filled = Math.min(BAR_WIDTH, Math.floor(Math.floor((current / total) * 100) / 2))
  const numbers =
    current > total
      ? humanSize(current, SIZE_DIGITS).padStart(8)
      : `${humanSize(current, SIZE_DIGITS).padStart(8)}/${humanSize(total, SIZE_DIGITS)}`
  return `[${'='.repeat(filled)}>${' '.repeat(BAR_WIDTH - filled)}] ${numbers}`
}

/** The first twelve digits of a digest, which identify a layer in progress lines. */
export function shortDigest(digest: string): string {
  return digest.slice(7, 19)
}
