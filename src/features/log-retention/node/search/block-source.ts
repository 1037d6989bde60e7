import type { BlockHead } from '../../../../../agent/engine/log/kept/line-block.ts'
import { EARLIEST, LATEST, type LineTime } from '../../../../../agent/engine/log/kept/line-time.ts'
import type { LoggedTask, TaskLogReader, WantedPart } from '../../../../../agent/engine/log/kept/task-log.ts'

/** Lines from `since` to before `until`. */
export interface TimeRange {
  readonly since: LineTime
  readonly until: LineTime
}

/** Whether a search begins with the oldest lines or with the newest. */
export type Direction = 'forwards' | 'backwards'

export interface SourceBlock extends BlockHead {
  readonly task: LoggedTask
  /** Writes the text, before the next block is asked for. False if it is damaged. */
  fill(into: Buffer): Promise<boolean>
}

/** The blocks of one segment, or of one container. */
export interface BlockSource extends AsyncDisposable {
  /** Forwards, no further line is older; backwards, none is newer. Undefined after the last block. */
  readonly bound: LineTime | undefined
  /** Undefined if this step has only moved the bound. */
  next(signal: AbortSignal): Promise<SourceBlock | undefined>
}

export function overlaps({ first, last }: Pick<BlockHead, 'first' | 'last'>, { since, until }: TimeRange): boolean {
  return last >= since && first < until
}

/** The log files of a container. They are read forwards in either direction. */
export class ContainerSource implements BlockSource {
  bound: LineTime | undefined
  readonly #reader: TaskLogReader
  readonly #task: LoggedTask
  readonly #wanted: WantedPart
  readonly #direction: Direction
  #blocks: ReturnType<TaskLogReader['blocks']> | undefined

  constructor(reader: TaskLogReader, task: LoggedTask, wanted: WantedPart, direction: Direction) {
    this.bound = direction === 'forwards' ? EARLIEST : LATEST
    this.#reader = reader
    this.#task = task
    this.#wanted = wanted
    this.#direction = direction
  }

  async next(signal: AbortSignal): Promise<SourceBlock | undefined> {
    if (this.#blocks === undefined) await this.#reader.skipTo(this.#wanted, signal)
    this.#blocks ??= this.#reader.blocks('small')
    const { value } = await this.#blocks.next()
    if (value === undefined || value.first >= (this.#wanted.until ?? LATEST)) return (this.bound = undefined)
    if (this.#direction === 'forwards') this.bound = value.last
    const { text, ...head } = value
    return { ...head, task: this.#task, fill: async into => text.copy(into) === into.length }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#reader[Symbol.dispose]()
  }
}
