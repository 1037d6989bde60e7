import { constants } from 'node:fs'
import { mkdir, open, type FileHandle } from 'node:fs/promises'
import { dirname } from 'node:path'
import { LoadSums, SLOT_BYTES } from './load-sums.ts'

/**
 * A fixed-size ring buffer on disk, with one slot per time step. Each slot has its step number and a checksum, so there
 * is no index to maintain, and a crash loses at most the slot being written.
 */
export class RingFile {
  readonly stepMs: number
  readonly #path: string
  readonly #steps: number

  constructor(path: string, { stepMs, steps }: { readonly stepMs: number; readonly steps: number }) {
    this.stepMs = stepMs
    this.#path = path
    this.#steps = steps
  }

  /** Adds `sums` to the stored sums of the step. Does not fsync: the kernel flushes it with other data. */
  async add(step: number, sums: LoadSums): Promise<void> {
    await mkdir(dirname(this.#path), { recursive: true, mode: 0o700 })
    const file = await open(this.#path, constants.O_RDWR | constants.O_CREAT, 0o600)
    try {
      // The file is sparse, so creating it takes no space on a nearly full disk.
      if ((await file.stat()).size !== this.#steps * SLOT_BYTES) await file.truncate(this.#steps * SLOT_BYTES)
      const before = await this.#readSlot(file, step, Buffer.alloc(SLOT_BYTES))
      const bytes = (before ?? new LoadSums(step)).add(sums).toBytes()
      await file.write(bytes, 0, bytes.length, this.#offsetOf(step))
    } finally {
      await file.close()
    }
  }

  /** Yields `count` steps, from `newest` back; undefined for those that the file lacks. */
  async *backwards(newest: number, count: number): AsyncIterable<LoadSums | undefined> {
    const file = await open(this.#path, 'r').catch(() => undefined)
    const slot = Buffer.alloc(SLOT_BYTES)
    try {
      for (let step = newest; step > newest - count; step--)
        yield file && step >= 0 ? await this.#readSlot(file, step, slot).catch(() => undefined) : undefined
    } finally {
      await file?.close()
    }
  }

  async #readSlot(file: FileHandle, step: number, slot: Buffer): Promise<LoadSums | undefined> {
    const { bytesRead } = await file.read(slot, 0, SLOT_BYTES, this.#offsetOf(step))
    return LoadSums.read(slot.subarray(0, bytesRead), step)
  }

  #offsetOf(step: number): number {
    return (step % this.#steps) * SLOT_BYTES
  }
}
