/**
 * Containers of `shoal up` have had Compose's interface names since 0.5.0. A service that runs with Docker's keeps
 * them until its owner changes it, because a program that binds to eth0 would lose its peers at its next restart.
 */
import type { Service, Task } from '../../src/api/generated/objects.ts'
import type { Annotations, TaskSpec } from '../../src/api/generated/specs.ts'
import { isComposeService, STACK_IMAGE_LABEL } from '../../src/api/swarm/stack.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { sha256Hex } from '../../src/system/sha256.ts'
import type { ObjectStore } from '../store/object-store.ts'

/** The value of Task.composeLinks for a new task of the service. */
export function composeLinksOf({ spec, dockerLinksVersion }: Service): Pick<Task, 'composeLinks'> {
  if (!isComposeService(spec?.annotations)) return {}
  const isKept = dockerLinksVersion !== undefined && dockerLinksVersion === versionOf(spec?.annotations, spec?.task)
  return { composeLinks: !isKept }
}

/**
 * Notes which version of each service runs with Docker's names. Call it before the leader takes statuses, since the
 * next one erases the sign.
 */
export async function noteDockerLinks(store: ObjectStore): Promise<void> {
  const unnoted = store.view().list('service').filter(isUnnoted)
  for (const { id } of unnoted) {
    const task = store.view().tasksOfService(id).find(predatesComposeLinks)
    if (task === undefined) continue
    const dockerLinksVersion = versionOf(task.serviceAnnotations, task.spec)
    await store.update(tx => {
      const service = tx.get('service', id)
      if (service !== undefined) tx.update('service', { ...service, dockerLinksVersion })
    })
  }
}

function isUnnoted({ spec, dockerLinksVersion }: Service): boolean {
  return isComposeService(spec?.annotations) && dockerLinksVersion === undefined
}

/** Whether the task runs, and was started under 0.4.0 or earlier: later leaders store when a task began to serve. */
function predatesComposeLinks(task: Task): boolean {
  return stateOf(task) === 'running' && task.servingSinceMs === undefined && task.composeLinks === undefined
}

/**
 * A digest of what only the owner changes, unlike the spec's version. It outlasts restarts, rotations and image
 * updates, and a rollback returns to it.
 */
function versionOf(annotations: Annotations | undefined, task: TaskSpec | undefined): string {
  const { command = [], args = [], env = [] } = task?.container ?? {}
  return sha256Hex(JSON.stringify([annotations?.labels[STACK_IMAGE_LABEL], command, args, env.toSorted()]))
}
