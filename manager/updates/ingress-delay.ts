/**
 * Holds an update while ingress nodes are late in sending requests to its new tasks. Their monitor period would
 * otherwise pass without a response, and a version that answers only with errors would count as good.
 */
import type { Node, Service } from '../../src/api/generated/objects.ts'
import { supports } from '../../src/api/swarm/capability.ts'
import { isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import { isTaskDesired, isTaskServing } from '../../src/api/swarm/task-state.ts'
import { FIRST_RESPONSES_MS } from '../orchestrator/update-gates.ts'
import type { StoreView } from '../store/object-store.ts'
import { servingSinceMs } from '../store/verdict.ts'

/** Nodes that have a new task within this time are not late, and cost no write. */
const LATE_MS = 2_000
/** A node that never reports holds an update for this long. */
const DELAY_MS_MAX = 30_000

/** Whether the node's last report names one of the tasks. */
type HasReported = (nodeId: string, taskNames: readonly string[]) => boolean

/** The state of one update. */
export class IngressDelay {
  readonly startedAtMs: number | undefined
  /** When the update may go on; undefined until all nodes have reported a new task. */
  #endMs: number | undefined

  constructor({ updateStatus }: Service) {
    this.startedAtMs = updateStatus?.startedAtMs
  }

  holds(view: StoreView, service: Service, hasReported: HasReported, nowMs: number): boolean {
    if (this.#endMs !== undefined) return nowMs < this.#endMs
    const fresh = view
      .tasksOfService(service.id)
      .filter(({ restart }) => restart?.byUpdate === true && restart.updateStartedAtMs === this.startedAtMs)
      .filter(task => isTaskServing(task) && isTaskDesired(task))
    if (fresh.length === 0) return false
    const servedMs = nowMs - fresh.reduce((ms, task) => Math.min(ms, servingSinceMs(task) ?? nowMs), nowMs)
    const names = fresh.map(({ annotations }) => annotations?.name ?? '')
    const isLate = servedMs >= LATE_MS
    if (servedMs >= DELAY_MS_MAX) this.#endMs = nowMs
    else if (view.list('node').every(node => !reportsTasks(view, node) || hasReported(node.id, names)))
      this.#endMs = nowMs + (isLate ? FIRST_RESPONSES_MS : 0)
    return isLate && nowMs < (this.#endMs ?? Infinity)
  }
}

/** Whether the node serves the ingress, and reports new tasks even before they have answered a request. */
function reportsTasks(view: StoreView, node: Node): boolean {
  const serves = node.status?.state === 'ready' && !node.description?.httpProblem
  return serves && isIngressNode(view.cluster(), node) && supports(node, 'reported-tasks')
}
