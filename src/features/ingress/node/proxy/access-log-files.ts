import { closeSync, fstatSync, openSync, readdirSync, readSync } from 'node:fs'
import { join } from 'node:path'
import type { RawAccessLogLine } from './access-log.ts'

/** A marker that HAProxy's supervisor writes in place of log lines that it dropped under load. */
export interface DroppedLinesMarker {
  readonly at: number
  readonly dropped: number
}

export type LogLine = RawAccessLogLine | DroppedLinesMarker

/** A position in the access log, at the end of a line. File 0 is before all files. */
export interface LogPosition {
  readonly file: number
  readonly offset: number
}

export interface LogChunk {
  /** Log entries, oldest first. */
  readonly lines: readonly LogLine[]
  readonly end: LogPosition
}

/**
 * Reads the access log files that HAProxy's supervisor writes (agent/monitor/access-log.c). They are small and in a
 * tmpfs, and are read synchronously: while many containers start, the thread pool can be busy for longer than the
 * monitor period of a rolling update.
 */
export class AccessLogFiles {
  readonly #folder: string

  constructor(folder: string) {
    this.#folder = folder
  }

  /** Yields each log file as one chunk, newest file first. */
  async *backwards(): AsyncIterable<LogChunk> {
    for (const file of this.#numbers().reverse()) yield this.#read({ file, offset: 0 })
  }

  /** Yields the lines after a position. `hasGap` means that lines were lost because their file was rotated away. */
  async *after(position: LogPosition): AsyncIterable<LogChunk & { readonly hasGap: boolean }> {
    const numbers = this.#numbers().filter(file => file >= position.file)
    for (const [at, file] of numbers.entries()) {
      const part = this.#read(file === position.file ? position : { file, offset: 0 })
      yield { ...part, hasGap: at === 0 && position.file !== 0 && file !== position.file }
    }
  }

  #numbers(): number[] {
    return (unlessMissing(() => readdirSync(this.#folder)) ?? [])
      .flatMap(name => /^access\.(\d+)\.jsonl$/.exec(name)?.[1] ?? [])
      .map(Number)
      .sort((a, b) => a - b)
  }

  #read({ file, offset }: LogPosition): LogChunk {
    const bytes = unlessMissing(() => readFrom(join(this.#folder, `access.${file}.jsonl`), offset)) ?? Buffer.alloc(0)
    const length = bytes.lastIndexOf('\n') + 1
    const lines = bytes.toString('utf8', 0, length).split('\n').flatMap(parseLine)
    return { lines, end: { file, offset: offset + length } }
  }
}

/** Parses a log line. Skips lines truncated by a full disk, and lines in the format of Shoal 0.1.0. */
function parseLine(text: string): readonly LogLine[] {
  if (text === '') return []
  try {
    const line = JSON.parse(text) as LogLine
    return typeof line.at === 'number' ? [line] : []
  } catch {
    return []
  }
}

function readFrom(path: string, offset: number): Buffer {
  const fd = openSync(path, 'r')
  try {
    const bytes = Buffer.allocUnsafe(Math.max(0, fstatSync(fd).size - offset))
    return bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, offset))
  } finally {
    closeSync(fd)
  }
}

/** Ignores ENOENT: old log files are rotated away, and the folder is removed when the ingress stops. */
function unlessMissing<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    return undefined
  }
}
