import { gpuIdIn } from '../../src/api/engine/gpu-names.ts'
import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import { lastGoodOf } from '../../src/api/swarm/last-good.ts'
import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import { isOneOff } from '../../src/api/swarm/one-off.ts'
import type { GenericResource } from '../../src/api/generated/specs.ts'
import { isTaskDesired, occupiesNode } from '../../src/api/swarm/task-state.ts'
import { memoize } from '../../src/base/memoize.ts'
import { concernsTasks } from '../store/node-status.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { WRITES_PER_DECISION_MAX } from './service-plan.ts'

const MISFIT = { reason: 'assigned node no longer meets constraints', isUrgent: false }

/**
 * Evicts tasks whose node no longer meets the service's constraints, reservations or generic resources, so that the
 * orchestrator replaces them elsewhere. Leaves paused and drained nodes alone. Key: a node id.
 */
export class ConstraintEnforcer implements Reconciler {
  readonly name = 'constraint-enforcer'

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const node = view.get('node', key)
    if (node === undefined || (node.spec?.availability ?? 'active') !== 'active') return { writes: [] }
    const left = new NodeRoom(node)
    // The tasks of a service share their constraints.
    const isAllowed = memoize((service: Service) =>
      nodeMeetsConstraints(service.spec?.task?.placement?.constraints, node),
    )
    const fits = (task: Task): boolean => {
      const service = view.get('service', task.serviceId)
      return (
        (service === undefined || isAllowed(service) || meetsConstraints(service, task, node)) && left.takeIfFits(task)
      )
    }
    const changed = view
      .tasksOfNode(key)
      .filter(task => occupiesNode(task) && isTaskDesired(task) && !isOneOff(task) && !task.eviction?.isUrgent)
      .filter(task => fits(task) === (task.eviction !== undefined))
      .map(({ eviction, ...task }): Task => (eviction === undefined ? { ...task, eviction: MISFIT } : task))
    const writes = changed
      .slice(0, WRITES_PER_DECISION_MAX)
      .map(object => ({ action: 'update', kind: 'task', object }) as const)
    return changed.length > writes.length ? { writes, wakeAtMs: nowMs } : { writes }
  }

  *keys(view: StoreView): Iterable<string> {
    for (const node of view.list('node')) yield node.id
  }

  *keysOf(change: StoreChange, view: StoreView): Iterable<string> {
    // A label may change while the scheduler places a task.
    if (change.kind === 'task' && change.action === 'update' && change.object.nodeId !== change.old?.nodeId) {
      const node = view.get('node', change.object.nodeId)
      if (node !== undefined && !nodeMeetsConstraints(change.object.spec?.placement?.constraints, node)) yield node.id
    }
    // New constraints may let an evicted task stay.
    if (
      change.kind === 'service' &&
      change.action === 'update' &&
      change.object.specVersion !== change.old?.specVersion
    )
      for (const task of view.tasksOfService(change.object.id)) if (task.eviction !== undefined) yield task.nodeId
    if (change.kind === 'node' && change.action === 'update' && concernsTasks(change.object, change.old))
      yield change.object.id
  }
}

/** Until a new spec has run well, the earlier constraints suffice: the update moves the tasks safely. */
export function meetsConstraints(service: Service, task: Task, node: Node): boolean {
  const good = lastGoodOf(service)
  const isOfOtherSpec = good !== undefined && task.specVersion !== service.specVersion
  const specs = [service.spec?.task, ...(isOfOtherSpec ? [good.spec?.task ?? task.spec, task.spec] : [])]
  return specs.some(spec => nodeMeetsConstraints(spec?.placement?.constraints, node))
}

/** A node's remaining capacity while its tasks are counted in order of task id. */
class NodeRoom {
  /** False for a node without a description yet, which rejects nothing. */
  readonly #isKnown: boolean
  #nanoCpus: number
  #memoryBytes: number
  readonly #discrete = new Map<string, number>()
  readonly #named = new Set<string>()

  constructor(node: Node) {
    const resources = node.description?.resources
    this.#isKnown = resources !== undefined
    this.#nanoCpus = resources?.nanoCpus ?? 0
    this.#memoryBytes = resources?.memoryBytes ?? 0
    for (const { kind, discrete, named } of resources?.generic ?? []) {
      if (named !== undefined) this.#named.add(`${kind}/${named}`)
      else this.#discrete.set(kind, (this.#discrete.get(kind) ?? 0) + (discrete ?? 0))
    }
  }

  takeIfFits(task: Task): boolean {
    if (!this.#isKnown) return true
    const reserved = task.spec?.resources?.reservations
    const nanoCpus = reserved?.nanoCpus ?? 0
    const memoryBytes = reserved?.memoryBytes ?? 0
    if ((nanoCpus > 0 && nanoCpus > this.#nanoCpus) || (memoryBytes > 0 && memoryBytes > this.#memoryBytes))
      return false
    if (!task.genericResources.every(resource => this.#has(resource))) return false
    this.#nanoCpus -= nanoCpus
    this.#memoryBytes -= memoryBytes
    for (const { kind, discrete = 0, named } of task.genericResources) {
      if (named === undefined) this.#discrete.set(kind, (this.#discrete.get(kind) ?? 0) - discrete)
    }
    return true
  }

  #has({ kind, discrete = 0, named }: GenericResource): boolean {
    // A running task keeps its GPU while the CDI file is missing or is generated again.
    if (gpuIdIn(named) !== undefined) return true
    return named !== undefined ? this.#named.has(`${kind}/${named}`) : (this.#discrete.get(kind) ?? 0) >= discrete
  }
}
