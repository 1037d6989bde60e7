import type { BuildStatus, BuildTime, BuildVertex, VertexProgress } from '../../../api/generated/buildkit/control.ts'
import { groupBy } from '../../../base/group-by.ts'
import { humanSize } from '../../../base/human-size.ts'
import { hasText } from '../../../client/error-text.ts'

/** Lines of a step that are kept, to be shown when it fails. */
const TAIL_LINES = 10
/** Output without line ends is shown in pieces of this length. */
const LINE_CHARACTERS_MAX = 64 * 1024

export interface Step {
  /** Steps are numbered from 1, in the order in which they start. */
  readonly number: number
  vertex: BuildVertex
  /** The step's subtasks, such as the layers of a pull. */
  readonly tasks: Map<string, VertexProgress>
  /** The last lines of its output. */
  readonly tail: string[]
}

/** Receives step events, for an append-only display. */
export interface StepListener {
  started(step: Step): void
  /** A line of output, a warning, or a finished task. */
  logged(step: Step, line: string): void
  ended(step: Step): void
}

/** Assembles a build's steps from the daemon's status updates, which repeat data and split lines anywhere. */
export class BuildSteps {
  readonly warnings: string[] = []
  readonly #steps = new Map<string, Step>()
  readonly #partialLines = new Map<Step, { readonly decoder: InstanceType<typeof TextDecoder>; text: string }>()
  readonly #listener: StepListener | undefined

  constructor(listener?: StepListener) {
    this.#listener = listener
  }

  get all(): readonly Step[] {
    return [...this.#steps.values()]
  }

  /** Applies a status update. The listener gets all events of one step before those of the next. */
  apply({ vertexes, statuses, logs, warnings }: BuildStatus): void {
    const latest = new Map(vertexes.map(vertex => [vertex.digest, vertex]))
    const [tasksOf, logsOf] = [groupBy(statuses, ({ vertex }) => vertex), groupBy(logs, ({ vertex }) => vertex)]
    const warningsOf = groupBy(warnings, ({ vertex }) => vertex)
    const digests = [...new Set([...latest.keys(), ...tasksOf.keys(), ...logsOf.keys(), ...warningsOf.keys()])]
    const numberOf = (digest: string): number => this.#steps.get(digest)?.number ?? this.#steps.size + 1
    for (const digest of digests.sort((one, other) => numberOf(one) - numberOf(other))) {
      const before = this.#steps.get(digest)?.vertex
      const step = this.#update(latest.get(digest) ?? before)
      for (const { short } of warningsOf.get(digest) ?? []) this.#warn(step, Buffer.from(short).toString())
      if (step === undefined) continue
      if (before === undefined) this.#listener?.started(step)
      for (const task of tasksOf.get(digest) ?? []) this.#noteTask(step, task)
      for (const { data, timestamp } of logsOf.get(digest) ?? []) this.#log(step, data, timestamp)
      const { completed, error } = step.vertex
      if (completed === undefined || (before?.completed !== undefined && before.error === error)) continue
      if (this.#partialLines.get(step)?.text) this.#log(step, Buffer.from('\n'), completed)
      this.#listener?.ended(step)
    }
  }

  /** Undefined for a step that has not begun. */
  #update(vertex: BuildVertex | undefined): Step | undefined {
    if (vertex === undefined || (vertex.started ?? vertex.completed) === undefined) return undefined
    const step = this.#steps.get(vertex.digest) ?? { number: this.#steps.size + 1, vertex, tasks: new Map(), tail: [] }
    step.vertex = vertex
    this.#steps.set(vertex.digest, step)
    return step
  }

  #warn(step: Step | undefined, text: string): void {
    if (this.warnings.includes(text)) return
    this.warnings.push(text)
    if (step !== undefined) this.#listener?.logged(step, `WARN: ${text}`)
  }

  #noteTask(step: Step, task: VertexProgress): void {
    const hasJustCompleted = task.completed !== undefined && step.tasks.get(task.id)?.completed === undefined
    step.tasks.set(task.id, task)
    if (hasJustCompleted) this.#listener?.logged(step, `${taskText(task)} done`)
  }

  #log(step: Step, data: Uint8Array, time: BuildTime | undefined): void {
    const rest = this.#partialLines.get(step) ?? { decoder: new TextDecoder(), text: '' }
    this.#partialLines.set(step, rest)
    const lines = `${rest.text}${rest.decoder.decode(data, { stream: true })}`.split('\n')
    rest.text = (lines.at(-1) ?? '').length > LINE_CHARACTERS_MAX ? '' : (lines.pop() ?? '')
    const seconds = Math.max(0, msOf(time) - msOf(step.vertex.started)) / 1000
    const stamp = seconds.toFixed(seconds < 10 ? 3 : seconds < 100 ? 2 : 1)
    for (const text of lines) {
      // If a program redraws a line with carriage returns, keep only the last version.
      const line = `${stamp} ${text.replace(/\r+$/, '').split('\r').at(-1) ?? ''}`
      step.tail.push(line)
      if (step.tail.length > TAIL_LINES) step.tail.shift()
      this.#listener?.logged(step, line)
    }
  }
}

export function msOf(time: BuildTime | undefined): number {
  return time === undefined ? 0 : time.seconds * 1000 + time.nanos / 1e6
}

/** Formats a duration, such as "0.3s". @param nowMs the end time to use while it is still running */
export function timeText({ started, completed }: Pick<BuildVertex, 'started' | 'completed'>, nowMs = 0): string {
  const ms = (completed === undefined ? nowMs : msOf(completed)) - msOf(started ?? completed)
  return `${(Math.max(0, ms) / 1000).toFixed(1)}s`
}

export function taskText({ id, current, total }: VertexProgress): string {
  if (total > 0) return `${id} ${humanSize(current, 4)} / ${humanSize(total, 4)}`
  return current > 0 ? `${id} ${humanSize(current, 4)}` : id
}

/** Steps that were stopped because another one has failed are no failures themselves. */
export function outcomeOf({ error, cached }: BuildVertex): 'CANCELED' | 'ERROR' | 'CACHED' | 'DONE' {
  if (error !== '') return hasText(error, 'buildCanceled') ? 'CANCELED' : 'ERROR'
  return cached ? 'CACHED' : 'DONE'
}
