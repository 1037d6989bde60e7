import { make } from '../../api/codec/codec.ts'
import { SUBSCRIBE_LOGS_UNREAD } from '../../api/codec/log-batch.ts'
import { MANAGER_ADMIN_RPC } from '../../api/generated/methods.ts'
import { failureEvents, newestEvents } from '../../api/dashboard/event-rows.ts'
import { CHANGE_BATCH_MS, type LiveInfo, type RowChanges } from '../../api/dashboard/live.ts'
import { nodeRow, serviceRow, taskRow } from '../../api/dashboard/rows.ts'
import type { Service, Task } from '../../api/generated/objects.ts'
import { swarmStateError } from '../../api/swarm/swarm-state-error.ts'
import type { Clock } from '../../base/clock.ts'
import { streamOf, type RpcClient } from '../../base/rpc.ts'
import type { LiveBackend } from '../../http/live/live-backend.ts'
import type { Agent } from '../../../agent/agent.ts'

export type OwnAgent = Pick<Agent, 'state' | 'tasks' | 'followLogs'>

export interface LiveBackendDeps {
  readonly info: () => Omit<LiveInfo, 'nowMs'>
  /** Throws when this host has no manager. */
  readonly manager: () => RpcClient
  /** Undefined outside a cluster. */
  readonly agent: () => OwnAgent | undefined
  readonly clock: Clock
}

/** Rows and logs for the dashboard: from this host's manager, or on a worker from its agent. */
export function createLiveBackend({ info, manager, agent, clock }: LiveBackendDeps): LiveBackend {
  const ownAgent = (): OwnAgent => {
    const found = agent()
    if (found === undefined) throw swarmStateError('inactive')
    return found
  }
  // A worker whose cluster is not loaded has no agent, and manager() throws the reason.
  const isWorker = (): boolean => info().role === 'worker' && agent() !== undefined
  return {
    info,
    followRows: signal => (isWorker() ? agentRows(ownAgent, clock, signal) : managerRows(manager(), signal)),
    subscribeLogs: (request, signal) =>
      isWorker()
        ? ownAgent().followLogs(request, signal)
        : manager().stream(SUBSCRIBE_LOGS_UNREAD, streamOf(request), { signal }),
  }
}

/** Joins the chunks of each change, so that the dashboard never sees half of one. */
async function* managerRows(client: RpcClient, signal: AbortSignal): AsyncIterable<RowChanges> {
  let parts: RowChanges[] = []
  for await (const { json, more } of client.stream(MANAGER_ADMIN_RPC.followRows, streamOf({}), { signal })) {
    const part = JSON.parse(json) as RowChanges
    parts.push(part)
    if (more) continue
    yield parts.length === 1
      ? part
      : {
          ...parts[0],
          ...part,
          nodes: parts.flatMap(({ nodes }) => nodes ?? []),
          services: parts.flatMap(({ services }) => services ?? []),
          tasks: parts.flatMap(({ tasks }) => tasks ?? []),
          events: parts.flatMap(({ events }) => events ?? []),
        }
    parts = []
  }
}

/** A worker's rows. One host has few tasks, so every message is a full snapshot. */
async function* agentRows(agent: () => OwnAgent, clock: Clock, signal: AbortSignal): AsyncIterable<RowChanges> {
  for (; ; await clock.sleep(CHANGE_BATCH_MS, signal)) {
    const { node, isConnected, error } = agent().state
    const tasks = agent().tasks()
    const newestTaskByService = new Map(tasks.toSorted(byAge).map(task => [task.serviceId, task]))
    const reason = `This node is not connected to a manager${error === '' ? '.' : `: ${error}`}`
    yield {
      reset: true,
      nodes: node === undefined ? [] : [nodeRow(node, undefined)],
      services: [...newestTaskByService.values()].map(task => serviceRow(serviceOf(task))),
      tasks: tasks.map(task => taskRow(task, true)),
      events: newestEvents(tasks.flatMap(failureEvents)),
      stale: isConnected ? null : { sinceMs: clock.nowMs(), reason },
    }
  }
}

function byAge(a: Task, b: Task): number {
  return (a.meta?.createdAtMs ?? 0) - (b.meta?.createdAtMs ?? 0)
}

/** Reconstructs a service from one of its tasks, because workers do not receive service objects. */
function serviceOf({ serviceId, serviceAnnotations, spec, endpoint, slot }: Task): Service {
  return make('Service', {
    id: serviceId,
    spec: { annotations: serviceAnnotations, task: spec, ...(slot === 0 && { global: {} }) },
    endpoint,
  })
}
