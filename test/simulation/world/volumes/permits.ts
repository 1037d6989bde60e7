import type { Content, Lineage } from './content.ts'

/**
 * An exception to the rule that a container gets the newest data. As guarantees.md says, "you choose the data" with
 * `volume use`, a restored stack "starts on the data of its backup", and "Continuing from a copy loses later writes".
 */
export interface Permit {
  /** older: the lineages may continue from a copy. other: the data that their slots get may be any. */
  readonly allows: 'older' | 'other'
  readonly lineages: Set<Lineage>
  /** The data that the person chose. It may be older, or have begun under another name. */
  readonly chosen?: Content | undefined
  /** Nobody asked for it, so an alert must tell what was lost. */
  readonly isAutomatic?: true
  /** The person has declared that the old node is off. */
  readonly isForced?: boolean
  /** When it had certainly taken effect. */
  doneAtMs: number
}

export class Permits {
  readonly #permits = new Set<Permit>()

  add(permit: Permit): void {
    this.#permits.add(permit)
  }

  /** For a command that was refused. */
  revoke(permit: Permit): void {
    this.#permits.delete(permit)
  }

  of(lineage: Lineage): readonly Permit[] {
    return [...this.#permits].filter(({ lineages }) => lineages.has(lineage))
  }

  mayReplace(lineage: Lineage): boolean {
    return this.of(lineage).some(({ allows }) => allows === 'other')
  }

  isChosen(content: Content): boolean {
    // The chosen data may move to another node before its first container starts.
    return [...this.#permits].some(
      ({ chosen }) =>
        chosen?.lineage === content.lineage && chosen.branch === content.branch && chosen.count === content.count,
    )
  }

  /** The lineage continues with a container that was admitted at that time, so the earlier permits are used up. */
  useUp(lineage: Lineage, admittedAtMs: number): void {
    for (const { lineages, doneAtMs } of this.#permits) if (doneAtMs < admittedAtMs) lineages.delete(lineage)
  }
}
