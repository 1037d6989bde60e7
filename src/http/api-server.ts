import type { TroublesJson } from '../api/engine/trouble-json.ts'
import type { Clock } from '../base/clock.ts'
import { createTurnQueue } from '../base/async/event-loop-turns.ts'
import type { Logger } from '../base/logger.ts'
import type { Random } from '../base/random.ts'
import { createAccessCheck } from './access/access-check.ts'
import { withDeployerRoutes } from './access/deployer-routes.ts'
import { withOperatorRoutes } from './access/operator-routes.ts'
import { rulesWith, type RuledRoute } from './access/route-rules.ts'
import type { Backends } from './backends.ts'
import { ClusterEvents } from './task-access/cluster-events.ts'
import { forwardingRoutes } from './task-access/forwarding-routes.ts'
import { terminalRoutes } from './terminal/terminal-routes.ts'
import { SwarmEvents } from './events/swarm-events.ts'
import { LiveFeed } from './live/live-feed.ts'
import { actionRoutes } from './routes/actions.ts'
import { auditRoutes } from './routes/audit.ts'
import { buildRoutes } from './routes/build.ts'
import { configRoutes } from './routes/configs.ts'
import { containerFileRoutes } from './routes/container-files.ts'
import { containerRoutes } from './routes/containers.ts'
import { containerStreamRoutes } from './routes/container-streams.ts'
import { diskUsageRoutes } from './routes/disk-usage.ts'
import { distributionRoutes } from './routes/distribution.ts'
import { eventRoutes } from './routes/events.ts'
import { execRoutes } from './routes/execs.ts'
import { imageRoutes } from './routes/images.ts'
import { loadRoutes } from './routes/load.ts'
import { networkDoctorRoutes } from './routes/network-doctor.ts'
import { LoggedTasks } from './routes/logged-tasks.ts'
import { networkRoutes } from './routes/networks.ts'
import { nodeRoutes } from './routes/nodes.ts'
import { pluginRoutes } from './routes/plugins.ts'
import { refusalRoutes } from './routes/refusals.ts'
import { secretRoutes } from './routes/secrets.ts'
import { serviceRoutes } from './routes/services.ts'
import { stackFileRoutes, stackRoutes } from './routes/stacks.ts'
import { swarmLogRoutes } from './routes/swarm-logs.ts'
import { swarmRecoveryRoutes } from './routes/swarm-recovery.ts'
import { swarmRoutes } from './routes/swarm.ts'
import { systemRoutes } from './routes/system.ts'
import { taskRoutes } from './routes/tasks.ts'
import { volumeRoutes } from './routes/volumes.ts'
import { API_VERSION_MAX, formatApiVersion } from './server/api-version.ts'
import { HttpServer } from './server/http-server.ts'
import { json } from './server/reply.ts'
import { route, type Route } from './server/route.ts'
import { Router } from './server/router.ts'
import { ReplySender } from './server/send-reply.ts'
import { WebSocketUpgrader } from './server/websocket.ts'

export interface ApiServerParts {
  readonly backends: Backends
  /** The routes of features. */
  readonly routes?: readonly RuledRoute[]
  readonly logger: Logger
  readonly clock: Clock
  readonly random: Random
  /** The product's version, for the Server header. */
  readonly version: string
  /** Whether the daemon calls itself experimental. */
  readonly experimental?: boolean
  /** Access-Control-Allow-Origin of every response. Without it, browsers block pages from other origins. */
  readonly corsOrigins?: string
  /** As HttpServerParts.requestHeaders. */
  readonly requestHeaders?: (signal: AbortSignal) => Readonly<Record<string, string>>
}

const CORS_HEADERS = {
  'Access-Control-Allow-Headers': 'Origin, X-Requested-With, Content-Type, Accept, X-Registry-Auth',
  'Access-Control-Allow-Methods': 'HEAD, GET, POST, DELETE, PUT, OPTIONS',
}

/** The Docker Engine API over these backends. Call listen() for each address. Disposal closes all connections. */
export function createApiServer(parts: ApiServerParts): HttpServer {
  const { backends, logger, clock, version, corsOrigins = '', routes = [] } = parts
  const swarmEvents = new SwarmEvents({ control: backends.control, clock, logger })
  const feed = backends.live && new LiveFeed({ backend: backends.live, load: backends.load, clock, logger })
  const ofRoles = withOperatorRoutes(routesOf(parts, swarmEvents), backends.control)
  const core = withDeployerRoutes(ofRoles, { ...parts, control: backends.control })
  return new HttpServer({
    router: new Router([...(feed?.routes() ?? []), ...core, ...routes]),
    access: createAccessCheck(backends.audit?.record ?? (() => {}), rulesWith(routes)),
    sender: new ReplySender(clock, new WebSocketUpgrader()),
    logger,
    clock,
    owned: feed === undefined ? [swarmEvents] : [swarmEvents, feed],
    ...(parts.requestHeaders === undefined ? {} : { requestHeaders: parts.requestHeaders }),
    headers: {
      'Api-Version': formatApiVersion(API_VERSION_MAX),
      'Docker-Experimental': String(parts.experimental === true),
      Ostype: 'linux',
      Server: `Shoal/${version} (linux)`,
      ...(corsOrigins === '' ? {} : { 'Access-Control-Allow-Origin': corsOrigins, ...CORS_HEADERS }),
    },
  })
}

export interface WaitingServerParts extends Pick<ApiServerParts, 'logger' | 'clock' | 'version'> {
  readonly troubles: () => TroublesJson
  /** The answer to all other requests. */
  readonly refusal: () => Error
}

/** The API of a daemon that cannot start yet, and only says why. It checks no roles, so it is for Unix sockets. */
export function createWaitingServer({ troubles, refusal, logger, clock, version }: WaitingServerParts): HttpServer {
  const refuse = (): never => {
    throw refusal()
  }
  return new HttpServer({
    router: new Router([
      route('GET', '/_ping', () => ({ kind: 'text', status: 200, body: 'OK' })),
      route('HEAD', '/_ping', () => ({ kind: 'text', status: 200, body: '' })),
      route('GET', '/shoal/troubles', () => json(troubles())),
      ...(['GET', 'HEAD', 'POST', 'PUT', 'DELETE'] as const).map(method => route(method, '/{path...}', refuse)),
    ]),
    sender: new ReplySender(clock, new WebSocketUpgrader()),
    logger,
    clock,
    headers: { 'Api-Version': formatApiVersion(API_VERSION_MAX), Ostype: 'linux', Server: `Shoal/${version} (linux)` },
  })
}

/** Each route needs a row in access/route-rules.ts. */
function routesOf({ backends, clock, random }: ApiServerParts, swarmEvents: SwarmEvents): readonly Route[] {
  const { system, containers, execs, images, builder, networks, volumes, events, swarm, recovery, control } = backends
  const { taskAccess, doctor } = backends
  const ofContainers = [
    ...containerRoutes(
      containers,
      createTurnQueue(work => void clock.sleep(0).then(work)),
    ),
    ...containerStreamRoutes(containers),
    ...containerFileRoutes(containers),
    ...execRoutes(execs),
  ]
  const loggedTasks = new LoggedTasks(control, clock)
  return [
    ...systemRoutes(system),
    ...eventRoutes(
      events,
      swarmEvents,
      clock,
      taskAccess === undefined ? undefined : new ClusterEvents({ taskAccess, control, clock }),
      backends.audit?.events,
    ),
    ...(backends.audit === undefined ? [] : auditRoutes(backends.audit, taskAccess && { taskAccess, control, clock })),
    ...diskUsageRoutes({ containers, images, volumes, builder, otherUsage: backends.otherUsage }),
    ...(taskAccess === undefined ? ofContainers : forwardingRoutes(ofContainers, taskAccess)),
    ...terminalRoutes({ ...backends, clock }),
    ...imageRoutes(images),
    ...buildRoutes(builder),
    ...distributionRoutes(images, backends.describePushedImage),
    ...networkRoutes(networks, control, clock),
    ...(doctor === undefined ? [] : networkDoctorRoutes(doctor)),
    ...(backends.load === undefined ? [] : loadRoutes(backends.load)),
    ...volumeRoutes(volumes, control),
    ...(backends.plugins === undefined ? [] : pluginRoutes(backends.plugins)),
    ...swarmRoutes(swarm, control),
    ...(recovery === undefined ? [] : swarmRecoveryRoutes(recovery)),
    ...nodeRoutes(control),
    ...serviceRoutes(control, networks, random),
    ...actionRoutes(control),
    ...taskRoutes(control, loggedTasks),
    ...stackRoutes(control, networks),
    ...(backends.stackFiles === undefined ? [] : stackFileRoutes(backends.stackFiles, control, networks)),
    ...swarmLogRoutes(control, loggedTasks, clock),
    ...secretRoutes(control),
    ...configRoutes(control),
    ...refusalRoutes(),
  ]
}
