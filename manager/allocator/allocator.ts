import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskLive, occupiesNode, stateOf } from '../../src/api/swarm/task-state.ts'
import { isSameData } from '../../src/base/same-data.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { Allocation } from './allocation.ts'
import { allocateEndpoints } from './allocate-endpoints.ts'
import { allocateNetworks } from './allocate-networks.ts'
import { allocateNodes } from './allocate-nodes.ts'
import { allocateTasks } from './allocate-tasks.ts'
import { encryptIngress } from './encrypt-ingress.ts'

const KEY = 'cluster'

/**
 * Allocates subnets, addresses and ports to networks, services, nodes and tasks. There is one key, because all share
 * the same pools: one decision serves every object that waits. Usage is computed from the objects, so freeing needs no
 * code.
 */
export class Allocator implements Reconciler {
  readonly name = 'allocator'

  keys(): Iterable<string> {
    return [KEY]
  }

  keysOf(change: StoreChange): Iterable<string> {
    return concernsAllocation(change) ? [KEY] : []
  }

  decide(view: StoreView, _key: string, nowMs: number): Decision {
    const allocation = new Allocation(view)
    allocateNetworks(allocation)
    encryptIngress(allocation)
    allocateEndpoints(allocation)
    allocateNodes(allocation, nowMs)
    const hasMore = allocateTasks(allocation, nowMs)
    const writes = allocation.writes()
    return hasMore ? { writes, wakeAtMs: nowMs } : { writes }
  }
}

/** False for most task states, which change no allocation and must cost nothing. */
function concernsAllocation(change: StoreChange): boolean {
  switch (change.kind) {
    case 'network':
    case 'service':
    case 'cluster':
      return true
    case 'node':
      return (
        change.action !== 'update' ||
        change.object.description?.capability !== change.old?.description?.capability ||
        !isSameData(change.object.description?.encryption, change.old?.description?.encryption) ||
        change.object.attachments.length === 0 ||
        change.object.attachments.length < (change.old?.attachments.length ?? 0)
      )
    case 'task':
      return change.action === 'update'
        ? concernsNode(change.object, change.old)
        : stateOf(change.object) === 'new' || change.object.networks.length > 0
    default:
      return false
  }
}

function concernsNode(task: Task, old: Task | undefined): boolean {
  if (stateOf(task) === 'new') return true
  return (
    task.networks.length > 0 &&
    (old === undefined || occupiesNode(task) !== occupiesNode(old) || isTaskLive(task) !== isTaskLive(old))
  )
}
