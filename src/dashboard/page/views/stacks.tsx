import type { VNode } from 'preact'
import { useAddresses } from '../../../features/ingress/page.tsx'
import { shortName } from '../../model/overview.ts'
import { stackSummaries } from '../../model/stacks.ts'
import { counted } from '../../model/words.ts'
import { linkTo, useDashboard, useHasRole } from '../dashboard.ts'
import { Heading, HealthTag, Panel, Table } from '../parts.tsx'

/** Lists the stacks, each with the health of its worst service. */
export function StacksView(): VNode {
  const stacks = stackSummaries(useDashboard().overview)
  const addressesOf = useAddresses()
  return (
    <>
      <Heading title="Stacks" text={counted(stacks.length, 'stack')}>
        {useHasRole('admin') && (
          <a class="button primary" href={linkTo('stack-file')}>
            Deploy a file…
          </a>
        )}
      </Heading>
      <Panel title="Stacks and their services">
        {stacks.length === 0 ? (
          <p class="dim">
            None. <code>shoal up</code> deploys a Compose project as a stack.
          </p>
        ) : (
          <Table isStacked label="Stacks" columns={['Stack', 'Tasks', 'Services', 'Addresses']}>
            {stacks.map(({ name, services, running, wanted, worst }) => (
              <tr key={name}>
                <th scope="row">
                  <a class="link" href={linkTo('stack', name)}>
                    {name}
                  </a>
                  <HealthTag summary={worst} />
                </th>
                <td>
                  <b>{running}</b> / {wanted}
                </td>
                <td class="dim wrap">{services.map(({ service }) => shortName(service)).join(', ')}</td>
                <td class="dim wrap">{services.flatMap(({ service }) => addressesOf(service)).join(', ')}</td>
              </tr>
            ))}
          </Table>
        )}
      </Panel>
    </>
  )
}
