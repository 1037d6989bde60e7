import { gpuIdIn } from '../../src/api/engine/gpu-names.ts'
import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import { lastGoodOf } from '../../src/api/swarm/last-good.ts'
import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import { isOneOff } from '../../src/api/swarm/one-off.ts'
import type { GenericResource } from '../../src/api/generated/specs.ts'
import { EVICTED, isTaskDesired, occupiesNode } from '../../src/api/swarm/task-state.ts'
import { memoize } from '../../src/base/memoize.ts'
import { concernsTasks } from '../store/node-changes.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { WRITES_PER_DECISION_MAX } from './service-plan.ts'

/**
 * Rejects tasks whose node no longer meets the service's constraints, reservations or generic resources, so that the
 * orchestrator replaces them elsewhere. Leaves paused and drained nodes alone. Key: a node id.
 */
export class ConstraintEnforcer implements Reconciler {
  readonly name = 'constraint-enforcer'

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const node = view.get('node', key)
    if (node === undefined || (node.spec?.availability ?? 'active') !== 'active') return { writes: [] }
    const left = new NodeRoom(node)
    // The tasks of a service share their constraints.
    const isAllowed = memoize((owner: Service | Task) => meetsConstraints(owner, node))
    const misfits = view
      .tasksOfNode(key)
      .filter(task => occupiesNode(task) && isTaskDesired(task) && !isOneOff(task))
      .filter(task => !isAllowed(view.get('service', task.serviceId) ?? task) || !left.takeIfFits(task))
    const writes = misfits
      .slice(0, WRITES_PER_DECISION_MAX)
      .map(task => ({ action: 'update', kind: 'task', object: rejected(task, nowMs) }) as const)
    return misfits.length > writes.length ? { writes, wakeAtMs: nowMs } : { writes }
  }

  *keys(view: StoreView): Iterable<string> {
    for (const node of view.list('node')) yield node.id
  }

  *keysOf(change: StoreChange): Iterable<string> {
    if (change.kind === 'node' && change.action === 'update' && concernsTasks(change.object, change.old))
      yield change.object.id
  }
}

/** Until a new spec has run well, the constraints of the last good one suffice: the update moves the tasks safely. */
function meetsConstraints(owner: Service | Task, node: Node): boolean {
  if ('serviceId' in owner) return nodeMeetsConstraints(owner.spec?.placement?.constraints, node)
  const good = lastGoodOf(owner)?.spec?.task
  const specs = [owner.spec?.task, ...(good === undefined ? [] : [good])]
  return specs.some(spec => nodeMeetsConstraints(spec?.placement?.constraints ?? [], node))
}

function rejected(task: Task, nowMs: number): Task {
  const status = task.status ?? { hostPorts: [], leaving: false, appliedBy: '' }
  return {
    ...task,
    status: {
      ...status,
      state: 'rejected',
      timestampMs: nowMs,
      appliedAtMs: nowMs,
      message: EVICTED,
      err: 'assigned node no longer meets constraints',
    },
  }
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
