import type { Filters } from '../../api/engine/filters.ts'
import type { NodesPlan, NodesPlanRequest } from '../../api/engine/placement-json.ts'
import type { Network, Task } from '../../api/generated/objects.ts'
import { TASK_STATE_NUMBERS } from '../../api/swarm/task-state.ts'
import { ShoalError } from '../../base/errors.ts'
import { printableLine } from '../../base/text/printable.ts'
import { nodeSpecFromJson } from '../convert/node.ts'
import { placementToJson } from '../convert/placement.ts'
import { parseFilters, withWords } from '../convert/filters.ts'
import { control, lookup } from '../convert/rpc-error.ts'
import { taskToJson } from '../convert/task.ts'
import { NODES_PLAN } from '../json/swarm-shapes.ts'
import { array, json } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { ControlBackend } from './control-backend.ts'
import type { LoggedTasks } from './logged-tasks.ts'

export type TasksBackend = Pick<ControlBackend, 'get' | 'list' | 'explainPlacement' | 'forecastNodes'>

const TASK_STATES = Object.keys(TASK_STATE_NUMBERS)
const FILTERS = ['id', 'label', 'name', 'node', 'service', 'desired-state', 'runtime', '_up-to-date']

export function taskRoutes(backend: TasksBackend, logged: LoggedTasks): readonly Route[] {
  return [
    route('GET', '/tasks', async ({ query, signal }) => {
      const filters = withWords(parseFilters(query.text('filters'), FILTERS), 'desired-state', TASK_STATES)
      // Clients assume that every listed task is a container.
      // Asked at once, they share a frame and a confirmation of the leader.
      const [, tasks, networks] = await Promise.all([
        checkRefs(backend, filters, signal),
        control(backend.list('task', { runtime: ['container'], ...filters }, signal)),
        networksById(backend, signal),
      ])
      return array(tasks, task => taskToJson(withPrintableError(task), networks))
    }),
    route('GET', '/tasks/{id}', async ({ params, signal }) => {
      const id = params.id ?? ''
      const remembered = logged.take(id)
      const orRemembered = async (error: unknown): Promise<Task> => {
        if (remembered === undefined || !(error instanceof ShoalError) || error.kind !== 'not-found') throw error
        return remembered
      }
      const [task, networks] = await Promise.all([
        lookup(backend.get('task', id, signal)).catch(orRemembered),
        networksById(backend, signal),
      ])
      return json(taskToJson(withPrintableError(task), networks))
    }),
    route('POST', '/shoal/nodes/plan', async request => {
      const { Nodes } = await request.json<Partial<NodesPlanRequest>>(NODES_PLAN)
      const specs = Object.fromEntries((Nodes ?? []).map(({ ID = '', Spec }) => [ID, nodeSpecFromJson(Spec ?? {})]))
      const { stranded } = await control(backend.forecastNodes({ specs }, request.signal))
      const Stranded = stranded.map(each => ({
        Name: each.name,
        NodeIDs: each.nodeIds,
        Remaining: each.remaining,
        Reason: each.reason,
      }))
      return json({ Stranded } satisfies NodesPlan)
    }),
    route('GET', '/shoal/tasks/{id}/placement', async ({ params, signal }) =>
      json(placementToJson(await lookup(backend.explainPlacement(params.id ?? '', signal)))),
    ),
  ]
}

/** Errors quote containers, registries and plugins, and the docker CLI prints them as they are. */
function withPrintableError(task: Task): Task {
  const { status } = task
  return status?.err ? { ...task, status: { ...status, err: printableLine(status.err) } } : task
}

/** Refuses a filter for a service or node that does not exist, as dockerd does. */
async function checkRefs(backend: TasksBackend, filters: Filters, signal: AbortSignal): Promise<void> {
  await Promise.all(
    (['service', 'node'] as const).flatMap(kind =>
      (filters[kind] ?? []).map(async ref => lookup(backend.get(kind, ref, signal))),
    ),
  )
}

async function networksById(backend: TasksBackend, signal: AbortSignal): Promise<ReadonlyMap<string, Network>> {
  const networks = await control(backend.list('network', {}, signal))
  return new Map(networks.map(network => [network.id, network]))
}
