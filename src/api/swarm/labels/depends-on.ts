import type { Annotations } from '../../generated/specs.ts'
import { isComposeService, stackOf } from '../stack.ts'
import { invalidSpec } from '../validate-annotations.ts'
import { badLabel, orReason, type Labels } from './label-values.ts'

/**
 * Service dependencies, which set the start order. Stack files for Docker's clients can set it under `deploy.labels`.
 */
export const DEPENDS_ON_LABEL = 'shoal.depends-on'

/** Condition that a service must meet before its dependents start. */
export type DependencyCondition = 'started' | 'healthy' | 'completed'

export interface ServiceDependency {
  /** The service's name, with or without the stack prefix. */
  readonly name: string
  readonly condition: DependencyCondition
  /** Whether the dependency is ignored when its service does not exist or has failed permanently. */
  readonly isOptional: boolean
  /** Updates of the service restart its dependents. */
  readonly restarts: boolean
}

/** Includes the names from Compose files. */
const CONDITIONS: Readonly<Record<string, DependencyCondition>> = {
  started: 'started',
  healthy: 'healthy',
  completed: 'completed',
  service_started: 'started',
  service_healthy: 'healthy',
  service_completed_successfully: 'completed',
}
const NAME = /^[\w.-]+$/

/**
 * Reads a service's dependencies: `db:healthy,migrate:completed:optional`.
 * @throws ShoalError `invalid-spec` for a malformed label
 */
export function readDependsOnLabel(labels: Labels): readonly ServiceDependency[] {
  const text = labels[DEPENDS_ON_LABEL]
  if (text === undefined) return []
  return text
    .split(',')
    .map(part => part.trim())
    .filter(part => part !== '')
    .map(part => readDependency(labels, part))
}

function readDependency(labels: Labels, part: string): ServiceDependency {
  const [name = '', ...marks] = part.split(':').map(each => each.trim())
  if (!NAME.test(name)) throw badLabel(labels, DEPENDS_ON_LABEL, 'a list of services such as db:healthy,cache:started')
  const words = new Set(marks.map(mark => mark.toLowerCase()))
  const [isOptional, restarts] = [words.delete('optional'), words.delete('restart')]
  const [word = 'started', ...more] = words
  const condition = CONDITIONS[word]
  if (condition === undefined)
    throw invalidSpec(
      `label ${DEPENDS_ON_LABEL}: "${word}" in "${part}" is none of started, healthy, completed, optional and restart`,
    )
  if (more.length > 0)
    throw invalidSpec(`label ${DEPENDS_ON_LABEL}: "${part}" has several conditions; name the service once for each`)
  return { name, condition, isOptional, restarts }
}

/**
 * The services or tasks to stop first, in reverse `depends_on` order (`shoal up` only): the ones that no other depends
 * on. Empty only if `all` is.
 */
export function firstToStop<T>(all: readonly T[], serviceOf: (each: T) => Annotations | undefined): readonly T[] {
  const needed = new Set(all.flatMap(each => dependenciesOf(serviceOf(each))))
  const withoutDependents = all.filter(each => !needed.has(serviceOf(each)?.name ?? ''))
  // Tasks of different versions can form a dependency cycle. Then all stop together.
  return withoutDependents.length > 0 ? withoutDependents : all
}

function dependenciesOf(service: Annotations | undefined): readonly string[] {
  const found = isComposeService(service) ? orReason(() => readDependsOnLabel(service?.labels ?? {})) : []
  return typeof found === 'string' ? [] : found.map(({ name }) => `${stackOf(service)}_${name}`)
}
