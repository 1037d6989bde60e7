import { createReadStream } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { LoggedRequest } from './access-log.ts'

/** A line that the keeper writes in place of those that it could not take in time. */
export interface DroppedLines {
  readonly at: number
  readonly dropped: number
}

export type LogLine = LoggedRequest | DroppedLines

/** The place after a whole line. File 0 is before all files. */
export interface LogPosition {
  readonly file: number
  readonly offset: number
}

export interface LogPart {
  /** Oldest first. */
  readonly lines: readonly LogLine[]
  readonly end: LogPosition
}

/** The files in which the keeper collects the access log (agent/monitor/access-log.c). */
export class AccessLogFiles {
  readonly #folder: string

  constructor(folder: string) {
    this.#folder = folder
  }

  /** Each file as one part, the newest first. */
  async *backwards(): AsyncIterable<LogPart> {
    for (const file of (await this.#numbers()).reverse()) yield await this.#read({ file, offset: 0 })
  }

  /** What was written after a position. `hasGap`: the position's file has been removed, and lines with it. */
  async *after(position: LogPosition): AsyncIterable<LogPart & { readonly hasGap: boolean }> {
    const numbers = (await this.#numbers()).filter(file => file >= position.file)
    for (const [at, file] of numbers.entries()) {
      const part = await this.#read(file === position.file ? position : { file, offset: 0 })
      yield { ...part, hasGap: at === 0 && position.file !== 0 && file !== position.file }
    }
  }

  async #numbers(): Promise<number[]> {
    const names = await readdir(this.#folder).catch(whenMissing([]))
    return names
      .flatMap(name => /^access\.(\d+)\.jsonl$/.exec(name)?.[1] ?? [])
      .map(Number)
      .sort((a, b) => a - b)
  }

  async #read({ file, offset }: LogPosition): Promise<LogPart> {
    const stream = createReadStream(join(this.#folder, `access.${file}.jsonl`), { start: offset })
    const bytes = Buffer.concat((await stream.toArray().catch(whenMissing([]))) as Buffer[])
    const length = bytes.lastIndexOf('\n') + 1
    const lines = bytes.toString('utf8', 0, length).split('\n').flatMap(parseLine)
    return { lines, end: { file, offset: offset + length } }
  }
}

/** Skips what a full disk has cut, and the lines of a proxy of 0.1.0. */
function parseLine(text: string): readonly LogLine[] {
  if (text === '') return []
  try {
    const line = JSON.parse(text) as LogLine
    return typeof line.at === 'number' ? [line] : []
  } catch {
    return []
  }
}

/** The keeper removes old files, and the folder goes with the ingress. */
function whenMissing<T>(value: T): (error: unknown) => T {
  return error => {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    return value
  }
}
