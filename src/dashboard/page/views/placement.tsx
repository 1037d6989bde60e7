import type { VNode } from 'preact'
import type { NodePlacement } from '../../../api/engine/placement-json.ts'
import type { Slot } from '../../model/overview.ts'
import { counted, sentence } from '../../model/words.ts'
import { linkTo, useDashboard, useGet } from '../dashboard.ts'
import { Meter, outageClass, Panel, Table } from '../parts.tsx'

const PLACEMENT_REFRESH_MS = 5_000
const NODES_MAX = 50

/** Scores how far a node is from fitting: 1 per unmet requirement, or the missing fraction of a resource. */
function shortfall({ Lacks }: NodePlacement): number {
  return Lacks.reduce((sum, { Wanted, Free = 0 }) => sum + 1 - (Wanted ? Math.max(0, Free) / Wanted : 0), 0)
}

/** What each node lacks for a pending task. */
export function Placement({ slot: { task } }: { readonly slot: Slot }): VNode {
  const { overview, nowMs } = useDashboard()
  const { value, error } = useGet(`/shoal/tasks/${task.id}/placement`, Math.floor(nowMs / PLACEMENT_REFRESH_MS))
  const nodes = value?.Nodes.toSorted((one, other) => shortfall(one) - shortfall(other)) ?? []
  const isUnplaced = nodes.length > 0 && !nodes.some(({ Fits }) => Fits)
  return (
    <>
      <article class={`answer ${outageClass(overview.services.get(task.serviceId))}`}>
        <h2>{sentence(task.error || value?.Summary || 'not scheduled yet')}</h2>
        <p>
          {error ?? 'It starts by itself as soon as it can.'}{' '}
          {isUnplaced && 'Reserve less or relax its constraints, move something else away, or add a node.'}
        </p>
      </article>
      <Panel title="What each node lacks" side="closest first">
        <Table label="Nodes" columns={['Node', 'Lacks']}>
          {nodes.slice(0, NODES_MAX).map(({ ID, Hostname, Fits, Lacks }) => (
            <tr key={ID}>
              <th scope="row">
                <a href={linkTo('node', ID)}>{Hostname}</a>
              </th>
              <td class="lacks wrap">
                {Fits && <span class="good">nothing</span>}
                {Lacks.map(({ Reason, Wanted, Free = 0 }) => (
                  <div>
                    {Wanted !== undefined && <Meter used={Math.max(0, Free) / Wanted} tone="warning" />}
                    {Reason}
                  </div>
                ))}
              </td>
            </tr>
          ))}
        </Table>
        {nodes.length > NODES_MAX && (
          <p class="legend">And {counted(nodes.length - NODES_MAX, 'node')} that lack more.</p>
        )}
      </Panel>
    </>
  )
}
