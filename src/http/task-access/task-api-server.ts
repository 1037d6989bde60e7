import type { EventMessage } from '../../api/engine/engine-json.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { Backends } from '../backends.ts'
import { auditRoutes, type AuditBackend } from '../routes/audit.ts'
import { containerFileRoutes } from '../routes/container-files.ts'
import { containerStreamRoutes } from '../routes/container-streams.ts'
import { containerRoutes } from '../routes/containers.ts'
import { eventRoutes, type EventsBackend } from '../routes/events.ts'
import { execRoutes, type ExecsBackend } from '../routes/execs.ts'
import { nodeLoadRoute, type OwnLoad } from '../routes/load.ts'
import { examinationRoutes, type Examine } from '../routes/network-doctor.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { HttpServer } from '../server/http-server.ts'
import type { Route } from '../server/route.ts'
import { Router } from '../server/router.ts'
import { ReplySender } from '../server/send-reply.ts'
import { WebSocketUpgrader } from '../server/websocket.ts'
import { nodeTerminalRoute } from '../terminal/terminal-routes.ts'
import { execIdWithNode, isForwardable, splitExecId } from './task-routes.ts'

const TASK_LABEL = 'com.docker.swarm.task.id'

export interface TaskApiDeps extends Pick<Backends, 'containers' | 'execs' | 'events'> {
  /** This node's audit log. Not subject to `guard`, because every manager shows the entries of all managers. */
  readonly audit?: Pick<AuditBackend, 'newest'> | undefined
  readonly nodeId: string
  /** Whether the container belongs to a task that the managers assigned to this node. */
  readonly isOfTask: (containerId: string) => boolean
  /** Called before each request for container data. Throws if managers may not access this node's tasks. */
  readonly guard: () => void
  /** Checks this node's networks. Not subject to `guard`, because the result has no container data. */
  readonly examine?: Examine | undefined
  /** Not subject to `guard`: heartbeats carry the same figures. */
  readonly ownLoad?: OwnLoad
  /** Routes of features, which call `guard` where they show data of containers. */
  readonly routes?: (guard: () => void) => readonly Route[]
  readonly logger: Logger
  readonly clock: Clock
}

/** The part of a node's Engine API that managers may use: only the containers of its tasks (D-860). */
export function createTaskApiServer({ containers, execs, events, logger, clock, ...parts }: TaskApiDeps): HttpServer {
  const routes = [
    ...containerRoutes(containers),
    ...containerStreamRoutes(containers),
    ...containerFileRoutes(containers),
    ...execRoutes(withNodeInIds(execs, parts.nodeId)),
  ]
  return new HttpServer({
    router: new Router([
      ...routes.filter(isForwardable).map(route => guarded(route, { ...parts, execs })),
      guarded(nodeTerminalRoute({ containers, execs, clock }), { ...parts, execs }),
      ...(parts.audit === undefined ? [] : auditRoutes(parts.audit)),
      ...taskEventRoutes({ events, guard: parts.guard, clock }),
      ...(parts.ownLoad === undefined ? [] : [nodeLoadRoute(parts.ownLoad)]),
      ...(parts.examine === undefined ? [] : examinationRoutes(parts.examine)),
      ...(parts.routes?.(parts.guard) ?? []),
    ]),
    sender: new ReplySender(clock, new WebSocketUpgrader()),
    logger,
    clock,
    headers: {},
  })
}

function guarded(
  { handler, ...route }: Route,
  { guard, isOfTask, execs }: Pick<TaskApiDeps, 'guard' | 'isOfTask' | 'execs'>,
): Route {
  const containerIdOf = async ({ params: { id = '' } }: ApiRequest): Promise<unknown> =>
    route.path.startsWith('/exec/') ? (await execs.inspect(localExecId(id)))['ContainerID'] : id
  return {
    ...route,
    handler: async request => {
      guard()
      const containerId = await containerIdOf(request)
      if (typeof containerId !== 'string' || !isOfTask(containerId))
        throw new ShoalError('not-found', 'no-such-container', `No such container: ${String(containerId)}`)
      return handler(request)
    },
  }
}

/** Events of task containers, selected by label, because the last event comes after the task is removed. */
function taskEventRoutes({ events, guard, clock }: Pick<TaskApiDeps, 'events' | 'guard' | 'clock'>): readonly Route[] {
  const only = (isWanted: (event: EventMessage) => boolean): EventsBackend => ({
    recent: () => events.recent().filter(isWanted),
    subscribe: signal => filtered(events.subscribe(signal), isWanted),
  })
  const ofTasks = only(({ Type, Actor }) => Type === 'container' && Actor?.Attributes?.[TASK_LABEL] !== undefined)
  const none = only(() => false)
  return eventRoutes(ofTasks, none, clock).map(({ handler, ...route }) => ({
    ...route,
    handler: request => {
      guard()
      return handler(request)
    },
  }))
}

async function* filtered<T>(values: AsyncIterable<T>, isWanted: (value: T) => boolean): AsyncIterable<T> {
  for await (const value of values) if (isWanted(value)) yield value
}

/** Wraps the exec backend so that exec ids have the node's id appended. */
function withNodeInIds(execs: ExecsBackend, nodeId: string): ExecsBackend {
  return {
    create: async (ref, config) => ({ Id: execIdWithNode((await execs.create(ref, config)).Id, nodeId) }),
    start: async (id, options) => execs.start(localExecId(id), options),
    inspect: async (id, options) => ({ ...(await execs.inspect(localExecId(id), options)), ID: id }),
    resize: async (id, size) => execs.resize(localExecId(id), size),
  }
}

function localExecId(id: string): string {
  return splitExecId(id)?.id ?? id
}
