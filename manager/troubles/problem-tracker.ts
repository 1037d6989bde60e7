import type { Trouble } from '../../src/api/generated/troubles.ts'
import { counted, newTrouble, someNames, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { groupBy } from '../../src/base/group-by.ts'
import { SECOND_MS, type Finding } from './finding.ts'

/** A new leader needs this long to hear from all nodes, and to see a crash loop go on. */
export const SETTLE_MS = 45 * SECOND_MS
const HOLD_MS = 10 * SECOND_MS
/** Effects get this long to end after their cause, before they count as troubles of their own. */
const LINGER_MS = 60 * SECOND_MS
const EXPLAINED_MAX = 100
/** Services wait for each other in chains. */
const CHAIN_MAX = 16

interface Entry {
  /** Without the effects in its cause. */
  readonly trouble: Trouble
  /** Absent: taken over from the last leader, and not found since. */
  readonly finding: Finding | undefined
  /** It has been listed. */
  readonly isOpen: boolean
  readonly keptUntilMs: number
  readonly explained: { readonly by: string; readonly untilMs: number } | undefined
}

/** Makes a steady list of findings: one trouble for each cause, after its grace, until its hold ends. */
export class ProblemTracker {
  #entries = new Map<string, Entry>()
  #found: ReadonlyMap<string, Finding> = new Map()

  /** @param inherited the last list of the previous leader */
  constructor(inherited: readonly Trouble[], nowMs: number) {
    for (const trouble of inherited)
      this.#entries.set(trouble.id, {
        trouble,
        finding: undefined,
        isOpen: true,
        keptUntilMs: nowMs + SETTLE_MS,
        explained: undefined,
      })
  }

  /** Whether time alone can change the list. */
  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  /** Listed, explained by another, or still in its grace. */
  has(id: string): boolean {
    return this.#entries.has(id)
  }

  /** Only held, inherited, or found to be recovering. */
  isEnding(id: string): boolean {
    const finding = this.#found.get(id)
    return finding === undefined || finding.isRecovering === true
  }

  get open(): ReadonlyMap<string, Trouble> {
    return new Map([...this.#entries].flatMap(([id, { isOpen, trouble }]) => (isOpen ? [[id, trouble] as const] : [])))
  }

  /** @returns the troubles: critical ones first, else in the order of their findings */
  update(findings: readonly Finding[], nowMs: number): readonly Trouble[] {
    const found = new Map(findings.map(finding => [troubleId(finding.kind, finding.key), finding]))
    this.#found = found
    const held = [...this.#entries].filter(
      ([id, { isOpen, keptUntilMs }]) => isOpen && !found.has(id) && nowMs < keptUntilMs,
    )
    // Causes come first, so a symptom sees the present state of its causes.
    const next = [...found].map(([id, finding]) => {
      const entry = this.#entryOf(id, finding, found, nowMs)
      this.#entries.set(id, entry)
      return [id, entry] as const
    })
    this.#entries = new Map([...next, ...held])
    const effects = groupBy(this.#entries.values(), entry => this.#rootCauseOf(entry))
    return [...this.#entries]
      .filter(([, { isOpen, explained }]) => isOpen && explained === undefined)
      .map(([id, entry]) => withEffects(entry, effects.get(id) ?? []))
      .sort((a, b) => Number(b.severity === 'critical') - Number(a.severity === 'critical'))
  }

  #entryOf(id: string, finding: Finding, found: ReadonlyMap<string, Finding>, nowMs: number): Entry {
    const before = this.#entries.get(id)
    const wasOpen = before?.isOpen === true
    const sinceMs = (wasOpen ? undefined : finding.sinceMs) ?? before?.trouble.sinceMs ?? nowMs
    // A trouble that a person knows of does not vanish behind one that is not listed.
    const mayExplain = (other: string): boolean => {
      const entry = this.#entries.get(other)
      if (finding.isSymptom !== true) return !wasOpen || entry?.isOpen === true
      const root = entry?.explained === undefined ? entry : this.#entries.get(this.#rootCauseOf(entry))
      return root?.isOpen === true && !root.trouble.isEvent
    }
    const by = finding.causedBy?.find(other => other !== id && found.has(other) && mayExplain(other))
    const lingerMs = finding.isSymptom === true ? (finding.graceMs ?? 0) : LINGER_MS
    const lingering = !wasOpen && nowMs < (before?.explained?.untilMs ?? 0) ? before?.explained : undefined
    const explained = by === undefined ? lingering : { by, untilMs: nowMs + lingerMs }
    return {
      trouble: newTrouble(finding, Math.min(sinceMs, nowMs)),
      finding,
      isOpen: wasOpen || (explained === undefined && nowMs - sinceMs >= (finding.graceMs ?? 0)),
      keptUntilMs: nowMs + (finding.holdMs ?? HOLD_MS),
      explained,
    }
  }

  /** The id of the first cause; empty for a trouble of its own. */
  #rootCauseOf({ explained }: Entry): string {
    let root = explained?.by ?? ''
    for (let steps = 0; steps < CHAIN_MAX; steps++) root = this.#entries.get(root)?.explained?.by ?? root
    return root
  }
}

function withEffects({ trouble, finding }: Entry, effects: readonly Entry[]): Trouble {
  if (finding === undefined || effects.length === 0) return trouble
  const sentences = [...groupBy(effects, effect => effect.finding?.effect)].flatMap(([label, entries]) =>
    label === undefined ? [] : `${label}: ${someNames(entries.map(nameOf))}.`,
  )
  const figure = [finding.figure, figureOf(trouble, effects)].filter(text => text).join(', ')
  const isCritical = [trouble, ...effects.map(each => each.trouble)].some(({ severity }) => severity === 'critical')
  return {
    ...newTrouble({ ...finding, figure, isCritical, cause: [finding.cause, ...sentences].join(' ') }, trouble.sinceMs),
    // Those that were listed come first, so that nobody takes them for over.
    explains: effects
      .toSorted((a, b) => Number(b.isOpen) - Number(a.isOpen))
      .slice(0, Math.max(EXPLAINED_MAX, effects.filter(({ isOpen }) => isOpen).length))
      .map(each => each.trouble.id),
  }
}

function nameOf({ trouble: { subject, figure } }: Entry): string {
  return `${subject?.name ?? ''}${figure === '' ? '' : ` (${figure})`}`
}

/** For the title of a cause: the other services that it keeps below their replicas. */
function figureOf(cause: Trouble, effects: readonly Entry[]): string {
  const short = effects.flatMap(({ trouble, finding }) =>
    finding?.isSymptom === true && trouble.subject?.id !== cause.subject?.id ? trouble : [],
  )
  const [first] = short
  if (first === undefined) return ''
  if (short.length === 1) return `${first.subject?.name} has ${first.figure}`
  const down = short.filter(({ severity }) => severity === 'critical').length
  return [
    down > 0 ? `${counted(down, 'service')} down` : [],
    down < short.length ? `${counted(short.length - down, 'service')} degraded` : [],
  ]
    .flat()
    .join(', ')
}
