import { replicasOf } from '../../src/api/swarm/defaults.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import { WAIT_VERBS } from '../../src/api/swarm/status-messages.ts'
import { serviceMode } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { hasGivenUp, isMeantToEnd, isMet, type DependencyContext } from './condition.ts'
import { findDependencies, findDependencyPath, type FoundDependency } from './dependencies.ts'

/**
 * The services that have to be ready before the service's tasks start, as text that follows "waits for"; undefined if
 * there are none. Two services that wait for each other, as after a rollback, do not wait.
 * @param isRestart whether its version was started before: jobs that had to complete for that need not run again
 */
export function findAwaited(
  service: Service,
  options: DependencyContext & { readonly isRestart: boolean },
): string | undefined {
  const own = findDependencies(options.view, service)
  const missing = (all: readonly FoundDependency[]): readonly string[] =>
    all.flatMap(dependency => whatIsMissing(service, dependency, options) ?? [])
  const direct = missing(own.filter(({ condition }) => condition !== 'completed' || !options.isRestart))
  const awaited = direct.length > 0 || options.isRestart ? direct : missing(transitiveJobs(options.view, own))
  return awaited.length === 0 ? undefined : [...new Set(awaited)].join(' and ')
}

/**
 * The jobs that these dependencies wait for, directly or not. The old tasks of a dependency go on running while its
 * update waits for a migration, so they do not show that the migration is done.
 */
export function transitiveJobs(view: StoreView, dependencies: readonly FoundDependency[]): readonly FoundDependency[] {
  const targets = new Map(dependencies.flatMap(({ target }) => (target === undefined ? [] : [[target.id, target]])))
  const jobs: FoundDependency[] = []
  // The loop also visits the targets that it adds.
  for (const service of targets.values())
    for (const dependency of findDependencies(view, service)) {
      if (dependency.condition === 'completed') jobs.push(dependency)
      if (dependency.target !== undefined) targets.set(dependency.target.id, dependency.target)
    }
  return jobs
}

function whatIsMissing(service: Service, dependency: FoundDependency, context: DependencyContext): string | undefined {
  const { target, condition, fullName, isOptional } = dependency
  if (target === undefined) return isOptional ? undefined : `${fullName} (there is no such service yet)`
  if (isMet(condition, target, context)) return undefined
  const hasFailed = hasGivenUp(target, context.view)
  const isEmpty = serviceMode(target) === 'replicated' && replicasOf(target.spec) === 0
  if (isOptional && (hasFailed || isEmpty)) return undefined
  if (findDependencyPath(context.view, target, service) !== undefined) return undefined
  const what = `${fullName} ${WAIT_VERBS[condition]}`
  if (isEmpty) return `${what} (it has no replicas)`
  if (condition === 'completed' && !isMeantToEnd(target))
    return `${what} (it is restarted whenever it ends: set its restart condition to on-failure)`
  return hasFailed ? `${what} (it has failed)` : what
}
