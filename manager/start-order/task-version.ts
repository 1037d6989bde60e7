/**
 * A version is what a task runs. Its number does not identify it: scaling, a changed label or the rollback of a stack
 * gives the same version a new number, and replaces no task.
 */
import type { Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { haveSameTasks } from '../../src/api/swarm/last-good.ts'

export function haveSameVersion(a: Task, b: Task): boolean {
  return a.specVersion === b.specVersion || hasVersionOfSpec(a, { task: b.spec, endpoint: b.endpoint?.spec })
}

/** The placement is left out, because a task outlasts a change of it that its node satisfies. */
export function hasVersionOfSpec({ spec, endpoint }: Task, other: Pick<ServiceSpec, 'task' | 'endpoint'>): boolean {
  return haveSameTasks(
    { networks: [], task: spec && { ...spec, placement: other.task?.placement }, endpoint: endpoint?.spec },
    { networks: [], task: other.task, endpoint: other.endpoint },
  )
}
