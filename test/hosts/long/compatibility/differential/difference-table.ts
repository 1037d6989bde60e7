import type { Difference } from '../cases/case.ts'
import { fault, type Compared } from './run-scenario.ts'

/** Judges answers by a table of known differences, and finds rows that no longer are one. */
export class DifferenceTable {
  readonly #rows: readonly Difference[]
  readonly #ran = new Set<Difference>()
  readonly #differed = new Set<Difference>()

  constructor(rows: readonly Difference[]) {
    this.#rows = rows
  }

  /** @returns why the answers are not as they should be; undefined when they are */
  judge(compared: Compared): string | undefined {
    const row = this.#rows.find(
      ({ line, scenario = compared.scenario }) => line === compared.line && scenario === compared.scenario,
    )
    if (row !== undefined) this.#ran.add(row)
    if (row !== undefined && fault(compared, undefined) !== undefined) this.#differed.add(row)
    return fault(compared, row)
  }

  /** Lines that were compared and never differed, though the table says so. */
  outdated(): readonly string[] {
    return this.#rows
      .filter(row => row.sometimes !== true && this.#ran.has(row) && !this.#differed.has(row))
      .map(({ line }) => line)
  }
}
