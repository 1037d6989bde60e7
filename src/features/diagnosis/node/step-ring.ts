import { constants } from 'node:fs'
import { mkdir, open, type FileHandle } from 'node:fs/promises'
import { dirname } from 'node:path'

/** The most that a ring keeps of one step. The file is sparse, so a slot takes only the space that it has used. */
export const SLOT_BYTES = 524_288
/** The step's number and the length of its lines, four bytes each. */
const HEAD_BYTES = 8
const PAGE_BYTES = 4_096

export type Entry = readonly [key: string, value: unknown]

/**
 * A file with a fixed number of slots, one for each step of time. A slot has lines of the form `STEP KEY JSON`, so a
 * reader parses only those of its key, and never takes what a crash has left of an earlier step.
 */
export class StepRing implements AsyncDisposable {
  readonly #file: FileHandle | undefined
  readonly #steps: number
  #buffer = Buffer.allocUnsafe(PAGE_BYTES)

  private constructor(file: FileHandle | undefined, steps: number) {
    this.#file = file
    this.#steps = steps
  }

  /** A missing file is an empty ring. */
  static async open(path: string, steps: number): Promise<StepRing> {
    const file = await open(path, 'r').catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error
      return undefined
    })
    return new StepRing(file, steps)
  }

  static async openToWrite(path: string, steps: number): Promise<StepRing> {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 })
    return new StepRing(await open(path, constants.O_RDWR | constants.O_CREAT, 0o600), steps)
  }

  /** Adds lines from lineOf() to a step, unless they do not fit. Does not fsync: a crash leaves only a gap. */
  async append(step: number, lines: Buffer): Promise<void> {
    const length = (await this.#readHead(step)) ?? 0
    if (HEAD_BYTES + length + lines.length > SLOT_BYTES) return
    const head = Buffer.alloc(HEAD_BYTES)
    head.writeUInt32LE(step)
    head.writeUInt32LE(length + lines.length, 4)
    await this.#file?.write(lines, 0, lines.length, this.#offsetOf(step) + HEAD_BYTES + length)
    await this.#file?.write(head, 0, HEAD_BYTES, this.#offsetOf(step))
  }

  /** The entries of a step with one of the keys, or all; undefined if the ring lacks the step. */
  async read(step: number, keys?: readonly string[]): Promise<readonly Entry[] | undefined> {
    const length = await this.#readHead(step)
    if (length === undefined) return undefined
    const end = HEAD_BYTES + length
    if (end > this.#buffer.length) this.#buffer = Buffer.allocUnsafe(SLOT_BYTES)
    if (end > PAGE_BYTES) await this.#file?.read(this.#buffer, 0, end, this.#offsetOf(step))
    const lines = this.#buffer.subarray(HEAD_BYTES, end)
    return (keys?.map(key => `${key} `) ?? ['']).flatMap(key => [...entriesIn(lines, `\n${step} ${key}`)])
  }

  async has(step: number): Promise<boolean> {
    return (await this.#readHead(step)) !== undefined
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#file?.close()
  }

  /** Reads the first page of a step's slot. @returns the length of its lines */
  async #readHead(step: number): Promise<number | undefined> {
    const read = await this.#file?.read(this.#buffer, 0, PAGE_BYTES, this.#offsetOf(step))
    if (read === undefined || read.bytesRead < HEAD_BYTES || this.#buffer.readUInt32LE(0) !== step) return undefined
    return Math.min(this.#buffer.readUInt32LE(4), SLOT_BYTES - HEAD_BYTES)
  }

  #offsetOf(step: number): number {
    return (step % this.#steps) * SLOT_BYTES
  }
}

/** Keys must have no blanks. */
export function lineOf(step: number, [key, value]: Entry): Buffer {
  return Buffer.from(`\n${step} ${key} ${JSON.stringify(value)}`)
}

function* entriesIn(lines: Buffer, start: string): Iterable<Entry> {
  for (let at = lines.indexOf(start); at >= 0; at = lines.indexOf(start, at + 1)) {
    const end = lines.indexOf('\n', at + 1)
    const [, key = '', json = ''] =
      /^\d+ (\S+) (.*)/s.exec(lines.toString('utf8', at + 1, end < 0 ? undefined : end)) ?? []
    try {
      yield [key, JSON.parse(json)]
    } catch {
      // A crash has torn the line.
    }
  }
}
