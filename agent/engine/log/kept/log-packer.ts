import type { Compressor } from '../../../../src/base/compressor.ts'
import { hasCode, isDiskFull, messageOf } from '../../../../src/base/errors.ts'
import type { Logger } from '../../../../src/base/logger.ts'
import { diskFull } from '../../../disk/durable-file.ts'
import type { KeptLimits } from './kept-limits.ts'
import type { LineBlock } from './line-block.ts'
import { EARLIEST, LATEST, type LineTime } from './line-time.ts'
import type { LogArchive } from './log-archive.ts'
import type { Batch } from './segment-file.ts'
import { encodeBlock, type Progress } from './segment-format.ts'
import { TaskLogReader, type TaskLog } from './task-log.ts'

const BATCH_BYTES_MAX = 1024 ** 2
/** At least this many last lines are kept of a log that cannot be stored whole. */
const RESCUED_LINES = 1000

export interface LogPackerDeps {
  readonly archive: LogArchive
  readonly compressor: Compressor
  readonly limits: () => KeptLimits
  readonly logger: Logger
}

/** Compresses the log of one removed task into the archive. Resumes where an interrupted daemon stopped. */
export class LogPacker {
  readonly #deps: LogPackerDeps
  readonly #log: TaskLog
  readonly #signal: AbortSignal
  #lastStoredTime: LineTime = EARLIEST

  constructor(deps: LogPackerDeps, log: TaskLog, signal: AbortSignal) {
    this.#deps = deps
    this.#log = log
    this.#signal = signal
  }

  /**
   * Archives the log. If that fails, as on a full disk, holds the log's tail in memory, deletes the files to make room,
   * and stores only the tail.
   * @param deleteFiles is called unless the signal aborts
   */
  async run(deleteFiles: () => Promise<void>): Promise<void> {
    const { service, id: task } = this.#log.task
    try {
      await this.#storeAll()
    } catch (error) {
      this.#signal.throwIfAborted()
      const end = await this.#readTail().finally(async () => (this.#signal.aborted ? undefined : deleteFiles()))
      await this.#storeTail(end.batch)
      if (!end.isAll)
        this.#deps.logger.warn("only the end of a removed task's log is kept", {
          service,
          task,
          reason: messageOf(error),
        })
      return
    }
    await deleteFiles()
  }

  async #storeAll(): Promise<void> {
    const { archive, limits } = this.#deps
    const { container, task } = this.#log
    const storedBefore = await archive.storedBlocks(task.service, container)
    const bytesMax = Math.min(BATCH_BYTES_MAX, limits().segmentBytes)
    using reader = new TaskLogReader(this.#log)
    let batch = emptyBatch({ container, blocks: storedBefore })
    let count = 0
    for await (const block of reader.blocks('full')) {
      this.#signal.throwIfAborted()
      if (++count <= storedBefore) this.#lastStoredTime = block.last
      else batch = await this.#add(batch, block)
      if (bytesOf(batch) < bytesMax) continue
      await this.#store(batch)
      batch = emptyBatch({ container, blocks: count })
    }
    await this.#store(batch)
  }

  async #store(batch: Batch): Promise<void> {
    if (batch.blocks.length === 0) return
    const limits = this.#deps.limits()
    if (limits.isDiskFull) throw diskFull()
    await this.#deps.archive.append(this.#log.task.service, batch, limits, this.#signal)
    this.#lastStoredTime = batch.last
  }

  /** Reads the log's last lines. `isAll` is set if no line was skipped. */
  async #readTail(): Promise<{ readonly batch: Batch; readonly isAll: boolean }> {
    using reader = new TaskLogReader(this.#log, this.#lastStoredTime)
    const isAll = !(await reader.skipTo({ tail: RESCUED_LINES }, this.#signal))
    let batch = emptyBatch({ container: '', blocks: 0 })
    for await (const block of reader.blocks('full')) batch = await this.#add(batch, block)
    return { batch, isAll }
  }

  async #storeTail(batch: Batch): Promise<void> {
    if (batch.blocks.length === 0) return
    const { archive, limits } = this.#deps
    const append = async (): Promise<void> => archive.append(this.#log.task.service, batch, limits(), this.#signal)
    await append().catch(async (error: unknown) => {
      const isFull = isDiskFull(error) || hasCode(error, 'disk-full')
      if (!isFull || (await archive.free(bytesOf(batch))) === 0) throw error
      await append()
    })
  }

  async #add(batch: Batch, block: LineBlock): Promise<Batch> {
    const frame = await this.#deps.compressor.compress(block.text)
    return {
      before: batch.before,
      blocks: [...batch.blocks, encodeBlock({ ...block, task: this.#log.task, frame })],
      first: block.first < batch.first ? block.first : batch.first,
      last: block.last > batch.last ? block.last : batch.last,
    }
  }
}

function emptyBatch(before: Progress): Batch {
  return { before, blocks: [], first: LATEST, last: EARLIEST }
}

function bytesOf({ blocks }: Batch): number {
  return blocks.reduce((sum, { length }) => sum + length, 0)
}
