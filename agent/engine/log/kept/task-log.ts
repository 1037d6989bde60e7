import { readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { findBeginning } from '../find-beginning.ts'
import { LogCursor } from '../log-cursor.ts'
import type { LogFiles } from '../log-files.ts'
import { BlockBuilder, type LineBlock } from './line-block.ts'
import { LineSplitter } from './line-splitter.ts'
import { EARLIEST, momentOf, type LineTime } from './line-time.ts'

/** A file beside a log, with the time up to which its lines count as deleted. */
export const PURGED_FILE = 'log-purged'
/**
 * The service names that managers allow. Checked again because the name becomes a folder name, and anyone can give a
 * container a task's labels.
 */
export const SERVICE_NAME = /^[a-zA-Z0-9][\w.-]{0,199}$/

export interface LoggedTask {
  readonly id: string
  readonly service: string
  readonly serviceId: string
  readonly slot: string
  /** Empty outside a stack. */
  readonly stack: string
}

/** The log files of a task's container. */
export interface TaskLog {
  readonly container: string
  readonly task: LoggedTask
  readonly files: LogFiles
  readonly tty: boolean
}

export interface LogRange {
  readonly since?: LineTime | undefined
  /** Exclusive. */
  readonly until?: LineTime | undefined
  /** Only this many lines from the end. */
  readonly tail?: number | undefined
}

/** Undefined for a container that belongs to no service. */
export function loggedTask(labels: Readonly<Record<string, string>>): LoggedTask | undefined {
  const label = (name: string): string => labels[`com.docker.${name}`] ?? ''
  const [id, service] = [label('swarm.task.id'), label('swarm.service.name')]
  if (id === '' || !SERVICE_NAME.test(service)) return undefined
  const slot = label('swarm.task.name').split('.').at(-2) ?? ''
  return { id, service, serviceId: label('swarm.service.id'), slot, stack: label('stack.namespace') }
}

export function movedTo(log: TaskLog, folder: string): TaskLog {
  return { ...log, files: { ...log.files, path: join(folder, basename(log.files.path)) } }
}

/** Reads a task's log in blocks, up to its present end. The files stay readable when they are moved or deleted. */
export class TaskLogReader implements Disposable {
  readonly #cursor: LogCursor
  readonly #builder = new BlockBuilder()
  readonly #splitter: LineSplitter

  /** @param after lines up to this time are left out */
  constructor({ files, tty }: TaskLog, after = EARLIEST) {
    const purged = purgedAt(dirname(files.path))
    const isJson = files.isJson === true
    this.#splitter = new LineSplitter(this.#builder, { isJson, tty, after: purged > after ? purged : after })
    this.#cursor = new LogCursor(files, { isBounded: true })
  }

  /** Whether the log had any file. */
  get exists(): boolean {
    return this.#cursor.position !== undefined
  }

  /** Skips most of the lines before the wanted ones. Resolves with whether it has skipped any. */
  async skipTo({ since, until, tail }: LogRange, signal: AbortSignal): Promise<boolean> {
    const start = this.#cursor.position
    const [sinceNs, endNs] = [nsOf(since), nsOf(until)]
    const untilNs = endNs === undefined ? undefined : endNs - 1n
    await findBeginning(this.#cursor, { sinceNs, untilNs, tail, isFollowing: false }, signal)
    const now = this.#cursor.position
    return now?.inode !== start?.inode || now?.offset !== start?.offset
  }

  /** @param size `small` yields a block after every read; `full` waits until a block is full */
  async *blocks(size: 'small' | 'full'): AsyncGenerator<LineBlock, void> {
    for (let chunk = await this.#cursor.nextRaw(); chunk !== undefined; chunk = await this.#cursor.nextRaw()) {
      this.#splitter.push(chunk)
      if (size === 'small') this.#builder.cut()
      yield* this.#builder.take()
    }
    this.#splitter.finish()
    this.#builder.cut()
    yield* this.#builder.take()
  }

  [Symbol.dispose](): void {
    this.#cursor.close()
  }
}

function purgedAt(folder: string): LineTime {
  try {
    return readFileSync(join(folder, PURGED_FILE), 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return EARLIEST
    throw error
  }
}

function nsOf(time: LineTime | undefined): bigint | undefined {
  if (time === undefined) return undefined
  const { second, ns } = momentOf(time)
  return BigInt(second) * 1_000_000_000n + BigInt(ns)
}
