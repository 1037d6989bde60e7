/** Keeps new kinds of objects away from old managers, which stop when they receive a kind that they do not know. */
import {
  capabilityFor,
  supports,
  UNNUMBERED_MAX,
  versionNeeded,
  withVersions,
  type Ability,
} from '../../src/api/swarm/capability.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ObjectKind, StoreTx, StoreView } from './object-store.ts'

/** Kinds that predate `Cluster.managerCapability`, with the ability that each requires. */
const LEGACY_KINDS: readonly (readonly [ObjectKind, Ability])[] = [
  ['stack', 'stacks'],
  ['volume', 'sticky-volumes'],
  ['clustervolume', 'cluster-volumes'],
]

/**
 * The current or designated managers that lack an ability. A manager that has not reported its version yet is assumed
 * to have what refuseOldManager() required. Otherwise each join would briefly disable sticky volumes and revisions.
 */
export function managersWithout(view: StoreView, ability: Ability): readonly Node[] {
  const isAssumed = capabilityFor(ability) <= Math.max(UNNUMBERED_MAX, view.cluster()?.managerCapability ?? 0)
  const lacks = (node: Node): boolean => (node.description === undefined ? !isAssumed : !supports(node, ability))
  return view.list('node').filter(node => isOrBecomesManager(node) && lacks(node))
}

export function isOrBecomesManager({ role, spec }: Node): boolean {
  return role === 'manager' || spec?.role === 'manager'
}

/**
 * Records that all managers need an ability from now on. This is permanent, because the Raft log also holds removed
 * objects.
 * @param what the subject of the message: "objects of the type alert"
 * @throws ShoalError `managers-outdated` (failed-precondition) while a manager lacks it
 */
export function requireOfManagers(tx: StoreTx, ability: Ability, what: string): void {
  const [cluster, managerCapability] = [tx.cluster(), capabilityFor(ability)]
  if ((cluster?.managerCapability ?? 0) >= managerCapability) return
  const outdated = managersWithout(tx, ability)
  if (outdated.length > 0)
    throw new ShoalError(
      'failed-precondition',
      'managers-outdated',
      `${what} need ${versionNeeded(ability)} on all managers: upgrade ${withVersions(outdated)}`,
    )
  if (cluster !== undefined) tx.update('cluster', { ...cluster, managerCapability })
}

/**
 * Refuses a new manager that could not read the cluster's state.
 * @param who the subject of the error message
 * @param capability the node's capability number; UNNUMBERED_MAX is assumed if it reports none
 * @throws ShoalError `manager-too-old` (failed-precondition)
 */
export function refuseOldManager(view: StoreView, who: string, capability = UNNUMBERED_MAX): void {
  const needed = Math.max(
    view.cluster()?.managerCapability ?? 0,
    ...LEGACY_KINDS.map(([kind, ability]) => (view.list(kind).length > 0 ? capabilityFor(ability) : 0)),
  )
  if (capability >= needed) return
  throw new ShoalError(
    'failed-precondition',
    'manager-too-old',
    `${who} cannot be a manager: the state of this cluster needs ${versionNeeded(needed)}. Upgrade the node first`,
  )
}
