import { randomInt, type Random } from '../../../src/base/random.ts'

/** The random choices from which stories are drawn. */
export class Dice {
  readonly #random: Random

  constructor(random: Random) {
    this.#random = random
  }

  chance(share: number): boolean {
    return this.#random.next() < share
  }

  /** Both bounds are included. */
  between(min: number, max: number): number {
    return min + randomInt(this.#random, max - min + 1)
  }

  /** A whole number whose order of magnitude is uniform, so that short and long pauses are both common. */
  wide(min: number, max: number): number {
    return Math.round(min * (max / min) ** this.#random.next())
  }

  pick<T>(values: readonly [T, ...T[]]): T
  pick<T>(values: readonly T[]): T | undefined
  pick<T>(values: readonly T[]): T | undefined {
    return values[randomInt(this.#random, values.length)]
  }

  weighted<T>(values: readonly T[], weightOf: (value: T) => number): T | undefined {
    let rest = this.#random.next() * values.reduce((sum, value) => sum + weightOf(value), 0)
    return values.find(value => (rest -= weightOf(value)) < 0)
  }
}
