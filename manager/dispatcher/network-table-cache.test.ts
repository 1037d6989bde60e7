import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { HTTP_INGRESS } from '../../src/api/swarm/http/ingress-settings.ts'
import { createTestStore } from '../store/test-store.ts'
import { NetworkTableCache } from './network-table-cache.ts'

const task = (id: string, address: string) =>
  make('Task', {
    id,
    nodeId: 'n1',
    desiredState: 'running',
    status: { state: 'running' },
    networks: [{ networkId: 'net', addresses: [`${address}/24`] }],
  })

test('the cache rebuilds only changed endpoints, sorted by task id, and drops removed networks', async () => {
  const { store } = await createTestStore({ objects: [{ network: { id: 'net' } }, { node: { id: 'n1' } }] })
  const tables = new NetworkTableCache(store.view())
  const commits = store.watch(new AbortController().signal)[Symbol.asyncIterator]()
  const change = async (...work: Parameters<typeof store.update>): Promise<void> => {
    const next = commits.next()
    await store.update(...work)
    const commit = await next
    if (commit.done !== true) tables.refresh(tables.observe(commit.value))
  }
  const endpoints = () => tables.sharedTable('net')?.endpoints ?? []
  await change(tx => {
    tx.create('task', task('b', '10.0.0.3'))
    tx.create('task', task('c', '10.0.0.4'))
  })
  const before = endpoints()
  await change(tx => {
    tx.create('task', task('a', '10.0.0.2'))
    const last = tx.get('task', 'c')
    if (last !== undefined) tx.update('task', { ...last, desiredState: 'shutdown' })
  })
  assert.deepEqual(
    endpoints().map(({ taskId, ready }) => [taskId, ready]),
    [
      ['a', true],
      ['b', true],
      ['c', false],
    ],
  )
  assert.equal(endpoints()[1], before[0], 'the same object')
  await change(tx => {
    for (const id of ['a', 'b', 'c']) tx.remove('task', id)
    tx.remove('network', 'net')
  })
  assert.equal(tables.size, 0)
})

test('the table of the ingress network follows the settings of the HTTP ingress', async () => {
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'net', spec: { ingress: true } } },
      { cluster: { id: 'c', spec: { annotations: { name: 'default', labels: { [HTTP_INGRESS]: 'true' } } } } },
    ],
  })
  const tables = new NetworkTableCache(store.view())
  assert.equal(tables.sharedTable('net')?.httpIngress?.acmeThumbprint, '')
  const commits = store.watch(new AbortController().signal)[Symbol.asyncIterator]()
  const next = commits.next()
  await store.update(tx => {
    const cluster = tx.cluster()
    if (cluster !== undefined) tx.update('cluster', { ...cluster, acmeThumbprint: 'digest' })
  })
  const commit = await next
  if (commit.done !== true) tables.refresh(tables.observe(commit.value))
  assert.equal(tables.sharedTable('net')?.httpIngress?.acmeThumbprint, 'digest')
})

test('a registration touches no table, a new address of the node does', async () => {
  const node = { id: 'n1', status: { state: 'unknown', addr: 'old' }, attachments: [{ networkId: 'net' }] } as const
  const { store } = await createTestStore({ objects: [{ network: { id: 'net' } }, { node }] })
  const tables = new NetworkTableCache(store.view())
  const old = make('Node', node)
  const touchedBy = (addr: string): readonly string[] => {
    const object = make('Node', { ...node, status: { state: 'ready', addr } })
    return tables.observe({ view: store.view(), changes: [{ kind: 'node', action: 'update', object, old }] })
  }
  assert.deepEqual([touchedBy('old'), touchedBy('new')], [[], ['net']])
})
