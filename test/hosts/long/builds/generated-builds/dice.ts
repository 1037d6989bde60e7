import { randomInt } from '../../../../../src/base/random.ts'
import { SeededRandom } from '../../../../../src/platform/clock/seeded-random.ts'

/** The choices of one seed. */
export class Dice {
  readonly #random: SeededRandom
  #serial = 0

  constructor(seed: number) {
    this.#random = new SeededRandom(Math.imul(seed, 0x9e3779b1))
  }

  chance(probability: number): boolean {
    return this.#random.next() < probability
  }

  between(least: number, most: number): number {
    return least + randomInt(this.#random, most - least + 1)
  }

  pick<T>(choices: readonly T[]): T {
    return choices[randomInt(this.#random, choices.length)] as T
  }

  /** Calls one of the makers, each as often as its weight says. */
  weighted<T>(makers: readonly (readonly [weight: number, make: () => T])[]): T {
    let rest = this.#random.next() * makers.reduce((sum, [weight]) => sum + weight, 0)
    for (const [weight, make] of makers) {
      rest -= weight
      if (rest < 0) return make()
    }
    throw new Error('no choice has a weight')
  }

  several<T>(least: number, most: number, make: () => T): T[] {
    return Array.from({ length: this.between(least, most) }, make)
  }

  /** One value or none, to be spread into a list. */
  maybe<T>(probability: number, make: () => T): T[] {
    return this.chance(probability) ? [make()] : []
  }

  /** A number that this seed has not given out before. */
  serial(): number {
    return ++this.#serial
  }
}
