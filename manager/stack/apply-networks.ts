import type { NetworkSpec } from '../../src/api/generated/specs.ts'
import type { StackChange } from '../../src/api/generated/stacks.ts'
import { createNetwork } from '../control/network-commands.ts'
import type { StoreTx } from '../store/object-store.ts'
import { isSameContent } from '../control/same-content.ts'
import { withErrorPrefix, stackChange } from './stack-change.ts'

/** Creates a network. An existing one is not changed, because tasks use it; the result lists the differences. */
export function applyNetwork(tx: StoreTx, wanted: NetworkSpec, newId: string): StackChange {
  const name = wanted.annotations?.name ?? ''
  const existing = tx.findByName('network', name)
  if (existing === undefined) {
    withErrorPrefix(`network ${name}`, () => createNetwork(tx, newId, wanted))
    return stackChange({ kind: 'network', action: 'create', id: newId, name, after: { network: wanted } })
  }
  const other = networkDifferences(existing.spec, wanted)
  const problems =
    other.length === 0
      ? []
      : [
          `the network exists with another ${other.join(', ')}, which stays: to change it, remove the stack and ` +
            'deploy it again',
        ]
  return stackChange({ kind: 'network', action: 'none', id: existing.id, name, problems })
}

/** Settings of the request that the existing network does not have. Defaults filled in by the managers do not count. */
function networkDifferences(existing: NetworkSpec | undefined, wanted: NetworkSpec): readonly string[] {
  const subnets = (spec: NetworkSpec | undefined): readonly string[] =>
    (spec?.ipam?.configs ?? []).map(({ subnet }) => subnet)
  return [
    ...((existing?.driver?.name || 'overlay') === (wanted.driver?.name || 'overlay') ? [] : ['driver']),
    ...(existing?.internal === wanted.internal ? [] : ['"internal"']),
    ...(existing?.attachable === wanted.attachable ? [] : ['"attachable"']),
    ...(subnets(wanted).length === 0 || isSameContent(subnets(existing), subnets(wanted)) ? [] : ['subnet']),
  ]
}
