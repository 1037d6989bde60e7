import type { Role } from '../../api/dashboard/access.ts'
import type { Query } from '../server/query.ts'
import type { HandlerOf, Method, Route } from '../server/route.ts'
import { withContextOnly, withoutDetails } from './views.ts'
import * as views from './views.ts'

export interface RouteRule {
  /** The least role that may call the route. */
  readonly role: Role | 'anyone'
  /**
   * Deployers may also call the route. Its handler limits them to their stacks (`scopeOf(request)`), and `view` is not
   * applied for them.
   */
  readonly isScoped?: true
  /** The route's name in the audit log. If absent, only refusals are recorded. */
  readonly action?: string
  /** The name in the audit log when only refusals are recorded. Default: the route's method and path. */
  readonly refusedAction?: string
  /** Filters each object in the response for roles below admin. If absent, they see everything. */
  readonly view?: views.View
  /** Whether the route's filters can match fields that the view hides. */
  readonly hasFilters?: boolean
  /** Rewrites the query for roles below admin, before the handler gets it. */
  readonly query?: (query: Query) => Query
  /** `docker inspect` tries this route for any name, so a refusal must let the client continue, and is not audited. */
  readonly isProbed?: boolean
  /** Validates the object name for the audit log. Other text is omitted, because it could be a secret. */
  readonly isName?: (text: string) => boolean
}

/**
 * A route that carries its own access rule instead of having one in ROUTE_RULES. Features define their routes this way.
 */
export interface RuledRoute extends Route {
  readonly rule: RouteRule
}

export function ruledRoute<M extends Method, P extends string>(
  method: M,
  path: P,
  rule: RouteRule,
  handler: NoInfer<HandlerOf<`${M} ${P}`>>,
): RuledRoute {
  return { method, path, rule, handler }
}

/** For routes below PUBLIC_PATH. */
export const ANYONE: RouteRule = { role: 'anyone' }
export const scoped = (rule: RouteRule): RouteRule => ({ ...rule, isScoped: true })
export const VIEWER: RouteRule = { role: 'viewer' }
export const ADMIN: RouteRule = { role: 'admin' }
const viewer = (view: views.View): RouteRule => ({ role: 'viewer', view })
const list = (view: views.View): RouteRule => ({ role: 'viewer', view, hasFilters: true })
const SWARM_LOGS: RouteRule = { role: 'viewer', query: withContextOnly }
const PROBED: RouteRule = { role: 'admin', isProbed: true }
export const operator = (action: string): RouteRule => ({ role: 'operator', action })
export const admin = (action: string): RouteRule => ({ role: 'admin', action })

/**
 * The access rule of each route of src/http, by method and path. A route without a rule is for admins alone, and fails
 * a test. Roles below admin must not see environment values, commands, users' labels of services and containers, the
 * contents of configs, join tokens or credentials.
 */
export const ROUTE_RULES: Readonly<Record<string, RouteRule>> = {
  'GET /_ping': scoped(VIEWER),
  'HEAD /_ping': scoped(VIEWER),
  'GET /version': scoped(VIEWER),
  'GET /info': scoped(viewer(views.INFO)),
  'GET /events': list(views.event),
  'GET /system/df': ADMIN,
  'POST /auth': ADMIN,
  'GET /shoal/live': VIEWER,
  'GET /shoal/load': VIEWER,
  'GET /shoal/audit': viewer(views.auditEntry),

  'GET /services': scoped(list(views.SERVICE)),
  'GET /services/{id}': scoped(viewer(views.SERVICE)),
  'GET /services/{id}/logs': scoped(SWARM_LOGS),
  'POST /services/create': scoped(admin('service create')),
  // Operators have handlers of their own for the updates of services and nodes, in operator-routes.ts.
  'POST /services/{id}/update': scoped(operator('service update')),
  'DELETE /services/{id}': scoped(admin('service remove')),
  'POST /shoal/services/{id}/scale': scoped(operator('service scale')),
  'POST /shoal/services/{id}/pause': scoped(operator('service pause')),
  'POST /shoal/services/{id}/resume': scoped(operator('service resume')),
  'POST /shoal/services/{id}/rollback': scoped(operator('service rollback')),
  'POST /shoal/services/{id}/restart': scoped(operator('service restart')),

  'GET /tasks': scoped(list(views.TASK)),
  'GET /tasks/{id}': scoped(viewer(views.TASK)),
  'GET /tasks/{id}/logs': scoped(SWARM_LOGS),
  'GET /shoal/tasks/{id}/placement': VIEWER,
  'POST /shoal/nodes/plan': { role: 'operator' },
  'GET /shoal/tasks/{id}/terminal': admin('task terminal'),

  'GET /nodes': scoped(viewer(views.NODE)),
  'GET /nodes/{id}': scoped(viewer(views.NODE)),
  'POST /nodes/{id}/update': operator('node update'),
  'DELETE /nodes/{id}': admin('node remove'),
  'POST /shoal/nodes/{id}/availability': operator('node availability'),

  'GET /shoal/stacks': scoped(ADMIN),
  'GET /shoal/stacks/{name}': scoped(viewer(views.STACK)),
  'GET /shoal/stacks/{name}/revisions': scoped(ADMIN),
  'GET /shoal/stacks/{name}/diff': scoped(viewer(views.STACK_DIFF)),
  'GET /shoal/stacks/{name}/file': scoped(ADMIN),
  'POST /shoal/stacks/{name}/file': admin('stack deploy'),
  'POST /shoal/stacks/{name}/plan': scoped({ ...ADMIN, refusedAction: 'stack plan' }),
  'POST /shoal/stacks/{name}/deploy': scoped(admin('stack deploy')),
  'POST /shoal/stacks/{name}/rollout': scoped(ADMIN),
  'POST /shoal/stacks/{name}/rollback': scoped(admin('stack rollback')),
  'DELETE /shoal/stacks/{name}': scoped(admin('stack remove')),

  'GET /secrets': scoped(list(views.SECRET_OR_CONFIG)),
  'GET /secrets/{id}': scoped(viewer(views.SECRET_OR_CONFIG)),
  'POST /secrets/create': scoped(admin('secret create')),
  'POST /secrets/{id}/update': scoped(admin('secret update')),
  'DELETE /secrets/{id}': scoped(admin('secret remove')),
  'GET /configs': scoped(list(views.SECRET_OR_CONFIG)),
  'GET /configs/{id}': scoped(viewer(views.SECRET_OR_CONFIG)),
  'POST /configs/create': scoped(admin('config create')),
  'POST /configs/{id}/update': scoped(admin('config update')),
  'DELETE /configs/{id}': scoped(admin('config remove')),

  'GET /swarm': ADMIN,
  'GET /swarm/unlockkey': admin('swarm unlock-key'),
  'POST /swarm/init': admin('swarm init'),
  'POST /swarm/join': admin('swarm join'),
  'POST /swarm/leave': admin('swarm leave'),
  'POST /swarm/update': admin('swarm update'),
  'POST /swarm/unlock': admin('swarm unlock'),
  'GET /shoal/swarm/managers': ADMIN,
  'POST /shoal/swarm/backup': admin('swarm backup'),
  'POST /shoal/swarm/announce': admin('swarm announce'),
  'POST /shoal/swarm/restore': admin('swarm restore'),
  'POST /shoal/swarm/trial-restore': admin('swarm restore'),

  'GET /containers/json': list(views.LISTED_CONTAINER),
  'GET /containers/{id}/json': scoped(viewer(views.CONTAINER)),
  'GET /containers/{id}/logs': { role: 'viewer', query: withoutDetails },
  'GET /containers/{id}/stats': VIEWER,
  'GET /containers/{id}/top': ADMIN,
  'GET /containers/{id}/changes': ADMIN,
  'GET /containers/{id}/export': admin('container export'),
  'HEAD /containers/{id}/archive': ADMIN,
  'GET /containers/{id}/archive': admin('container copy-from'),
  'PUT /containers/{id}/archive': admin('container copy-to'),
  'POST /containers/create': admin('container create'),
  'POST /containers/prune': admin('container prune'),
  'POST /containers/{id}/start': admin('container start'),
  'POST /containers/{id}/stop': admin('container stop'),
  'POST /containers/{id}/restart': admin('container restart'),
  'POST /containers/{id}/kill': admin('container kill'),
  'POST /containers/{id}/pause': admin('container pause'),
  'POST /containers/{id}/unpause': admin('container unpause'),
  'POST /containers/{id}/rename': admin('container rename'),
  'POST /containers/{id}/update': admin('container update'),
  'POST /containers/{id}/resize': ADMIN,
  'POST /containers/{id}/wait': ADMIN,
  'DELETE /containers/{id}': admin('container remove'),
  'POST /containers/{id}/attach': admin('container attach'),
  'GET /containers/{id}/attach/ws': admin('container attach'),
  'POST /containers/{id}/exec': admin('container exec'),
  'POST /exec/{id}/start': admin('exec start'),
  'POST /exec/{id}/resize': ADMIN,
  'GET /exec/{id}/json': ADMIN,

  'GET /images/json': ADMIN,
  'GET /images/search': ADMIN,
  'GET /images/get': ADMIN,
  'GET /images/{name...}/json': PROBED,
  'GET /images/{name...}/attestations': ADMIN,
  'GET /images/{name...}/history': ADMIN,
  'GET /images/{name...}/get': ADMIN,
  'GET /distribution/{name...}/json': scoped(ADMIN),
  'POST /images/create': admin('image pull'),
  'POST /images/load': admin('image load'),
  'POST /images/prune': admin('image prune'),
  'POST /images/{name...}/tag': admin('image tag'),
  'POST /images/{name...}/push': admin('image push'),
  'DELETE /images/{name...}': admin('image remove'),
  'POST /commit': admin('container commit'),
  'POST /build': admin('image build'),
  'POST /build/cancel': admin('builder cancel'),
  'POST /build/prune': admin('builder prune'),
  'POST /grpc': admin('builder connect'),
  'POST /session': ADMIN,

  'GET /networks': scoped(list(views.NETWORK)),
  'GET /networks/{id}': scoped(viewer(views.NETWORK)),
  'POST /networks/create': scoped(admin('network create')),
  'POST /networks/prune': admin('network prune'),
  'POST /networks/{id}/connect': admin('network connect'),
  'POST /networks/{id}/disconnect': admin('network disconnect'),
  'DELETE /networks/{id}': scoped(admin('network remove')),
  'GET /shoal/network/doctor': scoped(VIEWER),

  // The options of a volume may hold the password of a file server.
  'GET /volumes': ADMIN,
  'GET /volumes/{name}': PROBED,
  'POST /volumes/create': admin('volume create'),
  'POST /volumes/prune': admin('volume prune'),
  'PUT /volumes/{name}': admin('volume update'),
  'DELETE /volumes/{name}': admin('volume remove'),

  // A plugin is root on the host, and its settings may hold credentials.
  'GET /plugins': ADMIN,
  'GET /plugins/privileges': ADMIN,
  'GET /plugins/{name...}/json': PROBED,
  'POST /plugins/pull': admin('plugin install'),
  'POST /plugins/create': admin('plugin create'),
  'POST /plugins/{name...}/enable': admin('plugin enable'),
  'POST /plugins/{name...}/disable': admin('plugin disable'),
  'POST /plugins/{name...}/upgrade': admin('plugin upgrade'),
  'POST /plugins/{name...}/push': admin('plugin push'),
  'POST /plugins/{name...}/set': admin('plugin set'),
  'DELETE /plugins/{name...}': admin('plugin remove'),

  // Checkpoints are not supported, so these routes change nothing and have no audit action.
  'GET /containers/{id}/checkpoints': ADMIN,
  'POST /containers/{id}/checkpoints': ADMIN,
  'DELETE /containers/{id}/checkpoints/{checkpoint}': ADMIN,
}

/** ROUTE_RULES with the rules of further routes. */
export function rulesWith(routes: readonly RuledRoute[]): Readonly<Record<string, RouteRule>> {
  return { ...ROUTE_RULES, ...Object.fromEntries(routes.map(({ method, path, rule }) => [`${method} ${path}`, rule])) }
}
