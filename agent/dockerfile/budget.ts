import { ShoalError } from '../../src/base/errors.ts'

const MIB = 1024 * 1024

/** Limit on a word or here-document with its variables expanded. Linux allows a variable 128 KiB. */
export const WORD_BYTES_MAX = 1024 * 1024
/**
 * Limit on the size of a stage's image history, including its base stages. The history contains all variables and
 * configuration, so this bounds them too.
 */
export const STAGE_BYTES_MAX = 4 * 1024 * 1024
/** Limit on all text that a Dockerfile expands to. */
const EXPANDED_BYTES_MAX = 64 * 1024 * 1024
/**
 * Limit on the work of interpreting one Dockerfile, in the cost units of STEPS. That work blocks the daemon's event
 * loop.
 */
const STEPS_MAX = 100_000_000

/** The approximate cost of each kind of work, in abstract steps (not build steps). */
export const STEPS = { character: 4, entry: 32, word: 128, property: 192, instruction: 4096 } as const

/**
 * Limits the memory and time spent on one Dockerfile. Variables can double with each line and are repeated by each
 * stage and RUN, so the file's size bounds neither.
 */
export class Budget {
  #bytes = 0
  #steps = 0

  /** Counts text that is kept. @throws `dockerfile-too-large` */
  keep(bytes: number): void {
    this.#bytes += bytes
    if (this.#bytes > EXPANDED_BYTES_MAX) throw tooManyBytes('the Dockerfile expands to', EXPANDED_BYTES_MAX)
  }

  /** Counts work before it is done. @throws `dockerfile-too-large` */
  work(steps: number): void {
    this.#steps += steps
    if (this.#steps > STEPS_MAX)
      throw tooLarge('the Dockerfile takes too long to interpret: it repeats too many variables, ports or patterns')
  }
}

export function tooManyBytes(subject: string, bytesMax: number): ShoalError {
  return tooLarge(`${subject} more than the ${bytesMax / MIB} MiB that are allowed`)
}

export function tooLarge(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'dockerfile-too-large', message)
}
