import type { Random } from '../random.ts'

/** Exponential backoff: each call of next() returns the delay before the next attempt. */
export class Backoff {
  readonly #baseMs: number
  readonly #maxMs: number
  readonly #random: Random
  #lastMs = 0

  constructor(options: { readonly baseMs: number; readonly maxMs: number; readonly random: Random }) {
    this.#baseMs = options.baseMs
    this.#maxMs = options.maxMs
    this.#random = options.random
  }

  /** base + 2 × last, capped, with up to half of it taken off at random (jitter). */
  next(): number {
    this.#lastMs = Math.min(this.#maxMs, this.#baseMs + 2 * this.#lastMs)
    return this.#lastMs * (0.5 + this.#random.next() / 2)
  }

  reset(): void {
    this.#lastMs = 0
  }
}

/** The delay after that many failures in a row, from 1. Without jitter: for retries that no other host shares. */
export function delayAfter(
  failures: number,
  { baseMs, maxMs }: { readonly baseMs: number; readonly maxMs: number },
): number {
  return Math.min(maxMs, baseMs * 2 ** (failures - 1))
}
