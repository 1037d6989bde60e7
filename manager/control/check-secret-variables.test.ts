import assert from 'node:assert/strict'
import { test } from 'node:test'
import { VARIABLE_BYTES_MAX } from '../../src/api/swarm/secret-variables.ts'
import { RoutedCluster, routedSpec } from '../../test/support/routed-cluster.ts'
import { refuseUnresolved } from './check-secret-variables.ts'

const withVariable = (cluster: RoutedCluster) => {
  const secretId = cluster.store.view().findByName('secret', 'pw')?.id ?? ''
  const secrets = [{ secretId, secretName: 'pw', file: { name: 'env:PASSWORD', uid: 'variable' } }]
  return { task: { container: { image: 'web', secrets } } }
}

test('data that no variable can hold is refused for a new service, and at the update of a secret in use', async () => {
  const cases = [
    ['a\0b', /NUL/],
    [Uint8Array.of(0xff), /not UTF-8/],
    ['\r\n', /an empty line/],
    ['x'.repeat(VARIABLE_BYTES_MAX + 1), /larger than 100 KiB/],
  ] as const
  for (const [data, message] of cases) {
    const cluster = await RoutedCluster.create()
    await cluster.putSecret('pw', data)
    await assert.rejects(cluster.add('web', {}, withVariable(cluster)), { code: 'bad-secret-variable', message })
    await cluster.putSecret('pw', 'good')
    await cluster.add('web', {}, withVariable(cluster))
    await assert.rejects(cluster.putSecret('pw', data), { code: 'bad-secret-variable', message })
  }
})

test('a secret variable is refused while a manager is older', async () => {
  const description = { hostname: 'old', capability: 9, engineVersion: '0.4.0' }
  const cluster = await RoutedCluster.create([{ node: { id: 'n', role: 'manager', description } }])
  await cluster.putSecret('pw', 'good')
  await assert.rejects(cluster.add('web', {}, withVariable(cluster)), /on all managers; upgrade old \(0.4.0\)/)
})

test('a plain secret://NAME is refused when it is new, and otherwise gets a warning', async () => {
  const more = { task: { container: { image: 'web', env: ['A=secret://pw', 'B=secret://projects/1'] } } }
  const spec = routedSpec('web', {}, more)
  assert.throws(() => refuseUnresolved(spec), /A=secret:\/\/pw was sent as plain text.*\{\{"secret:\/\/pw"\}\}/)
  refuseUnresolved(spec, spec)
  assert.equal((await (await RoutedCluster.create()).add('web', {}, more)).length, 1)
})
