import type { Node, Task } from '../../src/api/generated/objects.ts'
import { RESTARTING } from '../../src/api/swarm/status-messages.ts'
import { isSameData } from '../../src/base/same-data.ts'

/**
 * Whether a change of a node can affect the tasks on it. A mere registration cannot: after an election all nodes
 * register, and each loop would go through all tasks again.
 * @param old undefined if the node is new or was removed
 */
export function concernsTasks(node: Node, old: Node | undefined): boolean {
  if (old === undefined || node.status?.state === 'down' || old.status?.state === 'down') return true
  const facts = ({ status, spec, role, description }: Node): unknown => [status?.addr, spec, role, description]
  return !isSameData(facts(node), facts(old))
}

/**
 * How long operations wait for healthy nodes to find a new leader (D-962). A node takes five seconds to notice that the
 * old leader is silent.
 */
export const RECONNECT_MS = 8_000
export const RECONNECT_POLL_MS = 100

/** Whether the node has yet to register with the present leader, and is not down. */
export function isReconnecting(node: Node | undefined): boolean {
  return node?.status?.state === 'unknown' || node?.status?.state === 'disconnected'
}

/** Whether the node's daemon has announced a restart, and is still awaited. Up to 0.5.0, only a message says so. */
export function isRestarting(node: Pick<Node, 'status'> | undefined): boolean {
  const status = node?.status
  return status !== undefined && status.state !== 'down' && (status.isRestarting ?? status.message === RESTARTING)
}

/** The task as it is stored once its node is given up. */
export function orphaned(task: Task, nowMs: number, message: string): Task {
  const blank = { appliedBy: '', err: '', hostPorts: [], leaving: false }
  return {
    ...task,
    status: { ...blank, ...task.status, state: 'orphaned', timestampMs: nowMs, appliedAtMs: nowMs, message },
  }
}
