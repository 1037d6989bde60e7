import { closeSync, openSync, unlinkSync, writeFile, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import { ShoalError } from '../../../../base/errors.ts'
import type { GrepPattern } from '../../../../base/go-regexp/go-regexp-grep.ts'

const NEWLINE = 0x0a
const COLON = 0x3a
const ZERO = 0x30
/** Memory limit for grep, which builds its automaton as it reads. Some patterns would exhaust any amount of memory. */
const GREP_MEMORY_BYTES_MAX = 256 * 1024 ** 2

/** Callback for a matching line, `bytes[from, to)`, with its zero-based line number in the input. */
export type OnMatch = (line: number, bytes: Buffer, from: number, to: number) => void

export interface LineMatcher extends Disposable {
  /** Reports the matching lines in their order. Each piece of `input` ends with a line feed. */
  run(input: AsyncIterable<Buffer>, onMatch: OnMatch, signal: AbortSignal): Promise<void>
}

export const ALL_LINES: LineMatcher = {
  async run(input, onMatch) {
    let line = 0
    for await (const bytes of input)
      for (let from = 0, to = bytes.indexOf(NEWLINE); to >= 0; from = to + 1, to = bytes.indexOf(NEWLINE, from))
        onMatch(line++, bytes, from, to)
  },
  [Symbol.dispose]: () => undefined,
}

/** Matches lines with GNU grep. It runs as a separate process, so that no pattern can block the daemon. */
export class GrepMatcher implements LineMatcher {
  readonly #processes: Pick<KernelProcesses, 'run'>
  readonly #argv: readonly string[]
  /**
   * Descriptor of an unlinked file with the pattern. The pattern may be a leaked password, so it must not appear in the
   * process arguments, which every user can see.
   */
  readonly #pattern: number

  constructor({ source, ignoresCase }: GrepPattern, processes: Pick<KernelProcesses, 'run'>, folder: string) {
    const path = join(folder, 'log-pattern')
    writeFileSync(path, `${source}\n`, { encoding: 'latin1', mode: 0o600 })
    this.#pattern = openSync(path, 'r')
    unlinkSync(path)
    this.#processes = processes
    this.#argv = [
      'prlimit',
      `--as=${GREP_MEMORY_BYTES_MAX}`,
      'grep',
      ignoresCase ? '-aEni' : '-aEn',
      '-f',
      '/proc/self/fd/3',
    ]
  }

  /** @throws ShoalError `log-search-failed` (resource-exhausted) */
  async run(input: AsyncIterable<Buffer>, onMatch: OnMatch, signal: AbortSignal): Promise<void> {
    let rest: Buffer = Buffer.alloc(0)
    const onStdout = (chunk: Uint8Array): void => {
      rest = parseGrepMatches(Buffer.concat([rest, chunk]), onMatch)
    }
    const { code, stderr } = await this.#processes
      .run(this.#argv, { input, onStdout, onSpawn: raiseOomScore, signal, fd: this.#pattern, env: { LC_ALL: 'C' } })
      .finally(() => signal.throwIfAborted())
    // Exit status 1 only means that no line matched.
    if (code > 1) {
      const why = stderr.toString().trim().slice(0, 200) || `grep ended with status ${code}`
      throw new ShoalError('resource-exhausted', 'log-search-failed', `${why}; try a simpler pattern`)
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.#pattern)
  }
}

/**
 * Makes grep the OOM killer's first choice. It would otherwise inherit the daemon's protection, and tasks would be
 * killed instead.
 */
function raiseOomScore(pid: number): void {
  writeFile(`/proc/${pid}/oom_score_adj`, '1000', () => undefined)
}

/** Parses `grep -n` output and reports each match. Returns the trailing incomplete line. */
function parseGrepMatches(bytes: Buffer, onMatch: OnMatch): Buffer {
  let at = 0
  for (let end = bytes.indexOf(NEWLINE); end >= 0; at = end + 1, end = bytes.indexOf(NEWLINE, at)) {
    let number = 0
    for (; at < end && bytes[at] !== COLON; at++) number = 10 * number + (bytes[at] ?? ZERO) - ZERO
    onMatch(number - 1, bytes, at + 1, end)
  }
  return bytes.subarray(at)
}
