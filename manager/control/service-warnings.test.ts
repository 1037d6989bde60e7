import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RoutedCluster } from '../../test/support/routed-cluster.ts'

test('a service whose image watch would be the first resource is warned that it ends downgrades', async () => {
  const cluster = await RoutedCluster.create()
  assert.deepEqual(await cluster.add('plain', {}), [])
  const warnings = await cluster.add('watched', { 'shoal.update': 'digest' })
  assert.match(warnings.join(), /managers need Shoal 0\.2\.0 or later for good/)
  assert.deepEqual(await cluster.update('watched', { 'shoal.update': 'digest', more: '' }), [])
})
