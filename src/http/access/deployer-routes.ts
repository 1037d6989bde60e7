import type { ContainerInspectResponse } from '../../api/engine/engine-json.ts'
import type { NetworkDiagnosis, NetworkFinding } from '../../api/engine/network-examination.ts'
import { checkInScope, outOfScope, type StackScope } from '../../api/swarm/stack-scope.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import type { Random } from '../../base/random.ts'
import { actionRoutes } from '../routes/actions.ts'
import { configRoutes } from '../routes/configs.ts'
import type { ControlBackend } from '../routes/control-backend.ts'
import { LoggedTasks } from '../routes/logged-tasks.ts'
import { networkRoutes, type NetworksBackend } from '../routes/networks.ts'
import { nodeRoutes } from '../routes/nodes.ts'
import { secretRoutes } from '../routes/secrets.ts'
import { serviceRoutes } from '../routes/services.ts'
import { stackRoutes } from '../routes/stacks.ts'
import { swarmLogRoutes } from '../routes/swarm-logs.ts'
import { taskRoutes } from '../routes/tasks.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { scopeOf } from '../server/caller.ts'
import { readText } from '../server/json-body.ts'
import { json, type Reply } from '../server/reply.ts'
import type { Handler, Route } from '../server/route.ts'
import { deployerControl } from './deployer-control.ts'
import * as views from './views.ts'

const TASK_LABEL = 'com.docker.swarm.task.id'

export interface DeployerDeps {
  readonly control: ControlBackend
  readonly clock: Clock
  readonly random: Random
}

/** Sends deployers' requests for cluster objects to separate handlers, which can reach only the restricted backend. */
export function withDeployerRoutes(routes: readonly Route[], deps: DeployerDeps): readonly Route[] {
  const nameOf = ({ method, path }: Route): string => `${method} ${path}`
  const confined = new Set(clusterRoutesWith(deps).map(nameOf))
  return routes.map(route => {
    const name = nameOf(route)
    const restrict = RESTRICTING_WRAPPERS[name]
    if (!confined.has(name) && restrict === undefined) return route
    const handleForDeployer = (request: ApiRequest, scope: StackScope): ReturnType<Handler> => {
      const control = deployerControl(deps.control, scope)
      if (restrict !== undefined) return restrict(request, route.handler, control)
      return (clusterRoutesWith({ ...deps, control }).find(each => nameOf(each) === name) as Route).handler(request)
    }
    const handler: Handler = request => {
      const scope = scopeOf(request)
      return scope === undefined ? route.handler(request) : handleForDeployer(request, scope)
    }
    return { ...route, handler }
  })
}

function clusterRoutesWith({ control, clock, random }: DeployerDeps): readonly Route[] {
  const logged = new LoggedTasks(control, clock)
  return [
    ...serviceRoutes(control, NO_NETWORKS, random),
    ...actionRoutes(control),
    ...taskRoutes(control, logged),
    ...swarmLogRoutes(control, logged, clock),
    ...stackRoutes(control, NO_NETWORKS),
    ...networkRoutes(NO_NETWORKS, control, clock),
    ...secretRoutes(control),
    ...configRoutes(control),
    ...nodeRoutes(control),
  ]
}

/**
 * Routes that keep their ordinary handler for deployers, in a wrapper that checks the scope or filters the response.
 */
const RESTRICTING_WRAPPERS: Readonly<
  Record<string, (request: ApiRequest, handler: Handler, control: ControlBackend) => Promise<Reply>>
> = {
  'GET /info': async (request, handler) => json(views.DEPLOYER_INFO(await bodyOf(await handler(request)))),
  'GET /shoal/stacks/{name}/file': async (request, handler) => {
    checkInScope(scopeOf(request) ?? [], request.params['name'])
    return handler(request)
  },
  'GET /shoal/network/doctor': async (request, handler, control) => {
    const target = request.query.text('target')
    if (target === '') throw outOfScope('a deployer must name one of its services: shoal network doctor SERVICE')
    await control.get('service', target, request.signal)
    const diagnosis = (await bodyOf(await handler(request))) as NetworkDiagnosis
    return json({ ...diagnosis, Findings: diagnosis.Findings.map(withoutDetails) })
  },
  'GET /containers/{id}/json': async (request, handler, control) => {
    const container = (await bodyOf(await handler(request))) as ContainerInspectResponse | undefined
    const taskId = container?.Config?.Labels?.[TASK_LABEL]
    const task = taskId && (await control.get('task', taskId, request.signal).catch(() => undefined))
    if (task && task.status?.container?.containerId === container.Id) return json(views.DEPLOYER_CONTAINER(container))
    throw new ShoalError('not-found', 'no-such-container', `No such container: ${request.params['id']}`)
  },
}

/** The texts of a finding can name the containers and networks of other stacks, and the addresses of nodes. */
function withoutDetails({ Code, Nodes }: NetworkFinding): NetworkFinding {
  const Remedy = 'an admin, operator or viewer sees the details with "shoal network doctor"'
  return { Code, Nodes, Network: '', Problem: `a fault of the kind ${Code}`, Remedy }
}

async function bodyOf(reply: Reply): Promise<unknown> {
  if (reply.kind === 'json') return reply.body
  // An `answer` is a response forwarded from the node that has the task's container.
  return reply.kind === 'answer' ? JSON.parse(await readText(reply.stream)) : undefined
}

const refuse = async (): Promise<never> => {
  throw outOfScope('a deployer has only networks of the cluster, with the driver overlay')
}
const notFound = async (ref: string): Promise<never> => {
  throw new ShoalError('not-found', 'no-such-network', `network ${ref} not found`)
}
/** Replaces the host's network backend, so that deployers cannot see or change local networks. */
const NO_NETWORKS: NetworksBackend = {
  list: async () => [],
  inspect: notFound,
  remove: notFound,
  create: refuse,
  connect: refuse,
  disconnect: refuse,
  prune: refuse,
}
