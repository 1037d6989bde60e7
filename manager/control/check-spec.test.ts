import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Labels } from '../../src/api/swarm/labels/label-values.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { RoutedCluster, routedSpec } from '../../test/support/routed-cluster.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { createService } from './service-commands.ts'

const ROUTE = { 'shoal.http': 'app.test', 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
const PORT = { endpoint: { ports: [{ targetPort: 80, publishedPort: 8080 }] } }
const SECRET = { secretId: 'x', secretName: 'key', file: { name: 'key' } }

interface Case {
  readonly labels?: Labels
  readonly more?: Draft<ServiceSpec>
  /** What happens between the update and its rollback. */
  readonly meanwhile: (cluster: RoutedCluster) => Promise<unknown>
  readonly reason: RegExp
}

const CASES: Readonly<Record<string, Case>> = {
  route: { labels: ROUTE, meanwhile: each => each.add('app', ROUTE), reason: /service app has the route/ },
  port: { more: PORT, meanwhile: each => each.add('app', {}, PORT), reason: /port '8080' is already in use/ },
  secret: {
    more: { task: { container: { image: 'web', secrets: [SECRET] } } },
    meanwhile: each => each.write(tx => tx.remove('secret', 'x')),
    reason: /secret not found: key/,
  },
  network: {
    more: { task: { container: { image: 'web' }, networks: [{ target: 'back' }] } },
    meanwhile: each => each.write(tx => tx.remove('network', 'n')),
    reason: /network n not found/,
  },
  dependency: {
    labels: { 'shoal.depends-on': 'app' },
    meanwhile: each => each.add('app', { 'shoal.depends-on': 'old' }),
    reason: /would wait for each other/,
  },
}

for (const [what, { labels = {}, more = {}, meanwhile, reason }] of Object.entries(CASES))
  test(`a rollback is refused like an update when its ${what} is no longer to be had`, async () => {
    const cluster = await RoutedCluster.create([
      { secret: { id: 'x', spec: { annotations: { name: 'key' } } } },
      { network: { id: 'n', spec: { annotations: { name: 'back' } } } },
    ])
    await cluster.add('old', labels, more)
    await cluster.update('old', {})
    await cluster.rollBack('old')
    await cluster.rollBack('old')
    await meanwhile(cluster)
    await assert.rejects(cluster.rollBack('old'), reason)
  })

test('a failed update whose previous spec would be refused is paused, and says why', async () => {
  const annotations = { name: 'default', labels: { 'shoal.http.ingress': 'true' } }
  const world = await TaskWorld.create([
    { cluster: { id: 'c', spec: { annotations } } },
    nodeDraft('n1'),
    serviceDraft({ annotations: { name: 'old', labels: ROUTE }, update: { failureAction: 'rollback' } }),
  ])
  await world.run()
  await world.updateService(spec => make('ServiceSpec', { ...withImage('b')(spec), annotations: { name: 'old' } }))
  await world.store.update(tx => createService(tx, 'a', routedSpec('app', ROUTE), world.nowMs))
  await world.run()
  await world.fail(world.live().find(task => task.spec?.container?.image === 'b'))
  await world.settle()
  const { spec, updateStatus } = world.service()
  assert.deepEqual([spec?.annotations?.labels, updateStatus?.state], [{}, 'paused'])
  assert.match(updateStatus?.message ?? '', /^update paused due to .*; cannot roll back .*: service app has the route/)
})
