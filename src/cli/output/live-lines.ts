import { printableLine } from '../../base/text/printable.ts'
import type { CliContext } from '../cli-context.ts'

/** Progress lines: rewritten in place on a terminal, elsewhere printed at each change. */
export class LiveLines {
  readonly #context: Pick<CliContext, 'stdout' | 'progressNotes'>
  readonly #quiet: boolean
  #shown: readonly string[] = []

  constructor(context: Pick<CliContext, 'stdout' | 'progressNotes'>, quiet: boolean) {
    this.#context = context
    this.#quiet = quiet
  }

  show(progress: readonly string[]): void {
    if (this.#quiet) return
    const { stdout, progressNotes } = this.#context
    const given = [...progress, ...(progressNotes?.() ?? [])]
    // Lines that have scrolled off the screen cannot be rewritten.
    const height = stdout.isTTY === true ? Math.max(2, (stdout.rows || 24) - 1) : Infinity
    const fitting =
      given.length > height ? [...given.slice(0, height - 1), `and ${given.length - height + 1} more`] : given
    const lines = fitting.map(printableLine)
    if (stdout.isTTY === true) {
      const up = this.#shown.length === 0 ? '' : `\u001b[${this.#shown.length}A`
      const width = Math.max(20, (stdout.columns || 80) - 1)
      stdout.write(`${up}${lines.map(line => `\r\u001b[2K${line.slice(0, width)}\n`).join('')}\u001b[J`)
    } else {
      const before = new Set(this.#shown.map(withoutSeconds))
      for (const line of lines) if (!before.has(withoutSeconds(line))) stdout.write(`${line}\n`)
    }
    this.#shown = lines
  }
}

/** Removes a count of seconds, so that a line is not printed again when only that count has changed. */
function withoutSeconds(line: string): string {
  return line.replace(/\d+ (s|(more )?seconds)\b/, '')
}
