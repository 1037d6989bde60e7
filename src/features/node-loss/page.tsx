import type { VNode } from 'preact'
import { Panel } from '../../dashboard/page/components.tsx'
import { useDashboard, useHasRole, usePoll } from '../../dashboard/page/dashboard.ts'
import { Explanation } from '../../dashboard/page/trouble-list.tsx'
import { NO_COSTS } from './model.ts'

/** Each forecast makes the leader plan placements, and looks up host names. */
const POLL_MS = 60_000

/** What the loss of a node would cost. Only managers with a leader answer. */
export function LossPanel({ nodeId }: { readonly nodeId: string }): VNode | null {
  const path = `/shoal/nodes/${nodeId}/loss` as const
  const { value } = usePoll(useDashboard().session, useHasRole('viewer') ? path : undefined, POLL_MS)
  if (value === undefined) return null
  return (
    <Panel title="If this node is lost">
      {value.Costs.length === 0 && <p class="dim">{NO_COSTS}</p>}
      {value.Costs.map(({ Text, Remedy }) => (
        <div class="explanation" key={Text}>
          <Explanation parts={{ Cost: Text, Remedy }} />
        </div>
      ))}
    </Panel>
  )
}
