import {
  failureEvents,
  newestEvents,
  nodeEvents,
  resourceEvents,
  serviceEvents,
} from '../../src/api/dashboard/event-rows.ts'
import type { EventRow, NodeRow, RowChanges, TaskRow } from '../../src/api/dashboard/live.ts'
import { nodeRow, serviceRow, taskRow } from '../../src/api/dashboard/rows.ts'
import type { ManagerStatus, Node, Task } from '../../src/api/generated/objects.ts'
import { restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { isTaskDirty } from '../orchestrator/task-dirty.ts'
import type { StoreChange, StoreChanges, StoreView } from '../store/object-store.ts'
import { isCrash } from '../store/verdict.ts'
import { hasFinished } from '../troubles/replica-count.ts'

/** Rows that are converted in one turn of the event loop, and sent in one message. */
const CHUNK_ROWS = 2_000

/** Raft status by node id. */
export type ManagerStatuses = ReadonlyMap<string, ManagerStatus>

/** Yields all rows, and the events of `history`, in chunks. */
export function* allRows(
  view: StoreView,
  history: readonly StoreChanges[],
  managers: ManagerStatuses,
): Iterable<RowChanges> {
  const tasks = view.list('task')
  // Task failure events come from the stored tasks, which are kept for longer than `history`.
  const events = [...tasks.flatMap(failureEvents), ...eventsOf(history).filter(({ kind }) => kind !== 'task')]
  yield { reset: true, events: newestEvents(events) }
  for (const part of chunks(view.list('node'))) yield { nodes: nodeRows(part, managers) }
  for (const part of chunks(view.list('service'))) yield { services: part.map(serviceRow) }
  for (const part of chunks(tasks)) yield { tasks: taskRows(view, part) }
}

/**
 * Yields, in chunks, the rows that `history` touched, as they are in `view`.
 * @param nodeIds further nodes, whose raft status has changed
 */
export function* changedRows(
  view: StoreView,
  history: readonly StoreChanges[],
  { managers, nodeIds }: { readonly managers: ManagerStatuses; readonly nodeIds: readonly string[] },
): Iterable<RowChanges> {
  const ids = { node: new Set(nodeIds), service: new Set<string>(), task: new Set<string>() }
  for (const { changes } of history)
    for (const change of changes) {
      if (change.kind === 'node' || change.kind === 'service' || change.kind === 'task')
        ids[change.kind].add(change.object.id)
      for (const { id } of affectedTasks(view, change)) ids.task.add(id)
    }
  const removed: string[] = []
  const present = <T>(wanted: ReadonlySet<string>, get: (id: string) => T | undefined): T[] => {
    const found: T[] = []
    for (const id of wanted) {
      const object = get(id)
      if (object === undefined) removed.push(id)
      else found.push(object)
    }
    return found
  }
  const nodes = present(ids.node, id => view.get('node', id))
  const services = present(ids.service, id => view.get('service', id))
  const [first = [], ...rest] = chunks(present(ids.task, id => view.get('task', id)))
  const events = newestEvents(eventsOf(history))
  if (nodes.length + services.length + first.length + removed.length + events.length === 0) return
  const tasks = taskRows(view, first)
  yield { nodes: nodeRows(nodes, managers), services: services.map(serviceRow), tasks, removed, events }
  for (const part of rest) yield { tasks: taskRows(view, part) }
}

/** A new spec changes which of the service's tasks are current. */
function affectedTasks(view: StoreView, change: StoreChange): readonly Task[] {
  return change.kind === 'service' && change.object.specVersion !== change.old?.specVersion
    ? view.tasksOfService(change.object.id)
    : []
}

function eventsOf(history: readonly StoreChanges[]): EventRow[] {
  const events: EventRow[] = []
  for (const { changes, atMs } of history) for (const change of changes) events.push(...eventsOfChange(change, atMs))
  return events
}

function eventsOfChange(change: StoreChange, atMs: number): readonly EventRow[] {
  switch (change.kind) {
    case 'task':
      return change.action === 'remove' || stateOf(change.old ?? {}) === stateOf(change.object)
        ? []
        : failureEvents(change.object)
    case 'service':
      return serviceEvents(change, atMs)
    case 'node':
      return nodeEvents(change, atMs)
    case 'network':
    case 'secret':
    case 'config':
      return resourceEvents(change.kind, change, atMs)
    case 'cluster':
    case 'stack':
    case 'volume':
    case 'clustervolume':
    case 'resource':
      return []
  }
}

function nodeRows(nodes: readonly Node[], managers: ManagerStatuses): NodeRow[] {
  return nodes.map(node => nodeRow(node, managers.get(node.id)))
}

/** Omits tasks without a service, such as those that only attach a container to a network. */
function taskRows(view: StoreView, tasks: readonly Task[]): TaskRow[] {
  return tasks
    .filter(task => task.serviceId !== '')
    .map(task => {
      const service = view.get('service', task.serviceId)
      if (service === undefined) return taskRow(task, false)
      const hasExitedEarly =
        stateOf(task) === 'complete' &&
        !hasRuns(service) &&
        !hasFinished(view, service, task) &&
        (!isRestarted(task) || isCrash(service, task))
      return taskRow(task, !isTaskDirty(service, task, view.get('node', task.nodeId)), hasExitedEarly)
    })
}

function isRestarted({ spec }: Task): boolean {
  return restartPolicyOf(spec?.restart).condition === 'any'
}

function* chunks<T>(all: readonly T[]): Iterable<readonly T[]> {
  for (let at = 0; at < all.length; at += CHUNK_ROWS) yield all.slice(at, at + CHUNK_ROWS)
}
