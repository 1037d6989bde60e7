import type { Case } from './cases.ts'
import type { Observation } from './observation.ts'

/** One case through both proxies. */
export interface Outcome {
  readonly sent: Case
  readonly traefik: Observation
  readonly shoal: Observation
}

export interface Difference {
  readonly aspect: string
  readonly theirs: string | undefined
  readonly ours: string | undefined
}

/** An accepted difference. Its name begins a row in docs/reference/traefik.md, which has the reason. */
export interface Rule {
  readonly name: string
  readonly explains: (difference: Difference, outcome: Outcome) => boolean
}

/** An accepted difference of another kind: Shoal treats a request as Traefik treats a slightly different one. */
export interface Equivalence {
  readonly name: string
  /** @returns the request for Traefik, if this applies */
  readonly forTraefik: (sent: Case) => Case | undefined
}

export interface Verdict {
  readonly accepted: ReadonlySet<string>
  readonly unexplained: readonly Difference[]
}

export function judge(outcome: Outcome, rules: readonly Rule[]): Verdict {
  const { traefik, shoal } = outcome
  const accepted = new Set<string>()
  const unexplained: Difference[] = []
  for (const aspect of new Set([...traefik.keys(), ...shoal.keys()])) {
    const difference = { aspect, theirs: traefik.get(aspect), ours: shoal.get(aspect) }
    if (difference.theirs === difference.ours && aspect !== 'client.timeout') continue
    const rule = aspect === 'client.timeout' ? undefined : rules.find(({ explains }) => explains(difference, outcome))
    if (rule === undefined) unexplained.push(difference)
    else accepted.add(rule.name)
  }
  return { accepted, unexplained }
}

/** Another status or task makes all else differ, so these stand for the rest. */
export function leading(differences: readonly Difference[]): readonly Difference[] {
  const first = ['client.timeout', 'client.status', 'task.service', 'decider.service'].flatMap(name =>
    differences.filter(({ aspect }) => aspect === name),
  )
  return first.length > 0 ? first.slice(0, 1) : differences
}
