import type { VNode } from 'preact'
import { useDashboard, useHasRole, usePoll, type Polled } from '../../../dashboard/page/dashboard.ts'
import { Explanation } from '../../../dashboard/page/trouble-list.tsx'
import type { Diagnosis } from '../model.ts'

/** Nodes measure in steps of this length. */
const POLL_MS = 10_000

/** Polls what `shoal service why` shows, in the range of the charts. Only managers answer. */
export function useDiagnosis(serviceId: string): Polled<Diagnosis> {
  const { session, range } = useDashboard()
  const path = `/shoal/services/${serviceId}/why?range=${range}` as const
  return usePoll(session, useHasRole('viewer') ? path : undefined, POLL_MS)
}

export function isTroubled({ Verdict: { Cause }, Recent: { Figures } }: Diagnosis): boolean {
  if (Cause === 'unknown') return Figures.Unanswered + Figures.Errors > 0
  return Cause !== 'none'
}

/** Whether the verdict says more than the service's troubles do. */
export function namesCause({ Verdict: { Cause } }: Diagnosis): boolean {
  return !['down', 'trouble', 'none', 'unknown'].includes(Cause)
}

interface VerdictProps {
  readonly diagnosis: Diagnosis
  /** The page already says what is wrong with the service. */
  readonly isExplained: boolean
}

/** The cause of a service's slowness, and its remedy. */
export function Verdict({ diagnosis, isExplained }: VerdictProps): VNode | null {
  const { Cause, Title, Evidence, Remedy } = diagnosis.Verdict
  const addsNothing = isExplained ? !namesCause(diagnosis) : Cause === 'unknown' && !diagnosis.IsRouted
  if (addsNothing && diagnosis.UnreadNodes.length === 0) return null
  return (
    <section class={isTroubled(diagnosis) ? 'verdict troubled' : 'verdict'} aria-label="Diagnosis">
      <h2>{Title}</h2>
      <div class="explanation">
        <Explanation parts={{ Evidence, Remedy }} />
      </div>
      {diagnosis.UnreadNodes.map(({ Node, Reason }) => (
        <p class="warning">
          Not counted: {Node} {Reason}.
        </p>
      ))}
    </section>
  )
}
