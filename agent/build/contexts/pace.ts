import type { Clock } from '../../../src/base/clock.ts'

/** Files that are handled in one turn of the event loop: a few milliseconds. */
const FILES_PER_TURN = 1_000
/**
 * Each file fetched from a build client leaves about 1 KiB in V8's old generation, and V8 lets a busy process's heap
 * grow fourfold before it collects that. So force a garbage collection after this many files.
 */
const FETCHES_PER_COLLECTION = 20_000

/** Keeps work on large folders from blocking the event loop or inflating the heap. */
export class Pace {
  readonly #clock: Pick<Clock, 'sleep'>
  readonly #collectHeap: () => void
  #files = 0
  #fetches = 0

  constructor(clock: Pick<Clock, 'sleep'>, collectHeap: () => void) {
    this.#clock = clock
    this.#collectHeap = collectHeap
  }

  /** Counts a file. @returns whether the caller must await nextTurn() now */
  isTurnOver(): boolean {
    return ++this.#files % FILES_PER_TURN === 0
  }

  async nextTurn(): Promise<void> {
    await this.#clock.sleep(0)
  }

  fetched(): void {
    if (++this.#fetches % FETCHES_PER_COLLECTION === 0) this.#collectHeap()
  }
}
