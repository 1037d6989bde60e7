import type { NetworkService } from '../../src/api/generated/dispatcher.ts'
import type { Network, Task } from '../../src/api/generated/objects.ts'
import type { Annotations } from '../../src/api/generated/specs.ts'
import { patternMatcher } from '../../src/api/swarm/constraint-values.ts'
import { replicaNameOf } from '../../src/api/swarm/labels/compose-names.ts'
import { ISOLATION_OPTION, readReachesLabel } from '../../src/api/swarm/labels/network-labels.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import { originOf } from '../../src/api/swarm/one-off.ts'
import { isInScope, scopeIn, SHARED_WITH } from '../../src/api/swarm/stack-scope.ts'
import { nameInStack, stackOf } from '../../src/api/swarm/stack.ts'
import type { StoreView } from '../store/object-store.ts'

const ALL_SERVICES = '*'

/** The service's stack, and its short name inside that stack. */
export function groupOf(annotations: Annotations | undefined): Pick<NetworkService, 'group' | 'nameInGroup'> {
  const group = stackOf(annotations)
  return group === undefined ? {} : { group, nameInGroup: nameInStack(group, annotations?.name ?? '') }
}

/**
 * The aliases that all clients of a network can resolve. A stack on someone else's shared network does not publish its
 * short names, or it would get the connections for another stack's `db` whenever that service is missing.
 */
export function publicAliases(
  network: Network,
  annotations: Annotations | undefined,
  aliases: readonly string[],
): readonly string[] {
  const { nameInGroup } = groupOf(annotations)
  return isGuest(network, annotations) ? aliases.filter(alias => alias !== nameInGroup) : aliases
}

/** Compose's name for a task's container. A guest has none: `shop-prod-db-1` could be of `shop` or of `shop-prod`. */
export function publicReplicaNames(network: Network, task: Task): readonly string[] {
  const name = replicaNameOf(task)
  return name === undefined || isGuest(network, task.serviceAnnotations) ? [] : [name]
}

function isGuest(network: Network, annotations: Annotations | undefined): boolean {
  const [group, owner] = [stackOf(annotations), network.spec?.annotations]
  return group !== stackOf(owner) && isInScope(scopeIn(owner, SHARED_WITH), group)
}

/**
 * Removed services of stacks whose tasks are still stopping. They have no names for others to resolve, but hosts must
 * know that these tasks belong to the stack: otherwise their last requests to `db` would go to another stack's
 * database.
 */
export function removedServices(view: Pick<StoreView, 'get'>, tasks: readonly Task[]): NetworkService[] {
  const removed = new Map<string, NetworkService>()
  for (const task of tasks) {
    // originOf() is the id of the service whose spec the task has, also for a one-off task.
    const [serviceId, { serviceAnnotations }] = [originOf(task), task]
    if (serviceId === '' || removed.has(serviceId) || view.get('service', serviceId) !== undefined) continue
    const group = groupOf(serviceAnnotations)
    if (group.group === undefined) continue
    const name = serviceAnnotations?.name ?? ''
    removed.set(serviceId, {
      serviceId,
      name,
      virtualIp: '',
      names: [],
      backends: [],
      backends6: [],
      ports: [],
      hostIps: {},
      reaches: [],
      httpLabels: {},
      ...group,
    })
  }
  return [...removed.keys()].sort().flatMap(id => removed.get(id) ?? [])
}

/** Adds to each service of an isolated network the ids of the services that it declares to reach, or `*` for all. */
export function withReach(
  view: Pick<StoreView, 'get'>,
  network: Network,
  services: readonly NetworkService[],
): readonly NetworkService[] {
  if (network.state?.options[ISOLATION_OPTION] === undefined) return services
  return services.map(service => {
    const labels = view.get('service', service.serviceId)?.spec?.annotations?.labels ?? {}
    const names = orReason(() => readReachesLabel(labels))
    if (typeof names === 'string' || names.length === 0) return service
    if (names.includes(ALL_SERVICES)) return { ...service, reaches: [ALL_SERVICES] }
    const matches = patternMatcher(names)
    const isReached = ({ name, group, nameInGroup = '' }: NetworkService): boolean =>
      matches(name) || (group !== undefined && group === service.group && matches(nameInGroup))
    return { ...service, reaches: services.filter(isReached).map(other => other.serviceId) }
  })
}
