import type { NetworkService } from '../../src/api/generated/dispatcher.ts'
import { patternMatcher } from '../../src/api/swarm/constraint-values.ts'
import { ISOLATION_OPTION, readReachesLabel } from '../../src/api/swarm/labels/isolation.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import type { Network } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'

const ALL_SERVICES = '*'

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
