import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Labels } from '../../src/api/swarm/labels/label-values.ts'
import { RoutedCluster, routedSpec } from '../../test/support/routed-cluster.ts'
import { keepingProtection } from './keep-protection.ts'

const OPEN = { 'shoal.http': 'a.test', 'shoal.http.port': '80' }
const PRIVATE = { ...OPEN, 'shoal.http.allow': '192.0.2.0/24' }
const WEIGHT = { 'shoal.http.weight': '1' }
const ADMIN = { 'shoal.http.routes.a.path': '/admin', 'shoal.http.routes.a.auth': 'secret:users' }
const TRAEFIK = {
  'traefik.enable': 'true',
  'traefik.http.routers.a.rule': 'Host(`a.test`)',
  'traefik.http.services.a.loadbalancer.server.port': '80',
}
const INTERNAL = { ...TRAEFIK, 'traefik.constraint-label': 'traefik-internal' }

type Services = Readonly<Record<string, Labels>>

async function change(before: Services, after: Services, isRollback = false): Promise<void> {
  const services = (all: Services) =>
    Object.entries(all).map(([id, labels]) => make('Service', { id, spec: routedSpec(id, labels) }))
  const cluster = await RoutedCluster.create(services(before).map(service => ({ service })))
  await cluster.write(tx =>
    keepingProtection(
      tx,
      new ServiceRoutes(),
      () => {
        for (const id of Object.keys(before)) if (!(id in after)) tx.remove('service', id)
        for (const service of services(after)) {
          const old = tx.get('service', service.id)
          if (old === undefined) tx.create('service', service)
          else tx.update('service', { ...old, spec: service.spec })
        }
      },
      { isRollback },
    ),
  )
}

const EXPOSING: Readonly<Record<string, readonly [Services, Services]>> = {
  'a removed label': [{ a: PRIVATE }, { a: OPEN }],
  'a takeover': [{ a: PRIVATE }, { a: PRIVATE, b: { ...OPEN, 'shoal.takes-routes-from': 'a' } }],
  'a new host name': [{ a: PRIVATE }, { a: { ...OPEN, 'shoal.http': 'b.test' } }],
  'a renamed service': [{ a: PRIVATE }, { b: OPEN }],
  'the removal of a service that guards a shared route': [
    { a: { ...PRIVATE, ...WEIGHT }, b: { ...OPEN, ...WEIGHT } },
    { b: { ...OPEN, ...WEIGHT } },
  ],
  'a guarded path that falls to the open route': [{ a: { ...OPEN, ...ADMIN } }, { a: OPEN }],
  'a guarded route that moves to another path': [
    { a: { ...OPEN, ...ADMIN } },
    { a: { ...OPEN, ...ADMIN, 'shoal.http.routes.a.path': '/admin/api' } },
  ],
  'a guarded route that moves to another host': [
    { a: { ...OPEN, ...ADMIN } },
    { a: { ...OPEN, ...ADMIN, 'shoal.http.routes.a.host': 'b.test' } },
  ],
  'the end of a takeover that has left a guarded path behind': [
    { a: { ...OPEN, ...ADMIN }, b: { ...OPEN, 'shoal.takes-routes-from': 'a' } },
    { b: { ...OPEN, 'shoal.takes-routes-from': 'a' } },
  ],
  'a new name for both service and host': [{ a: PRIVATE }, { b: { ...OPEN, 'shoal.http': 'b.test' } }],
  'a service of an internal Traefik': [{}, { a: INTERNAL }],
}

for (const [name, [before, after]] of Object.entries(EXPOSING))
  test(`${name} needs an explicit word`, async () => {
    await assert.rejects(change(before, after), /shoal\.drops-protection=true/)
    await change(
      before,
      Object.fromEntries(
        Object.entries(after).map(([id, labels]) => [id, { ...labels, 'shoal.drops-protection': 'true' }]),
      ),
    )
  })

test('a rollback does not reuse an old agreement', async () => {
  const old = { ...OPEN, 'shoal.drops-protection': 'true' }
  await assert.rejects(change({ a: PRIVATE }, { a: old }, true), /first remove the protection/)
})

test('changes that expose nothing new pass', async () => {
  const harmless: readonly (readonly [Services, Services])[] = [
    [{ a: PRIVATE }, {}],
    [{ a: PRIVATE }, { a: { ...PRIVATE, 'shoal.http': 'b.test' } }],
    [{ a: PRIVATE }, { a: { ...PRIVATE, 'shoal.http.allow': '10.0.0.0/8' } }],
    [{ a: { ...PRIVATE, ...WEIGHT } }, { a: { ...PRIVATE, ...WEIGHT }, b: { ...OPEN, ...WEIGHT } }],
    [{ a: { ...OPEN, ...ADMIN } }, { b: { ...OPEN, ...ADMIN, 'shoal.http': 'b.test' } }],
    [{ a: OPEN, b: { ...PRIVATE, 'shoal.http.path': '/other' } }, { a: OPEN }],
    [{ a: INTERNAL }, { a: { ...INTERNAL, other: '1' } }],
    [{}, { a: { ...TRAEFIK, 'traefik.constraint-label': 'traefik-public' } }],
  ]
  for (const [before, after] of harmless) await assert.doesNotReject(change(before, after))
})

test('a new route verifies its tasks, and one of an earlier version is only reported', async () => {
  const cluster = await RoutedCluster.create()
  const secure = { ...OPEN, 'shoal.http.protocol': 'https' }
  await cluster.plant('old', secure)
  assert.match((await cluster.update('old', { ...secure, other: '1' })).join(), /does not verify/)
  assert.match((await cluster.add('new', { ...secure, 'shoal.http': 'b.test' })).join(), /503 unless the nodes trust/)
  assert.deepEqual(
    cluster.state().backends.map(({ route }) => route.transport?.verify),
    [undefined, true],
  )
})

test('a forgotten agreement is pointed out while the service has protection to lose', async () => {
  const cluster = await RoutedCluster.create()
  const warnings = await cluster.add('a', { ...PRIVATE, 'shoal.drops-protection': 'true' })
  assert.match(warnings.join(), /lets any later change drop/)
})
