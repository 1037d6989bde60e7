import type { PlannedService } from './service-needs.ts'
import { mountsOf } from './service-specs.ts'

export interface ServiceGroup {
  readonly stacks: readonly string[]
  readonly services: readonly PlannedService[]
  /** Why several stacks are one group: "shop and blog share the network proxy". */
  readonly ties: readonly string[]
}

/**
 * Groups stacks that share a network, a volume or a writable host path. An overlay network cannot span both clusters,
 * and data must not have a writer in each.
 */
export function groupServices(services: readonly PlannedService[]): readonly ServiceGroup[] {
  const users = new Map<string, Set<string>>()
  for (const service of services)
    for (const resource of shareableResources(service))
      users.set(resource, (users.get(resource) ?? new Set()).add(service.stack))
  const shared = [...users].filter(([, stacks]) => stacks.size > 1)
  const left = new Set(services.map(({ stack }) => stack).sort())
  const groups: ServiceGroup[] = []
  for (const first of left) {
    const stacks = new Set([first])
    // Iteration of a Set includes what is added meanwhile, and skips what is deleted.
    for (const stack of stacks) {
      left.delete(stack)
      for (const [, others] of shared) if (others.has(stack)) for (const other of others) stacks.add(other)
    }
    groups.push({
      stacks: [...stacks].sort(),
      services: services.filter(({ stack }) => stacks.has(stack)),
      ties: shared
        .filter(([, others]) => [...others].some(other => stacks.has(other)))
        .map(([resource, others]) => `${[...others].sort().join(' and ')} share ${resource}`),
    })
  }
  return groups
}

function shareableResources({ networks, volumes, paths, spec }: PlannedService): readonly string[] {
  const bound = mountsOf(spec).flatMap(({ Source = '' }) => /\/volumes\/([^/]+)\/_data(\/|$)/.exec(Source)?.[1] ?? [])
  return [
    ...networks.map(({ Name = '' }) => `the network ${Name}`),
    ...[...volumes, ...bound].map(name => `the volume ${name}`),
    ...paths.map(path => `the host path ${path}`),
  ]
}
