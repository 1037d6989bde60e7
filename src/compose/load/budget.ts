import { ShoalError } from '../../base/errors.ts'
import type { Place } from '../model.ts'

/** Some twenty times the largest real stack. */
const VALUES_MAX = 200_000
export const BYTES_MAX = 8 * 2 ** 20
/** A file counts each time that it is included. */
const DOCUMENTS_MAX = 1_000

export interface Size {
  readonly values: number
  readonly bytes: number
}

/**
 * Limits the expanded size of a stack's files. Whatever repeats a value (aliases, merge keys, variables, port ranges,
 * `extends`, `include`, references to definitions) counts its size against the limits before the copies are made.
 */
export class Budget {
  #values = 0
  #bytes = 0
  #documents = 0
  readonly #valuesMax: number

  constructor(valuesMax = VALUES_MAX) {
    this.#valuesMax = valuesMax
  }

  /**
   * @param cause what expands, for the message
   * @throws ShoalError `bad-stack-file`, which ends the load
   */
  spend({ values = 0, bytes = 0 }: Partial<Size>, cause: string, place?: Place): void {
    this.#values += values
    this.#bytes += bytes
    const expands = `with its ${cause}, the stack expands to more than`
    if (this.#values > this.#valuesMax) throw tooLarge(`${expands} ${this.#valuesMax} values`, place)
    if (this.#bytes > BYTES_MAX) throw tooLarge(`${expands} ${BYTES_MAX / 2 ** 20} MiB`, place)
  }

  /** Counts the size of a part of the model that is about to be repeated against the limits. */
  spendOn(value: unknown, cause: string, place?: Place): void {
    const bytes = typeof value === 'string' || value instanceof Uint8Array ? value.length : 0
    this.spend({ values: 1, bytes }, cause, place)
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return
    for (const [key, member] of Object.entries(value)) {
      if (!Array.isArray(value)) this.spend({ bytes: key.length }, cause, place)
      this.spendOn(member, cause, place)
    }
  }

  /** Counts the size of a variable's value against the limits, and returns the value. */
  spendOnVariable(value: string | undefined, place?: Place): string | undefined {
    this.spend({ bytes: value?.length }, 'variables', place)
    return value
  }

  countDocument(place: Place): void {
    if (++this.#documents > DOCUMENTS_MAX)
      throw tooLarge(`the stack has more than ${DOCUMENTS_MAX} files and YAML documents`, place)
  }
}

export function tooLarge(message: string, place: Place | undefined): ShoalError {
  const at = place === undefined ? '' : `${place.file}:${place.line}:${place.column}: `
  return new ShoalError('invalid-argument', 'bad-stack-file', at + message)
}
