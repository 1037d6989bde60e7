/** What has happened in a run: the story with its times, the violations, and counts. */
import { messageOf } from '../../../../../src/base/errors.ts'

export type Guarantee = 'requests' | 'rows' | 'deployments' | 'status' | 'convergence'

export class Journal {
  readonly lines: string[] = []
  readonly violations: string[] = []
  readonly #counts = new Map<string, number>()
  readonly #onLine: (line: string) => void

  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine
  }

  /** Times are in UTC, as in the daemons' logs. */
  note(text: string): void {
    const line = `${new Date().toISOString().slice(11, 23)} ${text}`
    this.lines.push(line)
    this.#onLine(line)
  }

  violate(guarantee: Guarantee, text: string): void {
    this.note(`VIOLATION of ${guarantee}: ${text}`)
    this.violations.push(this.lines.at(-1) ?? text)
  }

  /** Records what a check throws as a violation. */
  async check(guarantee: Guarantee, check: () => Promise<unknown>): Promise<void> {
    try {
      await check()
    } catch (error) {
      this.violate(guarantee, messageOf(error))
    }
  }

  count(what: string, amount = 1): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + amount)
  }

  totals(): readonly string[] {
    const counts = [...this.#counts].map(([what, count]) => `${what}: ${count}`)
    return [...counts.sort(), `violations: ${this.violations.length}`]
  }
}

/** A command or fault of the story as one line. */
export function describeStep({ kind, afterMs: _, ...details }: Readonly<{ kind: string; afterMs?: number }>): string {
  return [kind, ...Object.entries(details).map(([key, value]) => `${key}=${String(value)}`)].join(' ')
}
