import type { Trouble } from '../../src/api/generated/troubles.ts'
import { counted, newTrouble, someNames, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { groupBy } from '../../src/base/group-by.ts'
import { SECOND_MS, type Finding } from './finding.ts'

/** Time that a new leader needs to hear from all nodes, and to see whether a crash loop continues. */
export const SETTLE_MS = 45 * SECOND_MS
/** Default hold time: how long a trouble stays listed after it was last detected. */
const HOLD_MS = 10 * SECOND_MS
/** How long effects may outlast their root cause before they are listed as separate troubles. */
const LINGER_MS = 60 * SECOND_MS
const EXPLAINED_MAX = 100
/** Maximum length of a chain of causes. Chains arise from services that wait for each other. */
const CHAIN_MAX = 16

interface Entry {
  /** The trouble, before its effects are appended to its cause text. */
  readonly trouble: Trouble
  /** The latest finding; undefined if inherited from the previous leader and not detected since. */
  readonly finding: Finding | undefined
  readonly wasListed: boolean
  readonly keptUntilMs: number
  /** The id of the trouble that causes this one, and until when this one stays folded into it. */
  readonly explained: { readonly by: string; readonly untilMs: number } | undefined
}

/**
 * Debounces findings into a stable list with one trouble per root cause. A trouble is listed from the end of its grace
 * period until its hold time has passed.
 */
export class TroubleTracker {
  #entries = new Map<string, Entry>()
  #found: ReadonlyMap<string, Finding> = new Map()
  #lastMs: number

  /** @param inherited the last list of the previous leader */
  constructor(inherited: readonly Trouble[], nowMs: number) {
    this.#lastMs = nowMs
    for (const trouble of inherited)
      this.#entries.set(trouble.id, {
        trouble,
        finding: undefined,
        wasListed: true,
        keptUntilMs: nowMs + SETTLE_MS,
        explained: undefined,
      })
  }

  /** Whether no trouble is tracked, so that the list cannot change by time alone. */
  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  /** Whether the trouble is tracked: listed, folded into its cause, or still in its grace period. */
  has(id: string): boolean {
    return this.#entries.has(id)
  }

  /** Whether the trouble is probably over: recovering, or no longer detected and only held or inherited. */
  isEnding(id: string): boolean {
    const finding = this.#found.get(id)
    return finding === undefined || finding.isRecovering === true
  }

  /** The tracked troubles that are or were listed, by id. */
  get open(): ReadonlyMap<string, Trouble> {
    return new Map(
      [...this.#entries].flatMap(([id, { wasListed, trouble }]) => (wasListed ? [[id, trouble] as const] : [])),
    )
  }

  /** The troubles that the last evaluation has detected, and that will be listed if they outlast their grace period. */
  get pending(): readonly Trouble[] {
    return [...this.#entries].flatMap(([id, { trouble, finding, wasListed, explained }]) =>
      wasListed || explained !== undefined || finding?.graceMs === Infinity || this.isEnding(id) ? [] : trouble,
    )
  }

  /** Applies one evaluation. @returns the listed troubles: critical ones first, then in the order of the findings */
  update(findings: readonly Finding[], nowMs: number): readonly Trouble[] {
    const found = new Map(findings.map(finding => [troubleId(finding.kind, finding.key), finding]))
    this.#found = found
    if (nowMs < this.#lastMs) this.#setBack(this.#lastMs - nowMs)
    this.#lastMs = nowMs
    const held = [...this.#entries].filter(
      ([id, { wasListed, keptUntilMs, finding }]) =>
        (wasListed || finding?.mayFlap === true) && !found.has(id) && nowMs < keptUntilMs,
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
      .filter(([, { wasListed, explained }]) => wasListed && explained === undefined)
      .map(([id, entry]) => withEffects(entry, effects.get(id) ?? []))
      .sort((a, b) => Number(b.severity === 'critical') - Number(a.severity === 'critical'))
  }

  /** Follows a clock that was set back. A trouble would otherwise be held until the old time comes again. */
  #setBack(byMs: number): void {
    for (const [id, { keptUntilMs, explained, ...entry }] of this.#entries)
      this.#entries.set(id, {
        ...entry,
        keptUntilMs: keptUntilMs - byMs,
        explained: explained && { ...explained, untilMs: explained.untilMs - byMs },
      })
  }

  #entryOf(id: string, finding: Finding, found: ReadonlyMap<string, Finding>, nowMs: number): Entry {
    const before = this.#entries.get(id)
    const wasListedBefore = before?.wasListed === true
    const sinceMs = (wasListedBefore ? undefined : finding.sinceMs) ?? before?.trouble.sinceMs ?? nowMs
    // A trouble that users already know of must not be hidden behind a cause that is not listed.
    const mayExplain = (other: string): boolean => {
      const entry = this.#entries.get(other)
      if (finding.isSymptom !== true) return !wasListedBefore || entry?.wasListed === true
      const root = entry?.explained === undefined ? entry : this.#entries.get(this.#rootCauseOf(entry))
      return root?.wasListed === true && !root.trouble.isEvent
    }
    const by = finding.causedBy?.find(other => other !== id && found.has(other) && mayExplain(other))
    const lingerMs = finding.isSymptom === true ? (finding.graceMs ?? 0) : LINGER_MS
    const lingering = !wasListedBefore && nowMs < (before?.explained?.untilMs ?? 0) ? before?.explained : undefined
    const explained = by === undefined ? lingering : { by, untilMs: nowMs + lingerMs }
    return {
      trouble: newTrouble(finding, Math.min(sinceMs, nowMs)),
      finding,
      wasListed: wasListedBefore || (explained === undefined && nowMs - sinceMs >= (finding.graceMs ?? 0)),
      keptUntilMs: nowMs + (finding.holdMs ?? HOLD_MS),
      explained,
    }
  }

  /** The id of the root cause; empty if no other trouble explains this entry. */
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
  const figure = [finding.figure, affectedServicesText(trouble, effects)].filter(text => text).join(', ')
  const isCritical = [trouble, ...effects.map(each => each.trouble)].some(({ severity }) => severity === 'critical')
  return {
    ...newTrouble({ ...finding, figure, isCritical, cause: [finding.cause, ...sentences].join(' ') }, trouble.sinceMs),
    // Effects that were already listed come first, so that truncation does not make them look resolved.
    explains: effects
      .toSorted((a, b) => Number(b.wasListed) - Number(a.wasListed))
      .slice(0, Math.max(EXPLAINED_MAX, effects.filter(({ wasListed }) => wasListed).length))
      .map(each => each.trouble.id),
  }
}

function nameOf({ trouble: { subject, figure } }: Entry): string {
  return `${subject?.name ?? ''}${figure === '' ? '' : ` (${figure})`}`
}

/** Text for a root cause's title that says which other services are down or degraded because of it. */
function affectedServicesText(cause: Trouble, effects: readonly Entry[]): string {
  const affectedServices = effects.flatMap(({ trouble, finding }) =>
    finding?.isSymptom === true && trouble.subject?.id !== cause.subject?.id ? trouble : [],
  )
  const [first] = affectedServices
  if (first === undefined) return ''
  if (affectedServices.length === 1) return `${first.subject?.name} has ${first.figure}`
  const down = affectedServices.filter(({ severity }) => severity === 'critical').length
  return [
    down > 0 ? `${counted(down, 'service')} down` : [],
    down < affectedServices.length ? `${counted(affectedServices.length - down, 'service')} degraded` : [],
  ]
    .flat()
    .join(', ')
}
