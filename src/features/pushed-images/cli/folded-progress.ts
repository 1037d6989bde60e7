/** The builds of `shoal up`. Their steps matter while they run and if they fail, so a success leaves one line. */
import type { BuildStatus, BuildVertex } from '../../../api/generated/buildkit/control.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import type { Timer } from '../../../base/clock.ts'
import { plainOutput } from '../../../base/text/printable.ts'
import { BuildSteps, type Step } from '../../../cli/build/progress/build-steps.ts'
import { openProgress } from '../../../cli/build/progress/open-progress.ts'
import { reportFailure } from '../../../cli/build/progress/report-failure.ts'
import { TerminalProgress } from '../../../cli/build/progress/terminal-progress.ts'
import { failureOf } from '../../../cli/build/solve.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'

/** Matches the name of a Dockerfile step other than FROM, such as "[build 2/5] RUN make". */
const DOCKERFILE_STEP = /^\[[^\]]*\d+\/\d+\] (?!FROM )/i
/** In a log, a step is named once it has run for one to two of these intervals. */
const SLOW_STEP_MS = 3_000
/** A log gets a running step's latest output this often, since CI services end jobs that are silent for long. */
const SIGN_OF_LIFE_MS = 60_000
/** The most output that is kept for the log of a failed build. The oldest goes first. */
const KEPT_BYTES_MAX = 8 * 2 ** 20

export class FoldedBuildProgress implements Disposable {
  readonly #context: CliContext
  readonly #startedMs: number
  readonly #steps = new BuildSteps()
  readonly #terminal: TerminalProgress | undefined
  /** Without a terminal: the updates so far, which are printed in full if the build fails. */
  readonly #kept: BuildStatus[] = []
  #keptBytes = 0
  /** The index of the oldest update that still has its output. */
  #oldest = 0
  /** When the log is next told of each running step. */
  readonly #dueMs = new Map<Step, number>()
  #timer: Timer | undefined
  #hasEnded = false

  constructor(context: CliContext) {
    this.#context = context
    this.#startedMs = context.clock.monotonicMs()
    const isTerminal = context.stderr.isTTY === true && context.environment['TERM'] !== 'dumb'
    this.#terminal = isTerminal ? new TerminalProgress(context, this.#steps) : undefined
    if (!isTerminal) this.#logSlowSteps()
  }

  show(label: string, given: BuildStatus): void {
    const status = withLabel(label, given)
    this.#steps.apply(status)
    if (this.#terminal === undefined) this.#keep(status)
    else this.#terminal.changed()
  }

  /** A build whose steps were all cached leaves no line. */
  succeed(images: readonly string[]): void {
    this.#end()
    this.#terminal?.erase()
    if (!this.#steps.all.some(({ vertex }) => hasRun(vertex))) return
    const seconds = (this.#context.clock.monotonicMs() - this.#startedMs) / 1000
    printError(this.#context, `Built ${someNames([...new Set(images)])} in ${seconds.toFixed(1)}s`)
    for (const warning of this.#steps.warnings) printError(this.#context, `WARNING: ${warning}`)
  }

  fail(error: unknown): void {
    this[Symbol.dispose]()
    reportFailure(this.#context, failureOf(error), this.#steps)
  }

  /** Unfolds a build that has not succeeded. */
  [Symbol.dispose](): void {
    if (this.#hasEnded) return
    this.#end()
    if (this.#steps.all.length > 0) this.#terminal?.end()
    const log = openProgress(this.#context, { progress: 'plain', quiet: false })
    for (const status of this.#kept) log.show(status)
    log.end()
  }

  #end(): void {
    this.#hasEnded = true
    this.#timer?.cancel()
  }

  #keep(status: BuildStatus): void {
    const bytesOf = ({ logs }: BuildStatus): number => logs.reduce((sum, { data }) => sum + data.length, 0)
    this.#kept.push(status)
    for (this.#keptBytes += bytesOf(status); this.#keptBytes > KEPT_BYTES_MAX; this.#oldest++) {
      const oldest = this.#kept[this.#oldest] as BuildStatus
      this.#keptBytes -= bytesOf(oldest)
      this.#kept[this.#oldest] = { ...oldest, logs: [] }
    }
  }

  #logSlowSteps(): void {
    const { clock } = this.#context
    const nowMs = clock.monotonicMs()
    for (const step of this.#steps.all.filter(({ vertex }) => vertex.completed === undefined)) {
      const dueMs = this.#dueMs.get(step)
      if (dueMs !== undefined && nowMs < dueMs) continue
      this.#dueMs.set(step, dueMs === undefined ? nowMs : nowMs + SIGN_OF_LIFE_MS)
      const output = step.tail.length === 0 ? '' : `: ${step.tail.at(-1)}`
      if (dueMs !== undefined) printError(this.#context, plainOutput(`Building ${step.vertex.name}${output}`))
    }
    this.#timer = clock.after(SLOW_STEP_MS, () => this.#logSlowSteps())
  }
}

/** Puts the label of a build before the names of its steps. */
export function withLabel(label: string, status: BuildStatus): BuildStatus {
  const vertexes = status.vertexes.map(vertex => ({
    ...vertex,
    name: vertex.name.startsWith('[') ? `[${label} ${vertex.name.slice(1)}` : `[${label}] ${vertex.name}`,
  }))
  return { ...status, vertexes }
}

/** Whether this is a step of the Dockerfile that has ended, and was not cached. */
export function hasRun({ name, completed, cached }: BuildVertex): boolean {
  return completed !== undefined && !cached && DOCKERFILE_STEP.test(name)
}
