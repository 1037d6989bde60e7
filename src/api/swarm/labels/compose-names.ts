/** The names that Compose would give the container of a task. Its own name stays that of the task, as in Swarm. */
import type { Task } from '../../generated/objects.ts'
import { COMPOSE_SERVICE_LABEL, isComposeReplica, stackOf } from '../stack.ts'
import { previewIdOf } from './preview.ts'

/** PROJECT-SERVICE-N; undefined for a task that is no numbered replica of `shoal up`. */
export function replicaNameOf(task: Task): string | undefined {
  const { serviceAnnotations: service, slot } = task
  if (!isComposeReplica(task) || slot === 0) return undefined
  return `${stackOf(service)}-${service?.labels[COMPOSE_SERVICE_LABEL]}-${slot}`
}

/** That name, and `container_name`. A preview does not get the latter, which means the container of production. */
export function composeNamesOf(task: Task): readonly string[] {
  const isNamed = isComposeReplica(task) && previewIdOf(task.serviceAnnotations?.labels) === undefined
  const given = isNamed ? task.spec?.container?.host?.aliases[0] : undefined
  return [replicaNameOf(task), given].filter(name => name !== undefined)
}
