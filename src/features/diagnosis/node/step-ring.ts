import { constants } from 'node:fs'
import { mkdir, open, type FileHandle } from 'node:fs/promises'
import { dirname } from 'node:path'

/** The most that a ring keeps of one step. The file is sparse, so a slot takes only the space that it has used. */
export const SLOT_BYTES = 524_288
/** The step's number and the length of its lines, four bytes each. */
const HEAD_BYTES = 8
/** The starts of this many slots are read at once, since on a busy host each read waits for a thread. */
const BATCH_STEPS = 30
const START_BYTES = 16_384

export type Entry = readonly [key: string, value: unknown]

/**
 * A file with a fixed number of slots, one for each step of time. A slot has lines of the form `STEP KEY JSON`, so a
 * reader parses only those of its key, and never takes what a crash has left of an earlier step.
 */
export class StepRing implements AsyncDisposable {
  readonly #file: FileHandle | undefined
  readonly #steps: number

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
    const length = (await this.#readInto(Buffer.alloc(HEAD_BYTES), step)) ?? 0
    if (HEAD_BYTES + length + lines.length > SLOT_BYTES) return
    const head = Buffer.alloc(HEAD_BYTES)
    head.writeUInt32LE(step)
    head.writeUInt32LE(length + lines.length, 4)
    await this.#file?.write(lines, 0, lines.length, this.#offsetOf(step) + HEAD_BYTES + length)
    await this.#file?.write(head, 0, HEAD_BYTES, this.#offsetOf(step))
  }

  /** Yields the steps from `first` to `last`, with the entries of these keys or all; undefined for a missing step. */
  async *read(
    first: number,
    last: number,
    keys?: readonly string[],
  ): AsyncIterable<readonly [step: number, entries: readonly Entry[] | undefined]> {
    const starts = Array.from({ length: Math.min(BATCH_STEPS, last - first + 1) }, () =>
      Buffer.allocUnsafe(START_BYTES),
    )
    let whole: Buffer | undefined
    for (let base = first; base <= last; base += BATCH_STEPS) {
      const batch = starts.slice(0, last - base + 1)
      const lengths = await Promise.all(batch.map((start, at) => this.#readInto(start, base + at)))
      for (const [at, start] of batch.entries()) {
        const step = base + at
        const length = lengths[at]
        const end = HEAD_BYTES + (length ?? 0)
        const slot = (end <= START_BYTES ? start : (whole ??= Buffer.allocUnsafe(SLOT_BYTES))).subarray(0, end)
        if (end > START_BYTES) await this.#readInto(slot, step)
        const prefixes = keys?.map(key => `\n${step} ${key} `) ?? [`\n${step} `]
        yield [step, length === undefined ? undefined : prefixes.flatMap(prefix => [...entriesIn(slot, prefix)])]
      }
    }
  }

  async has(step: number): Promise<boolean> {
    return (await this.#readInto(Buffer.alloc(HEAD_BYTES), step)) !== undefined
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#file?.close()
  }

  /** Fills the buffer from the start of a step's slot. @returns the length of its lines; undefined if it is missing */
  async #readInto(buffer: Buffer, step: number): Promise<number | undefined> {
    const read = await this.#file?.read(buffer, 0, buffer.length, this.#offsetOf(step))
    if (read === undefined || read.bytesRead < HEAD_BYTES || buffer.readUInt32LE(0) !== step) return undefined
    return Math.min(buffer.readUInt32LE(4), SLOT_BYTES - HEAD_BYTES)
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
