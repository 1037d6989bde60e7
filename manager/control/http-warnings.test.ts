import assert from 'node:assert/strict'
import { test } from 'node:test'
import { renderProxyConfig } from '../../src/features/ingress/node/proxy/proxy-config.ts'
import { make } from '../../src/api/codec/codec.ts'
import { HTTP_INGRESS } from '../../src/api/swarm/http/ingress-settings.ts'
import { EXPOSED_BY_DEFAULT, isExposedByDefault, keepExposure } from '../../src/api/swarm/http/traefik/exposure.ts'
import { RoutedCluster } from '../../test/support/routed-cluster.ts'

const ON = { [HTTP_INGRESS]: 'true' }
const ROUTER = {
  'traefik.http.routers.r.rule': 'Host(`app.test`)',
  'traefik.http.services.s.loadbalancer.server.port': '80',
}
const ENABLED = { ...ROUTER, 'traefik.enable': 'true' }

test('a cluster of 0.1.0 serves routers without traefik.enable and warns, until it is told otherwise', async () => {
  const cluster = await RoutedCluster.create()
  assert.match((await cluster.add('app', ROUTER)).join(), /served to everybody.*--http-exposed-by-default false/)
  assert.match((await cluster.update('app', { ...ROUTER, more: '' })).join(), /served to everybody/)
  await cluster.configure({})
  await cluster.configure(ON)
  assert.deepEqual(cluster.servers('app.test'), ['app'])
  await cluster.configure({ ...ON, [EXPOSED_BY_DEFAULT]: 'false' })
  // A client that does not know the label leaves it out.
  await cluster.configure(ON)
  assert.deepEqual(cluster.servers('app.test'), [])
  await assert.rejects(cluster.configure({ ...ON, [EXPOSED_BY_DEFAULT]: 'yes' }), /true or false/)
})

test('a cluster that turns its ingress on keeps routers without traefik.enable private, and says so', async () => {
  const spec = make('ClusterSpec', { annotations: { labels: ON } })
  assert.equal(isExposedByDefault({ spec: keepExposure(undefined, spec) }), false)
  const cluster = await RoutedCluster.create([], {})
  assert.deepEqual(await cluster.add('inner', ROUTER), [])
  await cluster.configure(ON)
  assert.match((await cluster.update('inner', { ...ROUTER, more: '' })).join(), /not served.*traefik.enable=true/)
  assert.deepEqual(await cluster.add('app', ENABLED), [])
  assert.deepEqual([cluster.servers('app.test'), cluster.state().faults], [['app'], []])
  await assert.rejects(cluster.update('inner', ENABLED), /service app has the route/)
  await assert.rejects(cluster.configure({ ...ON, [EXPOSED_BY_DEFAULT]: 'true' }), /would serve service inner/)
  await cluster.remove('app')
  await cluster.configure({ ...ON, [EXPOSED_BY_DEFAULT]: 'true' })
  assert.deepEqual(cluster.servers('app.test'), ['inner'])
})

test('a manager of 0.1.0 is named, since it would serve a private router', async () => {
  const description = { hostname: 'h2', engineVersion: '0.1.0', capability: 3 }
  const cluster = await RoutedCluster.create([{ node: { id: 'n', role: 'manager', description } }], {})
  await cluster.configure(ON)
  assert.match((await cluster.add('inner', ROUTER)).join(), /served while one of these leads: h2 \(0.1.0\)/)
})

test('lines of a secret with users that let nobody in are told by number', async () => {
  const cluster = await RoutedCluster.create()
  const labels = { 'shoal.http': 'app.test', 'shoal.http.port': '80', 'shoal.http.auth': 'secret:users' }
  await cluster.putSecret('users', '# staff\nada:$5$salt$x\nbob:plain\n')
  assert.match((await cluster.add('app', labels)).join(), /^secret users: nobody can log in by line 3;/)
  await cluster.putSecret('users', '#ada:$5$salt$x\n')
  assert.match((await cluster.update('app', { ...labels, more: '' })).join(), /has no user who can log in/)
})

test("Traefik's users may be a file of htpasswd, and who is commented out there has no login", async () => {
  const cluster = await RoutedCluster.create()
  const labels = (users: string): Readonly<Record<string, string>> => ({
    ...ENABLED,
    'traefik.http.routers.r.middlewares': 'm',
    'traefik.http.middlewares.m.basicauth.users': users,
  })
  await cluster.add('app', ENABLED)
  for (const users of [
    '#bob:$5$s$b, ada:$5$s$a',
    '\ufeff# left, bob:$5$s$b\r\n\r\nada:$$5$$s$$a\t\r\n#\tcarl:$5$s$c',
  ]) {
    await cluster.update('app', labels(users))
    const { files } = renderProxyConfig(cluster.state(), { folder: '/', controlSocket: '' })
    assert.deepEqual(files['haproxy.cfg']?.match(/user '.*/g), ["user 'ada' password '$5$s$a'"])
  }
})

test('a label without effect is refused when it is new to a service, and only warned of otherwise', async () => {
  const cluster = await RoutedCluster.create()
  const ignored = {
    ...ENABLED,
    'traefik.http.routers.r.middlewares': 'm',
    'traefik.http.middlewares.m.errors.status': '500',
  }
  await assert.rejects(cluster.add('app', ignored), /the ingress has no errors/)
  await cluster.plant('app', ignored)
  assert.match((await cluster.update('app', { ...ignored, more: '' })).join(), /the ingress has no errors/)
  await assert.rejects(cluster.update('app', { ...ignored, 'traefik.http.middlewares.m.errors.query': '/' }), /query/)
  await cluster.update('app', ENABLED)
  await cluster.rollBack('app')
  assert.deepEqual(cluster.servers('app.test'), ['app'])
})
