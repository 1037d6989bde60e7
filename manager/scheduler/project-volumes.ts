/**
 * The services of a Compose file that share volumes, directly or through each other, have to run on one node. They
 * start one after the other, so the first new volume must go where the last service can use it.
 */
import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import type { Node, Service } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'
import { tiedServices } from '../store/groups/service-groups.ts'

export interface TiedServices {
  /** The names of the sticky volumes of all services in the group. */
  readonly volumes: readonly string[]
  /** Whether a node meets the constraints of all these services. */
  readonly suits: (node: Node) => boolean
}

/**
 * The services that share volumes with this one. Undefined if there are none, or if no node suits them all; tasks that
 * cannot start then report why.
 */
export function tiedTo(view: StoreView, service: Service): TiedServices | undefined {
  const { services, volumes } = tiedServices(view.list('service'), service)
  if (services.length === 1) return undefined
  const suits = (node: Node): boolean =>
    services.every(({ spec }) => nodeMeetsConstraints(spec?.task?.placement?.constraints, node))
  return view.list('node').some(suits) ? { volumes, suits } : undefined
}
