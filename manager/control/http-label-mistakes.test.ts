import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RoutedCluster } from '../../test/support/routed-cluster.ts'

const OWN = { 'shoal.http': 'a.example', 'shoal.http.port': '80' }
const ROUTER = {
  'traefik.enable': 'true',
  'traefik.http.routers.r.rule': 'Host(`a.example`) && PathPrefix(`/api`)',
  'traefik.http.services.s.loadbalancer.server.port': '80',
}

test("a host that replaces Traefik's routers gives a warning, labels beside them none", async () => {
  const cluster = await RoutedCluster.create()
  assert.deepEqual(await cluster.add('web', { ...ROUTER, 'shoal.http.tls': 'off' }), [])
  assert.equal(cluster.state().backends[0]?.route.path, '/api')
  assert.match((await cluster.update('web', { ...ROUTER, ...OWN })).join(), /host replaces all labels traefik/)
})

test('misspelled labels and stars in paths are accepted with a warning', async () => {
  const cluster = await RoutedCluster.create()
  assert.deepEqual(await cluster.add('web', { ...OWN, 'shop.http': 'x', 'shoal.team': 'x', 'http.port': '1' }), [])
  for (const name of ['shoal.https.auth', 'shoal.auth', 'shaol.http.auth', 'Shoal.HTTP.auth', 'shoal-http-auth'])
    assert.deepEqual(await cluster.update('web', { ...OWN, [name]: 'secret:x' }), [
      `label ${name} has no effect; did you mean shoal.http.auth?`,
    ])
  assert.match((await cluster.update('web', { 'shoal.htpp': 'a.example' })).join(), /did you mean shoal.http\?/)
  assert.match((await cluster.update('web', { ...OWN, 'shoal.http.path': '/api/*' })).join(), /prefix.*write \/api\/$/)
})

test('labels of the containers give a warning, unless the service has them too', async () => {
  const cluster = await RoutedCluster.create()
  for (const [name, labels] of Object.entries({ own: OWN, traefik: ROUTER })) {
    const more = { task: { container: { image: 'web', labels } } }
    assert.match((await cluster.add(name, {}, more)).join(), /container labels .* no effect.*deploy.labels/)
    assert.deepEqual(await cluster.update(name, labels, more), [])
  }
})
