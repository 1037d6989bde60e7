import { badLabel, type Labels } from './label-values.ts'
import { invalidSpec } from '../validate-annotations.ts'

/**
 * Service dependencies, which set the start order. Stack files for Docker's clients can set it under `deploy.labels`.
 */
export const DEPENDS_ON_LABEL = 'shoal.depends-on'

/** Condition that a service must meet before its dependents start. */
export type DependencyCondition = 'started' | 'healthy' | 'completed'

export interface ServiceDependency {
  /** Name from the stack file, or the full one. */
  readonly name: string
  readonly condition: DependencyCondition
  /** Ignored if the service does not exist or has failed permanently. */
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
