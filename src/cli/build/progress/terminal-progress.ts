import type { Timer } from '../../../base/clock.ts'
import { plainOutput } from '../../../base/text/printable.ts'
import type { CliContext } from '../../cli-context.ts'
import { LiveLines } from '../../output/live-lines.ts'
import { msOf, outcomeOf, taskText, timeText, type BuildSteps, type Step } from './build-steps.ts'

const REDRAW_MS = 100
const OUTPUT_LINES = 6

/** Progress on a terminal: a line for each step, and below those that run, their last output. */
export class TerminalProgress {
  readonly #context: Pick<CliContext, 'clock'>
  readonly #terminal: CliContext['stdout']
  readonly #steps: BuildSteps
  readonly #lines: LiveLines
  readonly #startedMs: number
  /** How far the daemon's clock is behind the local one, estimated from the steps' start times. */
  #lagMs = Infinity
  #timer: Timer | undefined

  constructor(context: Pick<CliContext, 'clock' | 'stderr'>, steps: BuildSteps) {
    this.#context = context
    this.#terminal = context.stderr
    this.#steps = steps
    this.#lines = new LiveLines({ stdout: context.stderr }, false)
    this.#startedMs = context.clock.monotonicMs()
  }

  /**
   * Call after each status update: refines the clock lag estimate, and starts the periodic redraw if it is not running.
   */
  changed(): void {
    const { clock } = this.#context
    for (const { vertex } of this.#steps.all) this.#lagMs = Math.min(this.#lagMs, clock.nowMs() - msOf(vertex.started))
    this.#timer ??= clock.after(REDRAW_MS, () => {
      // Lines that have scrolled off could not be drawn again.
      const room = Math.max(2, (this.#terminal.rows || 24) - 2)
      this.#lines.show([this.#heading(), ...this.#fitted(room)])
      this.#timer = undefined
      this.changed()
    })
  }

  end(): void {
    this.#timer?.cancel()
    this.#lines.show([this.#heading(), ...this.#steps.all.flatMap(step => this.#linesOf(step))])
  }

  /** Ends the display, and leaves nothing of it on the screen. */
  erase(): void {
    this.#timer?.cancel()
    this.#lines.show([])
  }

  #heading(): string {
    const { all } = this.#steps
    const seconds = (this.#context.clock.monotonicMs() - this.#startedMs) / 1000
    const ended = all.filter(({ vertex }) => vertex.completed !== undefined)
    return `[+] Building ${seconds.toFixed(1)}s (${ended.length}/${all.length})`
  }

  /** At most `room` lines of the steps. The oldest finished steps are dropped first. */
  #fitted(room: number): readonly string[] {
    const blocks = this.#steps.all.map(step => ({ step, lines: this.#linesOf(step) }))
    let excess = blocks.reduce((sum, { lines }) => sum + lines.length, 0) - room
    const kept = blocks.filter(({ step, lines }) => {
      if (excess <= 0 || step.vertex.completed === undefined) return true
      excess -= lines.length
      return false
    })
    return kept.flatMap(({ lines }) => lines).slice(-room)
  }

  #linesOf({ vertex, tasks, tail }: Step): readonly string[] {
    const nowMs = this.#context.clock.nowMs() - this.#lagMs
    const width = Math.max(20, (this.#terminal.columns || 80) - 1)
    const row = (text: string, time: string): string => {
      const room = width - time.length - 1
      return `${` => ${plainOutput(text)}`.slice(0, room).padEnd(room)} ${time}`
    }
    const outcome = outcomeOf(vertex)
    return [
      row(`${outcome === 'DONE' ? '' : `${outcome} `}${vertex.name}`, timeText(vertex, nowMs)),
      ...[...tasks.values()].map(task => row(`=> ${taskText(task)}`, timeText(task, nowMs))),
      ...(vertex.completed === undefined ? tail.slice(-OUTPUT_LINES) : []).map(line => ` => => # ${plainOutput(line)}`),
    ]
  }
}
