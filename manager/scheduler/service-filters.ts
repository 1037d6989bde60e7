import type { Service, Task } from '../../src/api/generated/objects.ts'
import type { Constraint } from '../../src/api/swarm/parse-constraint.ts'
import { onNodes, type Filter, type Surroundings } from './filter.ts'
import type { NodeLoad } from './node-load.ts'
import { constraintsAboutServices, isNear, type AntiAffinity } from './service-constraints.ts'

/** One filter for each constraint on services, and one for all services that keep away from this one. */
export function createServiceFilters(task: Task, surroundings: Surroundings): readonly Filter[] {
  const filters = constraintsAboutServices(task.spec?.placement?.constraints).map(constraint =>
    createServiceFilter(constraint, task, surroundings),
  )
  const others = surroundings.services.keepingAwayFrom(task)
  return others.length === 0 ? filters : [...filters, keptAwayFilter(others, surroundings)]
}

export function createServiceFilter(constraint: Constraint, task: Task, surroundings: Surroundings): Filter {
  const ids = surroundings.services.idsOf(constraint, task)
  return isNear(constraint)
    ? affinityFilter(constraint, ids, task, surroundings)
    : antiAffinityFilter(constraint, ids, surroundings)
}

function affinityFilter(
  { text, within }: Constraint,
  ids: readonly string[],
  task: Task,
  { neighbours, services }: Surroundings,
): Filter {
  const isAnywhere = (): boolean => ids.some(id => neighbours.total(id) > 0)
  // The first task of a service with affinity to itself can go to any node.
  const isSelfAffinity = ids.includes(task.serviceId)
  return {
    name: 'services',
    isFit: load => ids.some(id => neighbours.count(load, within, id) > 0) || (isSelfAffinity && !isAnywhere()),
    explain: count => {
      const sentence = onNodes(`${text} not satisfied on`)(count)
      if (ids.length === 0) return `${sentence}: there is no such service`
      const cycle = isAnywhere() ? [] : services.affinityCycleOf(task.serviceId, id => neighbours.total(id) > 0)
      const [first] = cycle
      return first === undefined ? sentence : `${sentence}: ${[...cycle, first].map(nameOf).join(' waits for ')}`
    },
    lacks: () => [{ reason: `${text}: no such task there` }],
  }
}

function antiAffinityFilter(
  { text, within }: Constraint,
  ids: readonly string[],
  { neighbours }: Surroundings,
): Filter {
  return {
    name: 'services',
    isFit: load => !ids.some(id => neighbours.count(load, within, id) > 0),
    explain: onNodes(`${text} not satisfied on`),
    lacks: () => [{ reason: `${text}: there is such a task there` }],
  }
}

function keptAwayFilter(others: readonly AntiAffinity[], { neighbours }: Surroundings): Filter {
  const objecting = (load: NodeLoad): readonly AntiAffinity[] =>
    others.filter(({ service, constraint }) => neighbours.count(load, constraint.within, service.id) > 0)
  return {
    name: 'services',
    isFit: load => objecting(load).length === 0,
    explain: onNodes('kept away by other services on'),
    lacks: load =>
      objecting(load).map(({ service, constraint }) => ({
        reason: `${nameOf(service)} is there, with ${constraint.text}`,
      })),
  }
}

function nameOf(service: Service): string {
  return service.spec?.annotations?.name ?? service.id
}
