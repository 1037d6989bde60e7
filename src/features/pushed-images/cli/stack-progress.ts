import type { BuildStatus } from '../../../api/generated/buildkit/control.ts'
import type { Timer } from '../../../base/clock.ts'
import { openProgress, type Progress } from '../../../cli/build/progress/open-progress.ts'
import { reportFailure } from '../../../cli/build/progress/report-failure.ts'
import { failureOf } from '../../../cli/build/solve.ts'
import type { CliContext } from '../../../cli/cli-context.ts'

/** Delay after which progress is shown even if no step has run, as during a context upload or an image pull. */
const DISPLAY_DELAY_MS = 1500
/** Matches the name of a Dockerfile step other than FROM, such as "[build 2/5] RUN make". */
const DOCKERFILE_STEP = /^\[[^\]]*\d+\/\d+\] (?!FROM )/i

/** One display for all builds of a stack. It stays empty as long as everything is cached. */
export class StackBuildProgress implements Disposable {
  readonly #context: CliContext
  readonly #progress: Progress
  readonly #timer: Timer
  /** Status updates buffered while the display is hidden; undefined once it is shown. */
  #buffered: BuildStatus[] | undefined = []
  #hasEnded = false

  constructor(context: CliContext, isQuiet: boolean) {
    this.#context = context
    this.#progress = openProgress(context, { progress: isQuiet ? 'none' : undefined, quiet: false })
    this.#timer = context.clock.after(DISPLAY_DELAY_MS, () => this.#startDisplay())
  }

  /** Adds a build's status update to the display. @param label the prefix that identifies this build's steps */
  show(label: string, given: BuildStatus): void {
    const vertexes = given.vertexes.map(vertex => ({
      ...vertex,
      name: vertex.name.startsWith('[') ? `[${label} ${vertex.name.slice(1)}` : `[${label}] ${vertex.name}`,
    }))
    const hasRun = vertexes.some(({ name, completed, cached }) => completed && !cached && DOCKERFILE_STEP.test(name))
    if (hasRun || given.logs.length > 0) this.#startDisplay()
    if (this.#buffered === undefined) this.#progress.show({ ...given, vertexes })
    else this.#buffered.push({ ...given, vertexes })
  }

  /** Ends the display with the failed step's last output and its location in the Dockerfile. */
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
