import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import { HTTP_INGRESS } from '../../src/api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import type { StoreView } from '../store/object-store.ts'
import { createTestStore } from '../store/test-store.ts'
import { checkHttpRoutes, checkIngressPorts } from './check-http-routes.ts'

const ROUTE = { 'shoal.http': 'app.example.test', 'shoal.http.port': '80' }

function spec(name: string, labels: Readonly<Record<string, string>>, port = 0): ServiceSpec {
  const ports: Draft<ServiceSpec>['endpoint'] = port === 0 ? {} : { ports: [{ targetPort: 80, publishedPort: port }] }
  return make('ServiceSpec', { annotations: { name, labels }, endpoint: ports })
}

async function viewOf(isOn: boolean, services: readonly ServiceSpec[] = []): Promise<StoreView> {
  const { store } = await createTestStore()
  await store.update(tx => {
    const labels = { [HTTP_INGRESS]: String(isOn) }
    tx.create('cluster', make('Cluster', { id: 'c', spec: { annotations: { name: 'default', labels } } }))
    for (const [at, service] of services.entries())
      tx.create('service', make('Service', { id: `s${at}`, spec: service }))
  })
  return store.view()
}

function faultOf(view: StoreView, wanted: ServiceSpec, before?: Service): string {
  try {
    checkHttpRoutes(view, wanted, new ServiceRoutes(), before)
    return ''
  } catch (error) {
    return (error as Error).message
  }
}

test('labels of shoal.http are refused while the HTTP ingress is off, and those of Traefik are accepted', async () => {
  const view = await viewOf(false)
  assert.match(faultOf(view, spec('web', ROUTE)), /shoal swarm update --http-ingress true/)
  assert.equal(faultOf(view, spec('web', { 'traefik.http.routers.r.rule': 'HostRegexp(`.*`)' })), '')
  assert.equal(faultOf(view, spec('web', {}, 80)), '')
})

test('a host and path belong to one service', async () => {
  const view = await viewOf(true, [spec('web', ROUTE)])
  assert.match(faultOf(view, spec('other', ROUTE)), /service web has the route app\.example\.test\/ already/)
  assert.equal(faultOf(view, spec('web', ROUTE), view.get('service', 's0')), '')
  assert.equal(faultOf(view, spec('other', { ...ROUTE, 'shoal.http.path': '/api' })), '')
})

test('ports 80 and 443 belong to the HTTP ingress, and missing secrets are named', async () => {
  const view = await viewOf(true)
  assert.match(faultOf(view, spec('web', {}, 443)), /port 443 belongs to the HTTP ingress/)
  assert.match(faultOf(view, spec('web', { ...ROUTE, 'shoal.http.tls': 'secret:own' })), /secret own does not exist/)
  const taken = await viewOf(false, [spec('proxy', {}, 80)])
  const wanted = make('ClusterSpec', { annotations: { name: 'default', labels: { [HTTP_INGRESS]: 'true' } } })
  assert.throws(() => checkIngressPorts(taken, wanted), /service proxy: port 80 belongs to the HTTP ingress/)
})

test('an update may keep a label that was accepted before', async () => {
  const old = spec('web', { 'traefik.enable': 'true', 'traefik.http.routers.r.rule': 'HostRegexp(`.*`)' })
  const view = await viewOf(true, [old])
  assert.notEqual(faultOf(view, old), '')
  assert.equal(faultOf(view, old, view.get('service', 's0')), '')
})

test('a secret that is no certificate for the host is refused for the service', async () => {
  const { store } = await createTestStore({
    objects: [
      { cluster: { id: 'c', spec: { annotations: { name: 'default', labels: { [HTTP_INGRESS]: 'true' } } } } },
      { secret: { id: 'x', spec: { annotations: { name: 'own' }, data: Buffer.from('no PEM') } } },
    ],
  })
  const wanted = spec('web', { ...ROUTE, 'shoal.http.tls': 'secret:own' })
  assert.match(faultOf(store.view(), wanted), /secret own cannot serve as certificate: it has no certificate/)
})
