/** Shows the progress of a stack's services, with one line for each. */
import type { CliContext } from '../cli-context.ts'
import { printableLine } from '../../base/text/printable.ts'
import { LiveLines } from '../output/live-lines.ts'
import type { Verdict } from '../service/judge.ts'
import { MONITOR_NOTE } from '../service/service-progress.ts'

const LISTED_SERVICES_MAX = 10
/** Without a terminal, a step that every start takes is printed only if it lasts this long. */
const ROUTINE_MS = 3_000
/** A state that returns after this long is news again. */
const FORGET_MS = 30_000

/** `changes`: only the services that are not as they should be already. `plain`: every step, also on a terminal. */
export type ProgressMode = 'all' | 'changes' | 'plain' | 'quiet'

type Shown = Omit<Verdict, 'service' | 'failure' | 'wait' | 'isPaused'>

/** On a terminal each line changes in place. Elsewhere a line is printed when something has happened. */
export class StackProgress {
  readonly #context: Pick<CliContext, 'stdout' | 'clock' | 'progressNotes'>
  readonly #mode: ProgressMode
  readonly #live: LiveLines
  readonly #listed = new Set<string>()
  /** For each line of the last poll: since when it has been there, and whether it was printed. */
  #lines = new Map<string, { readonly sinceMs: number; readonly isPrinted: boolean }>()
  /** When each printed line was last true. It is not repeated while a replica goes round the same states. */
  readonly #printed = new Map<string, number>()

  constructor(context: Pick<CliContext, 'stdout' | 'clock' | 'progressNotes'>, mode: ProgressMode) {
    this.#context = context
    this.#mode = mode
    this.#live = new LiveLines(context, false)
  }

  /** @param changed the names of the services that the deployment has changed */
  show(all: readonly Shown[], changed: readonly string[]): void {
    if (this.#mode === 'quiet') return
    for (const { name, state, hasNoTask } of all)
      if (this.#mode !== 'changes' || state !== 'succeeded' || hasNoTask || changed.includes(name))
        this.#listed.add(name)
    const rows = summarized(all.filter(({ name }) => this.#listed.has(name)))
    if (this.#context.stdout.isTTY === true && this.#mode !== 'plain') this.#live.show(rows.map(lineOf))
    else this.#log(rows)
  }

  #log(rows: readonly Shown[]): void {
    const { stdout, clock, progressNotes } = this.#context
    const nowMs = clock.monotonicMs()
    const notes = (progressNotes?.() ?? []).map(text => ({ text, isRoutine: false, isEnd: false }))
    const lines = rows.map(row => {
      const isEnd = row.state === 'succeeded' || row.state === 'held'
      return { text: lineOf(row), isRoutine: row.isRoutine && !isEnd, isEnd }
    })
    const before = this.#lines
    this.#lines = new Map()
    for (const { text, isRoutine, isEnd } of [...lines, ...notes]) {
      const { sinceMs = nowMs, isPrinted = false } = before.get(text) ?? {}
      const isKnown = nowMs - (this.#printed.get(text) ?? -Infinity) < FORGET_MS
      const isNews = (isEnd || !isKnown) && (!isRoutine || nowMs - sinceMs >= ROUTINE_MS)
      const isDue = !isPrinted && (isNews || this.#mode === 'plain')
      this.#lines.set(text, { sinceMs, isPrinted: isPrinted || isDue })
      if (isDue || isPrinted || isKnown) this.#printed.set(text, nowMs)
      if (isDue) stdout.write(`${printableLine(text)}\n`)
    }
  }
}

/** A large stack gets a total, and lines only for the services that are not done. */
function summarized(all: readonly Shown[]): readonly Shown[] {
  const sorted = all.toSorted((one, other) => (one.name < other.name ? -1 : 1))
  if (all.length <= LISTED_SERVICES_MAX) return sorted
  const pending = sorted.filter(({ state, hasNoTask }) => state !== 'succeeded' || hasNoTask)
  const counts = { name: 'Services', done: all.length - pending.length, wanted: all.length, old: 0 }
  const state = pending.length === 0 ? 'succeeded' : 'running'
  return [{ ...counts, state, note: '', isRoutine: true, isCompleted: false, hasNoTask: false }, ...pending]
}

function lineOf({ name, state, done, wanted, old, note, isCompleted, hasNoTask }: Shown): string {
  const count = `${name}: ${Math.min(done, wanted)} of ${wanted}`
  if (state === 'held') return `${count}, paused`
  if (state === 'succeeded') return `${count}, ${isCompleted ? 'completed' : hasNoTask ? 'no node runs it' : 'done'}`
  const isMonitored = note === '' && state === 'running' && done >= wanted && old === 0
  const detail = isMonitored ? MONITOR_NOTE : note
  return `${count}${old > 0 ? ` updated, ${old} old running` : ''}${detail === '' ? '' : ` (${detail})`}`
}
