import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../../src/base/errors.ts'
import { EngineClient, Refused } from '../../support/engine-client.ts'

const CONFLICT = 409
const PAUSE_MS = 20

interface Written {
  readonly name: string
  /** From the first try to the answer that it is there. */
  readonly tookMs: number
  /** When it began, since the first write, and what each try came to. */
  readonly atMs: number
  readonly tries: readonly string[]
}

/** A client that creates configs at a steady rate, and turns to the next manager when one does not take a write. */
export class SteadyWriter implements Disposable {
  readonly #managers: readonly EngineClient[]
  readonly #periodMs: number
  readonly #writes: Promise<Written>[] = []
  readonly #beganMs = performance.now()
  #timer: NodeJS.Timeout | undefined
  #isDisposed = false

  /** @param sockets of the managers' daemons */
  constructor(sockets: readonly string[], perSecond: number) {
    this.#managers = sockets.map(path => new EngineClient(path))
    this.#periodMs = 1000 / perSecond
  }

  start(): void {
    this.#timer = setInterval(() => this.#writes.push(this.#write(this.#writes.length)), this.#periodMs)
  }

  /** Stops, and waits for what is under way. */
  async end(): Promise<readonly Written[]> {
    clearInterval(this.#timer)
    return Promise.all(this.#writes)
  }

  /** Gives up what is under way, so that a test that has failed ends. */
  [Symbol.dispose](): void {
    clearInterval(this.#timer)
    this.#isDisposed = true
  }

  async #write(number: number): Promise<Written> {
    const name = `write-${number}`
    const [beganMs, tries]: [number, string[]] = [performance.now(), []]
    for (let isThere = false; !isThere && !this.#isDisposed;) {
      const host = (number + tries.length) % this.#managers.length
      const triedMs = performance.now()
      let outcome = 'done'
      try {
        await this.#managers[host]?.post('/configs/create', { Name: name, Data: 'eA==', Labels: {} })
        isThere = true
      } catch (error) {
        // A conflict: an earlier try of this write took effect, but its answer was lost.
        isThere = tries.length > 0 && error instanceof Refused && error.status === CONFLICT
        outcome = messageOf(error)
      }
      tries.push(`h${host + 1} after ${Math.round(performance.now() - triedMs)} ms: ${outcome}`)
      if (!isThere) await sleep(PAUSE_MS)
    }
    return { name, tookMs: performance.now() - beganMs, atMs: beganMs - this.#beganMs, tries }
  }
}
