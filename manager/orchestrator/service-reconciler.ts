import { make } from '../../src/api/codec/codec.ts'
import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import { restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { fetchKey } from '../../src/api/swarm/next-images.ts'
import {
  hasStopped,
  isAtLeast,
  isStarted,
  isTerminal,
  isUnplaced,
  serviceMode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { isCuttingOver } from '../../src/api/swarm/volume/volume-state.ts'
import { assertNever } from '../../src/base/errors.ts'
import { memoize } from '../../src/base/memoize.ts'
import type { AdmissionHooks } from '../store/admission-hooks.ts'
import { concernsTasks } from '../store/node-status.ts'
import type { StoreChange, StoreView, StoreWrite } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { Dependents, findDependencies } from '../start-order/dependencies.ts'
import { volumesOfTask } from '../store/volume-records.ts'
import { membersConcernedBy } from './follow-group.ts'
import { reconcileGlobal } from './global-service.ts'
import { reconcileGlobalJob } from './global-job.ts'
import { isNodeLost } from './node-fitness.ts'
import { recordRollout } from './record-rollout.ts'
import { reconcileReplicated } from './replicated-service.ts'
import { reconcileReplicatedJob } from './replicated-job.ts'
import { followUpdates, markWaiting } from './start-in-order.ts'
import { ServicePlan, WRITES_PER_DECISION_MAX } from './service-plan.ts'
import { followsStop } from './stop-gate.ts'
import { recordVerdicts } from './task-verdicts.ts'
import { tasksOfMove } from './volume-hold.ts'

/** Cached, because thousands of nodes change after an election. */
const globalServices = memoize((services: readonly Service[]) =>
  services.filter(service => serviceMode(service) === 'global' || serviceMode(service) === 'global-job'),
)

/**
 * Creates, restarts, updates and removes the tasks of services. Key: a service id, including removed services that
 * still have tasks. One decider does all of it, so that restarts, scaling and updates never work against each other
 * (D-120).
 */
export class ServiceReconciler implements Reconciler {
  readonly name = 'orchestrator'
  readonly #hooks: readonly AdmissionHooks[]
  readonly #createId: () => string
  readonly #dependents = new Dependents()

  constructor(options: { readonly createId: () => string; readonly hooks?: readonly AdmissionHooks[] }) {
    this.#hooks = options.hooks ?? []
    this.#createId = options.createId
  }

  *keys(view: StoreView): Iterable<string> {
    for (const service of view.list('service')) yield service.id
    yield* view.servicesWithTasks().filter(id => view.get('service', id) === undefined)
  }

  *keysOf(change: StoreChange, view: StoreView): Iterable<string> {
    if (change.kind === 'service') yield change.object.id
    if (
      change.kind === 'task' &&
      change.object.serviceId !== '' &&
      (change.action === 'remove' || concernsService(view, change.object, change.old))
    ) {
      yield change.object.serviceId
    }
    if (change.kind === 'task') yield* servicesOfMove(view, change.object)
    if (change.kind === 'task' && change.old !== undefined && isStarted(change.old) && !isStarted(change.object))
      yield* servicesUsedBy(view, change.object)
    if (change.kind === 'node')
      yield* servicesOfNode(view, change.object, change.action === 'update' ? change.old : undefined)
    if (change.kind === 'volume')
      for (const name of new Set(change.object.users.map(({ service }) => service))) {
        const service = view.findByName('service', name)
        if (service !== undefined) yield service.id
      }
    for (const service of this.#waitingFor(change, view)) yield service.id
    yield* membersConcernedBy(change, view)
  }

  /** Services that wait for others, and may not have to any longer. */
  #waitingFor(change: StoreChange, view: StoreView): readonly Service[] {
    switch (change.kind) {
      case 'service':
        return this.#dependents.of(view, change.object.spec?.annotations?.name ?? '')
      case 'task':
        // Services wait only for the first task of a version that reaches a node.
        if (change.old !== undefined && !isOnNode(change.old) && isOnNode(change.object))
          return this.#dependents.all(view).filter(({ id }) => id === change.object.serviceId)
        return concernsOthers(change.object, change.action === 'remove' ? undefined : change.old)
          ? this.#dependents.of(view, change.object.serviceAnnotations?.name ?? '')
          : []
      case 'node':
        return change.object.status?.state === change.old?.status?.state ? [] : this.#dependents.all(view)
      default:
        return []
    }
  }

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const service = view.get('service', key)
    if (service === undefined) return retireTasks(view.tasksOfService(key))
    const plan = new ServicePlan({ view, service, nowMs, createId: this.#createId, hooks: this.#hooks })
    followUpdates(plan)
    recordVerdicts(plan)
    reconcile(plan)
    markWaiting(plan)
    recordRollout(plan)
    return plan.decision()
  }
}

function reconcile(plan: ServicePlan): void {
  const mode = serviceMode(plan.service)
  switch (mode) {
    case 'replicated':
      return reconcileReplicated(plan)
    case 'global':
      return reconcileGlobal(plan)
    case 'replicated-job':
      return reconcileReplicatedJob(plan)
    case 'global-job':
      return reconcileGlobalJob(plan)
    default:
      return assertNever(mode)
  }
}

/** The services that stop for a move of the task's volumes, whose turn a change of the task may bring. */
function servicesOfMove(view: StoreView, task: Task): readonly string[] {
  const move = task.volumes && volumesOfTask(view, task).find(isCuttingOver)?.move
  return move === undefined ? [] : [task, ...tasksOfMove(view, task.nodeId, move)].flatMap(each => each.serviceId || [])
}

/** The services that may have stayed on their node for a job that has now ended. */
function servicesUsedBy(
  view: StoreView,
  { serviceAnnotations: annotations, spec, jobIteration }: Task,
): readonly string[] {
  if (jobIteration === undefined && restartPolicyOf(spec?.restart).condition === 'any') return []
  // The job may have been removed, so its task's copy of the labels is read.
  const used = findDependencies(view, make('Service', { spec: { annotations } })).flatMap(
    ({ target }) => target?.id ?? [],
  )
  return used.flatMap(id => [id, ...view.tasksOfService(id).flatMap(task => servicesOfMove(view, task))])
}

/** Removes the tasks of a removed service. */
function retireTasks(tasks: readonly Task[]): Decision {
  const writes: StoreWrite[] = tasks
    .filter(task => hasStopped(task) || task.desiredState !== 'remove')
    .slice(0, WRITES_PER_DECISION_MAX)
    .map(task =>
      hasStopped(task)
        ? { action: 'remove', kind: 'task', id: task.id }
        : { action: 'update', kind: 'task', object: { ...task, desiredState: 'remove' } },
    )
  return { writes }
}

/**
 * Whether a change of a task needs a decision. Most do not: steps towards running, and first tasks of a slot. These do:
 * a changed desired state, the end of a task, a lost node, and a replacement that is new, gets ready or finds no
 * place. After updates, and for replacements, running and becoming unhealthy count too.
 */
function concernsService(view: StoreView, task: Task, old: Task | undefined): boolean {
  if (old === undefined) return task.restart !== undefined
  if (old.desiredState !== task.desiredState || isTerminal(stateOf(old)) !== isTerminal(stateOf(task))) return true
  if ((old.move === undefined) !== (task.move === undefined)) return true
  // Its volumes may have begun to move while it was placed, or no longer hold it on a drained node.
  if ((old.volumes === undefined) !== (task.volumes === undefined)) return true
  if (task.restart?.excludesPredecessor === true && old.restart?.excludesPredecessor !== true) return true
  if (task.status?.initializing !== old.status?.initializing) return true
  if (fetchKey(task.status?.fetched) !== fetchKey(old.status?.fetched)) return true
  if (task.waitsFor !== old.waitsFor && wasUpdated(view.get('service', task.serviceId))) return true
  if (task.eviction?.reason !== old.eviction?.reason) return true
  if (task.restart !== undefined && isUnplaced(task) !== isUnplaced(old)) return true
  const getsReady = isOnNode(task) !== isOnNode(old) || (stateOf(task) === 'ready' && stateOf(old) !== 'ready')
  if (getsReady && followsStop(task)) return true
  const turnsUnhealthy = task.status?.leaving === true && old.status?.leaving !== true
  if (stateOf(task) === 'running' && (stateOf(old) !== 'running' || turnsUnhealthy))
    return task.restart !== undefined || wasUpdated(view.get('service', task.serviceId))
  return old.nodeId !== task.nodeId && isNodeLost(view.get('node', task.nodeId))
}

function isOnNode(task: Task): boolean {
  return isAtLeast(stateOf(task), 'assigned')
}

/** Whether this service's dependents may be affected: a task finds no node, starts, serves, stops serving or ends. */
function concernsOthers(task: Task, old: Task | undefined): boolean {
  if (old === undefined) return true
  return (
    (stateOf(old) !== stateOf(task) && isAtLeast(stateOf(task), 'starting')) ||
    old.desiredState !== task.desiredState ||
    isUnplaced(old) !== isUnplaced(task) ||
    old.status?.leaving !== task.status?.leaving
  )
}

/** Whether tasks of two templates may run side by side, or a task that starts may end a failure. */
function wasUpdated(service: Service | undefined): boolean {
  return (
    service?.updateStatus !== undefined || service?.previousSpec !== undefined || service?.rollout?.state === 'failed'
  )
}

/** Services with a task on the node, and global ones, which may need one there. */
function servicesOfNode(view: StoreView, node: Node, old: Node | undefined): Set<string> {
  const ids = new Set<string>()
  if (concernsTasks(node, old))
    for (const { serviceId } of view.tasksOfNode(node.id)) if (serviceId !== '') ids.add(serviceId)
  for (const { id } of globalServices(view.list('service'))) ids.add(id)
  return ids
}
