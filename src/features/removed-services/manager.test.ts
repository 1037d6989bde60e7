import assert from 'node:assert/strict'
import test from 'node:test'
import { removeService } from '../../../manager/control/service-commands.ts'
import { removeStack } from '../../../manager/stack/remove-stack.ts'
import { createTestStore } from '../../../manager/store/test-store.ts'
import { REMOVED_SERVICES, removedServicesOf } from './manager.ts'

async function storeWith(stack: string, constraint = 'node.hostname==tern') {
  const labels = { 'com.docker.stack.namespace': stack, 'compose.service': 'web', 'shoal.up.host': 'shop.test' }
  const mounts = ['/srv/uploads', '/var/run/docker.sock'].map(source => ({ type: 'bind' as const, source }))
  const task = { container: { mounts }, placement: { constraints: [constraint] } }
  const service = { id: 'web', spec: { annotations: { name: 'shop_web', labels }, task } }
  const node = { id: 'n1', description: { hostname: 'tern' } }
  return (await createTestStore({ objects: [{ service }, { node }], hooks: [REMOVED_SERVICES] })).store
}

test("a removed service's host name and host paths outlast the removal of the rest of its stack", async () => {
  const store = await storeWith('shop')
  await store.update(tx => removeService(tx, 'web'))
  await store.update(tx => removeStack(tx, 'shop'))
  assert.deepEqual(removedServicesOf(store.view(), 'shop'), {
    hosts: { shop_web: 'shop.test' },
    pathNodes: { '/srv/uploads': 'tern' },
  })
})

test('stack rm gives the host name up, but not the node with the files', async () => {
  const store = await storeWith('shop')
  await store.update(tx => removeStack(tx, 'shop'))
  assert.deepEqual(removedServicesOf(store.view(), 'shop'), { hosts: {}, pathNodes: { '/srv/uploads': 'tern' } })
})

test('the paths of a service that is pinned by a node id are remembered too', async () => {
  const store = await storeWith('shop', 'node.id==n1')
  await store.update(tx => removeService(tx, 'web'))
  assert.deepEqual(removedServicesOf(store.view(), 'shop').pathNodes, { '/srv/uploads': 'tern' })
})

test('a record that cannot be stored does not prevent the removal', async () => {
  const store = await storeWith('not a name')
  await store.update(tx => removeService(tx, 'web'))
  assert.deepEqual([store.view().list('service'), store.view().list('resource')], [[], []])
})
