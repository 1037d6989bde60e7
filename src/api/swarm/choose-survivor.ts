import type { LogEndResponse, SurveyedManager } from '../generated/recovery.ts'

/** How to recover a cluster, decided by the ends of its managers' logs. */
export type SurvivorChoice =
  /** More than half of the voters respond: they can elect a leader, or have one. */
  | { readonly kind: 'has-quorum'; readonly answering: number; readonly voters: number }
  /** Quorum is lost. `newest` has every entry that the other responding managers have. */
  | { readonly kind: 'recover'; readonly newest: SurveyedManager; readonly answering: number; readonly voters: number }
  | { readonly kind: 'nobody'; readonly voters: number }

/**
 * Selects the survivor with the newest log, as Raft compares logs (paper, 5.4.1): by the last entry's term, then by its
 * index. A learner wins only if it is newer than all voters.
 */
export function chooseSurvivor(managers: readonly SurveyedManager[]): SurvivorChoice {
  const voters = managers.filter(({ member }) => member?.learner !== true).length
  const answering = managers.filter(({ member, logEnd }) => member?.learner !== true && logEnd !== undefined).length
  const newest = managers
    .filter(({ logEnd }) => logEnd !== undefined)
    .toSorted(
      (a, b) =>
        compareLogs(b.logEnd, a.logEnd) || Number(a.member?.learner === true) - Number(b.member?.learner === true),
    )[0]
  if (newest === undefined) return { kind: 'nobody', voters }
  return answering > voters / 2
    ? { kind: 'has-quorum', answering, voters }
    : { kind: 'recover', newest, answering, voters }
}

function compareLogs(a: LogEndResponse | undefined, b: LogEndResponse | undefined): number {
  return (a?.lastTerm ?? 0) - (b?.lastTerm ?? 0) || (a?.lastIndex ?? 0) - (b?.lastIndex ?? 0)
}
