/**
 * The interfaces of `shoal up` have changed in 0.5.0 and 0.6.0. A service keeps those that it was deployed with until
 * its owner changes it, because a program that binds to eth0 would otherwise lose its peers at its next restart.
 */
import type { LinkLayout, Service, Task } from '../../src/api/generated/objects.ts'
import type { Annotations, ServiceSpec, TaskSpec } from '../../src/api/generated/specs.ts'
import { isComposeService, STACK_IMAGE_LABEL } from '../../src/api/swarm/stack.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { isAtLeast } from '../../src/base/host-needs.ts'
import { sha256Hex } from '../../src/system/sha256.ts'
import type { ObjectStore, StoreView } from '../store/object-store.ts'

type Note = Pick<Service, 'linkLayout' | 'linkLayoutVersion'>

/** The value of Service.linkLayout for a new service. Without it, the next leader would take it for an older one. */
export function firstLinkLayout({ annotations }: ServiceSpec): Note {
  return isComposeService(annotations) ? { linkLayout: 'single' } : {}
}

/** The value of Task.linkLayout for a new task of the service. */
export function linkLayoutOf({ spec, linkLayout = 'single', linkLayoutVersion }: Service): Pick<Task, 'linkLayout'> {
  if (!isComposeService(spec?.annotations)) return {}
  const isKept = linkLayout !== 'single' && linkLayoutVersion === versionOf(spec?.annotations, spec?.task)
  return { linkLayout: isKept ? linkLayout : 'single' }
}

/**
 * Notes the layout of each service that an earlier version has deployed. Call it before the leader takes statuses and
 * registrations, since they erase the signs.
 */
export async function noteLinkLayouts(store: ObjectStore): Promise<void> {
  const view = store.view()
  const unnoted = view.list('service').filter(isUnnoted)
  const notes = unnoted.map(service => [service.id, noteOf(view, service)] as const)
  for (const [id, note] of notes)
    await store.update(tx => {
      const service = tx.get('service', id)
      if (service !== undefined) tx.update('service', { ...service, ...note })
    })
}

function isUnnoted({ spec, linkLayout }: Service): boolean {
  return isComposeService(spec?.annotations) && linkLayout === undefined
}

function noteOf(view: StoreView, { id, spec }: Service): Note {
  const tasks = view.tasksOfService(id)
  // It came under `shoal up` after the upgrade.
  if (tasks.some(({ linkLayout }) => linkLayout === 'single')) return { linkLayout: 'single' }
  const old = tasks.find(predatesServingTimes)
  if (old !== undefined) return { linkLayout: 'docker', linkLayoutVersion: versionOf(old.serviceAnnotations, old.spec) }
  const hasServedSince = tasks.some(({ servingSinceMs }) => servingSinceMs !== undefined)
  const linkLayout: LinkLayout = !hasServedSince && hasManagerBefore(view, '0.5.0') ? 'docker' : 'separate'
  return { linkLayout, linkLayoutVersion: versionOf(spec?.annotations, spec?.task) }
}

/** Whether the task runs, and was started under 0.4.0 or earlier: later leaders store when a task began to serve. */
function predatesServingTimes(task: Task): boolean {
  return stateOf(task) === 'running' && task.servingSinceMs === undefined && task.linkLayout === undefined
}

/** The last leader is among the managers, and cannot have reported a later version yet. */
function hasManagerBefore(view: StoreView, version: string): boolean {
  return view
    .list('node')
    .some(({ role, description }) => role === 'manager' && !isAtLeast(description?.engineVersion ?? version, version))
}

/**
 * A digest of what only the owner changes, unlike the spec's version. It outlasts restarts, rotations and image
 * updates, and a rollback returns to it.
 */
function versionOf(annotations: Annotations | undefined, task: TaskSpec | undefined): string {
  const { command = [], args = [], env = [] } = task?.container ?? {}
  return sha256Hex(JSON.stringify([annotations?.labels[STACK_IMAGE_LABEL], command, args, env.toSorted()]))
}
