import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../../src/base/errors.ts'
import { eventually } from '../until.ts'

export interface Pace {
  readonly perSecond: number
  /** A write is left out while this many wait for their answers. */
  readonly waitingMax: number
}

const PROGRESS_WRITES = 3
const PROGRESS_MS = 180_000

/** Writes unique texts at a steady pace. Dispose stops it, and waits for the last answers. */
export class Traffic implements AsyncDisposable {
  readonly acknowledged: string[] = []
  readonly failures: string[] = []
  readonly #write: (text: string) => Promise<unknown>
  readonly #ended: Promise<void>
  #slowestMs = 0
  #isOver = false

  constructor(write: (text: string) => Promise<unknown>, pace: Pace) {
    this.#write = write
    this.#ended = this.#run(pace)
  }

  /** Resolves when further writes have been acknowledged. */
  async progress(): Promise<void> {
    const wanted = this.acknowledged.length + PROGRESS_WRITES
    await eventually('the application takes writes', PROGRESS_MS, async () => {
      if (this.acknowledged.length < wanted) throw new Error(this.failures.at(-1) ?? 'no answer')
      return true
    })
  }

  summary(): string {
    const counts = `${this.acknowledged.length} writes acknowledged, ${this.failures.length} failed`
    return `${counts}; the slowest took ${Math.round(this.#slowestMs)} ms`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true
    await this.#ended
  }

  async #run({ perSecond, waitingMax }: Pace): Promise<void> {
    const waiting = new Set<Promise<void>>()
    for (let nextMs = performance.now(); !this.#isOver; nextMs += 1000 / perSecond) {
      await sleep(Math.max(0, nextMs - performance.now()))
      if (waiting.size >= waitingMax) continue
      const write = this.#writeOne().finally(() => waiting.delete(write))
      waiting.add(write)
    }
    await Promise.all(waiting)
  }

  async #writeOne(): Promise<void> {
    const [text, beganMs] = [randomUUID().replaceAll('-', ''), performance.now()]
    try {
      await this.#write(text)
      this.acknowledged.push(text)
      this.#slowestMs = Math.max(this.#slowestMs, performance.now() - beganMs)
    } catch (error) {
      const tookMs = Math.round(performance.now() - beganMs)
      this.failures.push(`${new Date().toISOString()} after ${tookMs} ms: ${messageOf(error)}`)
    }
  }
}
