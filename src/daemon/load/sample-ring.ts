import { LOAD_SAMPLES, type LoadSeries } from '../../api/swarm/select-load.ts'

/** The last hour of one task or host: four bytes for each value. Samples are addressed by their running number. */
export class SampleRing {
  readonly #width: number
  readonly #values: Float32Array
  #newest = -Infinity

  /** @param width 2: CPUs and memory; 3: also the disk */
  constructor(width: 2 | 3) {
    this.#width = width
    this.#values = new Float32Array(width * LOAD_SAMPLES)
  }

  /** Number of the newest sample. */
  get newest(): number {
    return this.#newest
  }

  put(number: number, values: readonly number[]): void {
    const skipped = Math.min(number - this.#newest - 1, LOAD_SAMPLES)
    for (let back = 1; back <= skipped; back++) this.#values[this.#offset(number - back)] = NaN
    this.#values.set(values, this.#offset(number))
    this.#newest = number
  }

  /** A value of a sample; undefined if that was not taken or is overwritten. */
  get(number: number, column: number): number | undefined {
    if (number > this.#newest || number <= this.#newest - LOAD_SAMPLES) return undefined
    const offset = this.#offset(number)
    return Number.isNaN(this.#values[offset]) ? undefined : this.#values[offset + column]
  }

  #offset(number: number): number {
    return ((number + LOAD_SAMPLES) % LOAD_SAMPLES) * this.#width
  }
}

/** The sum of rings over the hour that ends with the sample `newest`. */
export function seriesOf(rings: readonly SampleRing[], newest: number, hasDisk: boolean): LoadSeries {
  const column = (at: number, precision: number): readonly (number | null)[] =>
    Array.from({ length: Math.min(LOAD_SAMPLES, newest + 1) }, (_, age) => {
      let sum: number | null = null
      for (const ring of rings) {
        const value = ring.get(newest - age, at)
        if (value !== undefined) sum = (sum ?? 0) + value
      }
      return sum === null ? null : Math.round(sum * precision) / precision
    })
  return { cpus: column(0, 1e4), memoryBytes: column(1, 1), ...(hasDisk && { disk: column(2, 1e3) }) }
}
