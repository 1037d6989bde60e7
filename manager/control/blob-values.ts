/** Which value of a secret or config a service gets, after that has got a new one (D-831). */
import type { Service } from '../../src/api/generated/objects.ts'
import type { ServiceSpec, TaskSpec } from '../../src/api/generated/specs.ts'
import { haveSameTasks, lastGoodOf } from '../../src/api/swarm/last-good.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { hasStopped, isJobMode, serviceMode, stateOf } from '../../src/api/swarm/task-state.ts'
import { isMeantToEnd, isMigration } from '../start-order/condition.ts'
import { isEarlierVersion, referencesOf, type BlobKind, type BlobReference } from '../store/blob-versions.ts'
import type { StoreView } from '../store/object-store.ts'
import { nameOf } from '../store/stack-objects.ts'
import { isUpToDate } from './is-up-to-date.ts'

/**
 * Whether an update takes the newest values: it does if that replaces no task that would otherwise stay. Scaling and
 * labels replace none, nor does a placement that the tasks satisfy.
 */
export function takesNewestValues(service: Service, next: ServiceSpec): boolean {
  const { spec } = service
  if (isJobMode(serviceMode(service)) || spec?.replicated?.replicas === 0) return true
  return !haveSameTasks(spec, { ...next, task: next.task && { ...next.task, placement: spec?.task?.placement } })
}

/** The id of the version of a secret or config that a spec has. */
export function versionIn(
  spec: ServiceSpec | undefined,
  { kind, name }: Omit<BlobReference, 'id'>,
): string | undefined {
  return referencesOf(spec?.task).find(each => each.kind === kind && each.name === name)?.id
}

/**
 * The version that a rollback gives a service in place of one that was rotated out: the one that it last ran well with.
 * So a rotation that has worked is never undone, and one that breaks the service is.
 */
export function provenVersion(
  view: StoreView,
  service: Service | undefined,
  reference: Omit<BlobReference, 'id'>,
): string | undefined {
  const good = service && (lastGoodOf(service)?.spec ?? service.spec)
  const { kind, name } = reference
  return (view.get(kind, versionIn(good, reference) ?? '') ?? view.findByName(kind, name))?.id
}

/** The secrets and configs of which a spec has an old value, as "secret db-password". */
export function oldValuesIn(view: StoreView, spec: TaskSpec | undefined): readonly string[] {
  return [...new Set(oldReferences(view, spec).map(({ kind, name }) => `${kind} ${name}`))]
}

function oldReferences(view: StoreView, spec: TaskSpec | undefined): readonly BlobReference[] {
  return referencesOf(spec).filter(({ kind, id }) => {
    const blob = view.get(kind, id)
    return blob !== undefined && isEarlierVersion(blob)
  })
}

/** Whether new tasks would repeat the service's work, as of a job, a migration, or a command that has completed. */
export function wouldRunAgain(view: StoreView, service: Service): boolean {
  if (!isMeantToEnd(service)) return false
  if (isJobMode(serviceMode(service)) || service.schedule !== undefined || isMigration(view, service)) return true
  return view
    .tasksOfService(service.id)
    .some(task => stateOf(task) === 'complete' && isUpToDate(service, task, view.get('node', task.nodeId)))
}

/**
 * By the name of a secret or config: the services that run with an old value, or would start a task with one. Each has
 * the name of its stack, or ''.
 */
export function outdatedServices(view: StoreView, kind: BlobKind): ReadonlyMap<string, Record<string, string>> {
  const outdated = new Map<string, Record<string, string>>()
  if (!view.list(kind).some(isEarlierVersion)) return outdated
  for (const service of view.list('service')) {
    const ofSpec = oldReferences(view, service.spec?.task)
    const ofTasks = view
      .tasksOfService(service.id)
      .flatMap(task => (hasStopped(task) ? [] : oldReferences(view, task.spec)))
    const stack = stackOf(service.spec?.annotations) ?? ''
    for (const each of ofSpec.length > 0 && !wouldRunAgain(view, service) ? [...ofSpec, ...ofTasks] : ofTasks)
      if (each.kind === kind) outdated.set(each.name, { ...outdated.get(each.name), [nameOf(service)]: stack })
  }
  return outdated
}
