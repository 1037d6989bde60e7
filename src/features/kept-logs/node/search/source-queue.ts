import type { KeptLogs } from '../../../../../agent/engine/log/kept/kept-logs.ts'
import { EARLIEST, LATEST, type LineTime } from '../../../../../agent/engine/log/kept/line-time.ts'
import { readHeader } from '../../../../../agent/engine/log/kept/segment-file.ts'
import { TaskLogReader, type LoggedTask, type TaskLog } from '../../../../../agent/engine/log/kept/task-log.ts'
import { messageOf } from '../../../../base/errors.ts'
import {
  ContainerSource,
  overlaps,
  SegmentSource,
  type BlockSource,
  type Direction,
  type SourceBlock,
  type TimeRange,
} from './block-source.ts'

/** Selects the tasks whose logs are searched. */
export interface LogSelection {
  /** Service names. */
  readonly services: readonly string[]
  /** Also selects all current and former services of this stack; empty for none. */
  readonly stack: string
  /** Restricts the selection to this task id; empty for all tasks. */
  readonly task: string
}

export interface SourceQueueOptions {
  readonly kept: KeptLogs
  readonly selection: LogSelection
  readonly range: TimeRange
  readonly direction: Direction
  /** At most this many of the newest lines are needed from each log. */
  readonly tail?: number | undefined
  readonly onProblem: (problem: string) => void
}

export function hasLogs(kept: KeptLogs, selection: LogSelection): boolean {
  return (
    [...kept.present, ...kept.waiting].some(({ task }) => isTaskSelected(task, selection)) ||
    kept.archive.services.some(service => mayBeSelected(service, selection))
  )
}

/** Merges the blocks of all selected logs in approximate time order. `bound` limits the times still to come. */
export class SourceQueue implements AsyncDisposable {
  readonly #options: SourceQueueOptions
  /** The open sources, sorted by `bound`; the first is read next. */
  readonly #sources: BlockSource[] = []
  #buffer: Buffer = Buffer.alloc(0)

  constructor(options: SourceQueueOptions) {
    this.#options = options
  }

  /** The watermark across all sources; see BlockSource.bound. */
  get bound(): LineTime | undefined {
    return this.#sources[0]?.bound
  }

  /**
   * Opens the selected logs. Checks containers, then the archiving queue, then the archive. A log moves in that same
   * order, so it is found exactly once even while its task is being removed.
   */
  async open(signal: AbortSignal): Promise<void> {
    const { kept, selection, range, direction, onProblem } = this.#options
    const opened = new Set<string>()
    for (const log of kept.present) await this.#openFiles(log, opened)
    for (const log of kept.waiting) await this.#openFiles(log, opened)
    for (const service of kept.archive.services.filter(name => mayBeSelected(name, selection))) {
      const compressor = await kept.compressor()
      const onDamage = (): void => onProblem(`a part of the kept log of ${service} is damaged`)
      for (const path of kept.archive.segmentPaths(service)) {
        signal.throwIfAborted()
        const header = await readHeader(path)
        if (header === 'damaged') onDamage()
        if (typeof header === 'string' || !overlaps(header, range)) continue
        const source = new SegmentSource(path, header, {
          direction,
          compressor,
          onDamage,
          scratchBuffer: length => this.#reserve(length),
          isWanted: block =>
            overlaps(block, range) && isTaskSelected(block.task, selection) && !opened.has(block.task.id),
        })
        await this.#add(source)
      }
    }
  }

  /** Returns the next block, or undefined if only `bound` advanced. An unreadable log is reported and skipped. */
  async next(signal: AbortSignal): Promise<SourceBlock | undefined> {
    const source = this.#sources.shift()
    if (source === undefined) return undefined
    try {
      const block = await source.next(signal)
      await this.#add(source)
      return block
    } catch (error) {
      await source[Symbol.asyncDispose]()
      signal.throwIfAborted()
      this.#options.onProblem(`a log cannot be read: ${messageOf(error)}`)
      return undefined
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const source of this.#sources.splice(0)) await source[Symbol.asyncDispose]()
  }

  async #openFiles(log: TaskLog, opened: Set<string>): Promise<void> {
    const { selection, range, direction, tail } = this.#options
    if (!isTaskSelected(log.task, selection) || opened.has(log.task.id)) return
    const reader = new TaskLogReader(log)
    if (!reader.exists) return
    opened.add(log.task.id)
    const since = range.since === EARLIEST ? undefined : range.since
    const until = range.until === LATEST ? undefined : range.until
    await this.#add(new ContainerSource(reader, log.task, { since, until, tail }, direction))
  }

  #reserve(length: number): Buffer {
    if (this.#buffer.length < length) this.#buffer = Buffer.allocUnsafe(2 * length)
    return this.#buffer.subarray(0, length)
  }

  /**
   * Inserts a source ahead of sources with an equal bound, so that a log's lines with the same timestamp keep their
   * order, and a container is read to its end.
   */
  async #add(source: BlockSource): Promise<void> {
    const { bound } = source
    if (bound === undefined) return source[Symbol.asyncDispose]()
    const isForwards = this.#options.direction === 'forwards'
    const at = this.#sources.findIndex(({ bound: other = '' }) => (isForwards ? bound <= other : bound >= other))
    this.#sources.splice(at < 0 ? this.#sources.length : at, 0, source)
  }
}

function isTaskSelected({ id, service, stack }: LoggedTask, selection: LogSelection): boolean {
  if (selection.task !== '' && selection.task !== id) return false
  return selection.services.includes(service) || (selection.stack !== '' && selection.stack === stack)
}

/** Prefilters by service name alone: a stack's services are named `STACK_SERVICE`. */
function mayBeSelected(service: string, { services, stack }: LogSelection): boolean {
  return services.includes(service) || (stack !== '' && service.startsWith(`${stack}_`))
}
