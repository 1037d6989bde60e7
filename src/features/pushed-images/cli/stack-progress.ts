import type { BuildStatus } from '../../../api/generated/buildkit/control.ts'
import type { Timer } from '../../../base/clock.ts'
import { openProgress, type Progress } from '../../../cli/build/progress/open-progress.ts'
import { reportFailure } from '../../../cli/build/progress/report-failure.ts'
import { failureOf } from '../../../cli/build/solve.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import { FoldedBuildProgress, hasRun, withLabel } from './folded-progress.ts'

/** Delay after which progress is shown even if no step has run, as during a context upload or an image pull. */
const DISPLAY_DELAY_MS = 1500

/** One display for all builds of a stack. */
export interface BuildDisplay extends Disposable {
  /** Adds a build's status update to the display. @param label the prefix that identifies this build's steps */
  show(label: string, status: BuildStatus): void
  /** Ends the display with the failed step's last output and its location in the Dockerfile. */
  fail(error: unknown): void
  succeed(images: readonly string[]): void
}

export function openBuildDisplay(context: CliContext, mode: 'folded' | 'plain' | 'quiet' | undefined): BuildDisplay {
  const isFolded = mode === 'folded' && (context.environment['BUILDKIT_PROGRESS'] || 'auto') === 'auto'
  return isFolded ? new FoldedBuildProgress(context) : new StackBuildProgress(context, mode)
}

/** Shows every step, as `shoal build` does. Unless it is `plain`, it stays empty as long as everything is cached. */
class StackBuildProgress implements BuildDisplay {
  readonly #context: CliContext
  readonly #progress: Progress
  readonly #timer: Timer
  /** Status updates buffered while the display is hidden; undefined once it is shown. */
  #buffered: BuildStatus[] | undefined = []
  #hasEnded = false

  constructor(context: CliContext, mode: 'folded' | 'plain' | 'quiet' | undefined) {
    this.#context = context
    const progress = mode === 'quiet' ? 'none' : mode === 'plain' ? mode : undefined
    this.#progress = openProgress(context, { progress, quiet: false })
    if (mode === 'plain') this.#startDisplay()
    this.#timer = context.clock.after(DISPLAY_DELAY_MS, () => this.#startDisplay())
  }

  show(label: string, given: BuildStatus): void {
    const status = withLabel(label, given)
    if (status.vertexes.some(hasRun) || status.logs.length > 0) this.#startDisplay()
    if (this.#buffered === undefined) this.#progress.show(status)
    else this.#buffered.push(status)
  }

  succeed(): void {
    this[Symbol.dispose]()
  }

  fail(error: unknown): void {
    this.#startDisplay()
    this[Symbol.dispose]()
    reportFailure(this.#context, failureOf(error), this.#progress.steps)
  }

  [Symbol.dispose](): void {
    this.#timer.cancel()
    if (this.#buffered === undefined && !this.#hasEnded) this.#progress.end()
    this.#hasEnded = true
  }

  #startDisplay(): void {
    const held = this.#buffered ?? []
    this.#buffered = undefined
    for (const status of held) this.#progress.show(status)
  }
}
