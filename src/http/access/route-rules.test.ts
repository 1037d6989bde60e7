import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { fakeBackends } from '../../../test/support/fake-backends.ts'
import { ask } from '../../../test/support/gate-client.ts'
import { ROLES, type ApiRole, type AuditEntry } from '../../api/dashboard/access.ts'
import { type FeatureDeps, createFeatures } from '../../daemon/feature.ts'
import { API_FEATURES } from '../../features/api.ts'
import { SeededRandom } from '../../platform/clock/seeded-random.ts'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import { MemoryLogger } from '../../platform/log/memory-logger.ts'
import { createApiServer } from '../api-server.ts'
import { HttpServer } from '../server/http-server.ts'
import { json } from '../server/reply.ts'
import { route, type Method } from '../server/route.ts'
import { Router } from '../server/router.ts'
import { ReplySender } from '../server/send-reply.ts'
import { WebSocketUpgrader } from '../server/websocket.ts'
import { createAccessCheck } from './access-check.ts'
import { rulesWith } from './route-rules.ts'

/** A second opinion on the table: opening a route to a lower role takes a change here too. */
const OF_VIEWERS = new RegExp(
  '^(HEAD /_ping|DELETE /shoal/session|POST /shoal/ingress/check|GET /(_ping|version|info|events|' +
    'shoal/(alerts|troubles|previews|image-updates|live|load|logs|audit|tasks/{id}/placement)|' +
    'shoal/(follows|stacks/{name}(/follow|/diff)?)|shoal/(ingress(/logs|/traffic)?|network/doctor)|' +
    'shoal/nodes/{id}/loss|' +
    'shoal/services/{id}/why|(services|tasks)(/{id}(/logs)?)?|(nodes|secrets|configs|networks)(/{id})?|' +
    'containers/(json|{id}/(json|logs|stats))))$',
)
const OF_OPERATORS = new RegExp(
  '^POST /((services|nodes)/{id}/update|' +
    'shoal/(services/{id}/(scale|pause|resume|rollback|restart)|nodes/({id}/availability|plan)|ports/check))$',
)
const OF_DEPLOYERS = new RegExp(
  '^(HEAD /_ping|GET /(_ping|version|info|nodes(/{id})?|tasks(/{id}(/logs)?)?|services/{id}/logs|' +
    'containers/{id}/json|distribution/.*|shoal/(ingress|logs|image-(updates|volumes)|stacks/{name}/file))|' +
    'POST /shoal/(ingress|ports)/check|GET /shoal/(ingress/(listeners|logs|traffic)|network/doctor|removed-services)|' +
    'GET /shoal/troubles|' +
    'GET /shoal/cluster-backups(/runs/{id})?|POST /shoal/cluster-backups/create|' +
    'DELETE /shoal/cluster-backups/runs/{id}|GET /shoal/services/{id}/why|' +
    '\\w+ /(services|secrets|configs)(/create|/{id}(/update)?)?|' +
    '\\w+ /networks(/create|/{id})?|POST /shoal/services/{id}/(scale|pause|resume|rollback|restart)|' +
    '\\w+ /shoal/stacks(/{name}(/(revisions|diff|plan|deploy|rollout|rollback|addresses))?)?|' +
    '\\w+ /shoal/previews(/plan)?|PUT /shoal/volumes/{name}|\\w+ /shoal/volumes/{name}/(sent|files)|' +
    'GET /shoal/(follows|stacks/{name}/follow)|POST /shoal/stacks/{name}/sync|' +
    'GET /swarm/(images|builders)|PUT /swarm/blobs/{digest}|POST /swarm/(builds|folders|builders/{id}/\\w+))$',
)
const OF_ANYONE =
  /^(POST \/shoal\/public\/(token|stacks\/{name}\/webhook)|GET \/shoal\/public\/sso(\/start|\/callback)?)$/
const UNDECIDED = 'POST /undecided'

const [clock, logger] = [new SystemClock(), new MemoryLogger()]
// With every optional backend, so that no route is left out.
const backends = new Proxy(fakeBackends(), { get: (all, name): unknown => Reflect.get(all, name) ?? {} })
const { routes } = createFeatures(API_FEATURES, { engine: {}, clock, logger } as unknown as FeatureDeps)
const rules = rulesWith(routes)
const api = createApiServer({ backends, routes, clock, logger, random: new SeededRandom(1), version: '0' })
const declared = api.routes
const names = [...new Set([...declared, ...Object.keys(rules), UNDECIDED])]

const handled: string[] = []
const recorded: Omit<AuditEntry, 'Time'>[] = []
const server = new HttpServer({
  router: new Router(
    names.map(name => {
      const [method, path] = name.split(' ') as [Method, string]
      return route(method, path, () => json({ count: handled.push(name) }))
    }),
  ),
  access: createAccessCheck(entry => recorded.push(entry), rules),
  sender: new ReplySender(clock, new WebSocketUpgrader()),
  logger,
  clock,
  headers: {},
  owned: [api],
})
after(() => server[Symbol.asyncDispose]())

async function listenFor(role: ApiRole | undefined): Promise<string> {
  const callerOf = () => ({ role, via: 'tcp', name: () => 'ada' })
  return `http://127.0.0.1:${await server.listen('tcp://127.0.0.1:0', { callerOf })}`
}

function mayCall(role: ApiRole | undefined, name: string): boolean {
  if (OF_ANYONE.test(name)) return true
  if (role === undefined) return false
  if (role === 'deployer') return OF_DEPLOYERS.test(name)
  return role === 'admin' || OF_VIEWERS.test(name) || (role === 'operator' && OF_OPERATORS.test(name))
}

test('every route of the API has a decision', () => {
  assert.ok(declared.length > 120 && declared.includes('GET /shoal/ingress'))
  const undecided = declared.filter(name => !(name in rules))
  assert.deepEqual(undecided, [], 'add them to route-rules.ts')
})

for (const role of [...ROLES, 'deployer' as const, undefined])
  test(`the role ${role ?? 'none'} reaches its routes and no others, and each refusal is recorded`, async () => {
    const address = await listenFor(role)
    for (const name of names) {
      const [method = '', path = ''] = name
        .replace(/{\w+\.\.\.}/, 'a/b')
        .replace(/{\w+}/g, 'x')
        .split(' ')
      handled.length = recorded.length = 0
      const { status } = await ask(address, `/v1.50${path}`, { method })
      assert.deepEqual([status, handled], mayCall(role, name) ? [200, [name]] : [403, []], name)
      const isProbe = role !== undefined && /^GET \/((images|plugins)\/.*\/json|volumes\/{name})$/.test(name)
      const isRecorded = (status === 403 && !isProbe) || name === UNDECIDED || rules[name]?.action !== undefined
      assert.deepEqual(
        recorded.map(({ Who, Status }) => [Who, Status]),
        isRecorded ? [['ada', status]] : [],
        name,
      )
    }
  })

test('no other spelling of a path takes a viewer to a route of admins', async () => {
  const address = await listenFor('viewer')
  handled.length = 0
  for (const path of [
    ...['/swarm/', '/v1.24/swarm', '/%73warm', '//swarm', '/swarm?/services', '/swarm#/services', '/swarm;/services'],
    ...['/services/../swarm', '/services/..%2Fswarm', '/v1.50/v1.50/swarm', 'http://shoal/swarm'],
    ...['/containers/web/db/export', '/containers/json/export', '/containers/x/logs/export', '/images/json/json'],
  ])
    await ask(address, path, { headers: { 'x-http-method-override': 'POST' } })
  assert.deepEqual(
    handled.filter(name => !OF_VIEWERS.test(name)),
    [],
  )
})
