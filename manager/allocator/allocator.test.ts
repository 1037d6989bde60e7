import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject, Task } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import type { ObjectStore, StoreWrite } from '../store/object-store.ts'
import { Allocator } from './allocator.ts'

const NOW_MS = 1_700_000_000_000
const INGRESS = { network: { id: 'ingress', spec: { annotations: { name: 'ingress' }, ingress: true } } }
const FRONT = { network: { id: 'front', spec: { annotations: { name: 'front' } } } }

test('the ingress network gets the first subnet of the pool, later networks the next ones', async () => {
  const { store } = await createTestStore({ objects: [FRONT, INGRESS] })
  await settle(store)
  assert.equal(store.view().get('network', 'ingress')?.state?.ipam?.configs[0]?.subnet, '10.0.0.0/24')
  assert.equal(store.view().get('network', 'front')?.state?.ipam?.configs[0]?.subnet, '10.0.1.0/24')
  assert.equal(store.view().get('network', 'front')?.state?.ipam?.configs[0]?.gateway, '10.0.1.1')
})

test('each network gets a VXLAN id of its own, not one that was freed a moment ago', async () => {
  const { store } = await createTestStore({ objects: [FRONT, INGRESS] })
  await settle(store)
  const vniOf = (id: string): number => store.view().get('network', id)?.state?.vni ?? 0
  const before = [vniOf('ingress'), vniOf('front')]
  await store.update(tx => {
    tx.remove('network', 'front')
    tx.create('network', make('Network', { ...FRONT.network, id: 'again' }))
  })
  await settle(store)
  assert.equal(new Set([...before, vniOf('again')]).size, 3)
  assert([...before, vniOf('again')].every(vni => vni >= 4096 && vni < 2 ** 24))
})

test("a decision reads no node's tasks", async t => {
  const { store } = await createTestStore({ objects: [FRONT, { node: { id: 'n1' } }] })
  const tasksOfNode = t.mock.method(store.view(), 'tasksOfNode')
  new Allocator().decide(store.view(), 'cluster', NOW_MS)
  assert.equal(tasksOfNode.mock.callCount(), 0)
})

test('a subnet the user asked for is used and is not given to another network', async () => {
  const asked = {
    network: { id: 'a', spec: { annotations: { name: 'a' }, ipam: { configs: [{ subnet: '10.0.0.0/23' }] } } },
  }
  const { store } = await createTestStore({ objects: [asked, FRONT] })
  await settle(store)
  assert.equal(store.view().get('network', 'a')?.state?.ipam?.configs[0]?.subnet, '10.0.0.0/23')
  assert.equal(store.view().get('network', 'front')?.state?.ipam?.configs[0]?.subnet, '10.0.2.0/24')
})

test('a new task gets addresses on its networks and the ingress network, and becomes pending', async () => {
  const { store } = await createTestStore({
    objects: [INGRESS, FRONT, service('web', { ports: [{ targetPort: 80, publishedPort: 8080 }] }), task('t1', 'web')],
  })
  await settle(store)
  const web = store.view().get('service', 'web')
  assert.deepEqual(web?.endpoint?.virtualIps, [
    { networkId: 'ingress', address: '10.0.0.2/24' },
    { networkId: 'front', address: '10.0.1.2/24' },
  ])
  const t1 = store.view().get('task', 't1')
  assert.equal(t1?.status?.state, 'pending')
  assert.equal(t1.status.message, 'pending task scheduling')
  assert.deepEqual(
    t1.networks.map(network => [network.networkId, network.addresses, network.aliases]),
    [
      ['ingress', ['10.0.0.3/24'], []],
      ['front', ['10.0.1.3/24'], ['web-alias']],
    ],
  )
  assert.deepEqual(
    t1.endpoint?.ports.map(port => port.publishedPort),
    [8080],
  )
})

test('a service with endpoint mode dnsrr gets no virtual IP', async () => {
  const { store } = await createTestStore({ objects: [FRONT, service('web', { mode: 'dnsrr' }), task('t1', 'web')] })
  await settle(store)
  assert.deepEqual(store.view().get('service', 'web')?.endpoint?.virtualIps ?? [], [])
  assert.equal(store.view().get('task', 't1')?.status?.state, 'pending')
})

test('a dynamic port starts at 30000, differs between services and survives an update', async () => {
  const { store } = await createTestStore({
    objects: [
      INGRESS,
      FRONT,
      service('a', { ports: [{ targetPort: 80 }] }),
      service('b', { ports: [{ targetPort: 80 }] }),
    ],
  })
  await settle(store)
  const portOf = (id: string): number | undefined => store.view().get('service', id)?.endpoint?.ports[0]?.publishedPort
  assert.deepEqual([portOf('a'), portOf('b')], [30000, 30001])
  const b = store.view().get('service', 'b')
  const spec = b?.spec
  assert(b !== undefined && spec?.endpoint !== undefined)
  const ports = [
    ...spec.endpoint.ports,
    { name: '', protocol: 'tcp', targetPort: 81, publishedPort: 9000, publishMode: 'ingress' } as const,
  ]
  await store.update(tx => tx.update('service', { ...b, spec: { ...spec, endpoint: { mode: 'vip', ports } } }))
  await settle(store)
  assert.deepEqual(
    store
      .view()
      .get('service', 'b')
      ?.endpoint?.ports.map(port => port.publishedPort)
      .sort(),
    [30001, 9000].sort(),
  )
})

test('the allocator gives out addresses serially, so that a freed one is not used next', async () => {
  const { store } = await createTestStore({ objects: [FRONT, service('web', { mode: 'dnsrr' }), task('t1', 'web')] })
  await settle(store)
  await finish(store, 't1')
  await store.update(tx => {
    tx.create('task', make('Task', task('t2', 'web').task))
  })
  await settle(store)
  assert.deepEqual(addressesOf(store, 't1'), ['10.0.0.2/24'])
  assert.deepEqual(addressesOf(store, 't2'), ['10.0.0.3/24'])
})

test('tasks on a full network stay new with a reason, until a finished task frees an address', async () => {
  const tiny = {
    network: { id: 'front', spec: { annotations: { name: 'front' }, ipam: { configs: [{ subnet: '10.9.0.0/29' }] } } },
  }
  const ids = ['t1', 't2', 't3', 't4', 't5', 't6']
  const { store } = await createTestStore({
    objects: [tiny, service('web', { mode: 'dnsrr' }), ...ids.map(id => task(id, 'web'))],
  })
  await settle(store)
  assert.deepEqual(
    ids.map(id => store.view().get('task', id)?.status?.state),
    ['pending', 'pending', 'pending', 'pending', 'pending', 'new'],
  )
  assert.equal(
    errorOf(store, 't6'),
    'network front has no free address: all of 10.9.0.0/29 are in use; remove services or containers from it, or use ' +
      'a network with a larger subnet (docker network create -d overlay --subnet)',
  )
  await finish(store, 't2')
  await settle(store)
  assert.equal(errorOf(store, 't6'), '')
  assert.deepEqual(addressesOf(store, 't6'), addressesOf(store, 't2'))
})

test('a node always has an address on the ingress network, on others while it has a live task there', async () => {
  const { store } = await createTestStore({
    objects: [INGRESS, FRONT, { node: { id: 'n1' } }, service('web', { mode: 'dnsrr' }), task('t1', 'web')],
  })
  await settle(store)
  assert.deepEqual(networksOfNode(store), ['ingress'])
  const t1 = store.view().get('task', 't1')
  assert(t1?.status !== undefined)
  await store.update(tx =>
    tx.update('task', {
      ...t1,
      nodeId: 'n1',
      status: { ...(t1.status as NonNullable<Task['status']>), state: 'assigned' },
    }),
  )
  await settle(store)
  assert.deepEqual(networksOfNode(store), ['ingress', 'front'])
  await finish(store, 't1')
  await settle(store)
  assert.deepEqual(networksOfNode(store), ['ingress'])
})

test('a task on the host network needs no address', async () => {
  const host = {
    service: {
      id: 'web',
      spec: { annotations: { name: 'web' }, replicated: {}, task: { networks: [{ target: 'host' }] } },
    },
  }
  const { store } = await createTestStore({
    objects: [
      host,
      { task: { id: 't1', serviceId: 'web', desiredState: 'running', spec: { networks: [{ target: 'host' }] } } },
    ],
  })
  await settle(store)
  assert.deepEqual(store.view().get('task', 't1')?.networks, [
    { networkId: 'host', addresses: [], aliases: [], driverOptions: {} },
  ])
})

test('the allocator gives out no addresses on networks that each host creates by itself', async () => {
  const wire = { id: 'wire', spec: { annotations: { name: 'wire' }, driver: { name: 'macvlan' }, configFrom: 'conf' } }
  const networks = [{ target: 'wire' }]
  const { store } = await createTestStore({
    objects: [
      { network: wire },
      { node: { id: 'n1' } },
      { service: { id: 'web', spec: { annotations: { name: 'web' }, replicated: {}, task: { networks } } } },
      { task: { id: 't1', serviceId: 'web', nodeId: 'n1', desiredState: 'running', spec: { networks } } },
    ],
  })
  await settle(store)
  const view = store.view()
  assert.deepEqual(view.get('network', 'wire')?.state, make('NetworkState', { driver: 'macvlan' }))
  assert.deepEqual([view.get('service', 'web')?.endpoint, view.get('node', 'n1')?.attachments], [undefined, []])
  const t1 = view.get('task', 't1')
  assert.deepEqual([t1?.status?.state, t1?.networks[0]?.networkId, t1?.networks[0]?.addresses], ['pending', 'wire', []])
})

test('a service gets a taken port when the service that publishes it is removed', async () => {
  const { store } = await createTestStore({
    objects: [
      INGRESS,
      FRONT,
      service('a', { ports: [{ targetPort: 80, publishedPort: 80 }] }),
      service('b', { ports: [{ targetPort: 80, publishedPort: 80 }] }),
      task('t1', 'b'),
    ],
  })
  await settle(store)
  assert.equal(store.view().get('service', 'b')?.endpoint, undefined)
  assert.equal(
    errorOf(store, 't1'),
    'port 80/tcp is published by service a already; publish another one, or remove it there',
  )
  await store.update(tx => tx.remove('service', 'a'))
  await settle(store)
  assert.equal(store.view().get('task', 't1')?.status?.state, 'pending')
})

test('tasks say when no subnet is left for their network, and go on when another network is removed', async () => {
  const { store } = await createTestStore({
    objects: [
      { cluster: { id: 'c', addressPool: ['10.5.0.0/24'], subnetSize: 25 } },
      INGRESS,
      { network: { id: 'other', spec: { annotations: { name: 'other' } } } },
    ],
  })
  await settle(store)
  await store.update(tx => {
    tx.create('network', make('Network', FRONT.network))
    tx.create('service', make('Service', service('web', { mode: 'dnsrr' }).service ?? {}))
    tx.create('task', make('Task', task('t1', 'web').task))
  })
  await settle(store)
  assert.equal(
    errorOf(store, 't1'),
    "network front has no subnet: no /25 is left in the cluster's address pool 10.5.0.0/24; remove unused " +
      'networks, or name a subnet (docker network create -d overlay --subnet)',
  )
  await store.update(tx => tx.remove('network', 'other'))
  await settle(store)
  assert.deepEqual([store.view().get('task', 't1')?.status?.state, errorOf(store, 't1')], ['pending', ''])
})

test('a node gets no address of its own on a full network, so that its tasks can start', async () => {
  const tiny = {
    network: { id: 'front', spec: { annotations: { name: 'front' }, ipam: { configs: [{ subnet: '10.9.0.0/29' }] } } },
  }
  const ids = ['t1', 't2', 't3', 't4', 't5']
  const { store } = await createTestStore({
    objects: [tiny, { node: { id: 'n1' } }, service('web', { mode: 'dnsrr' }), ...ids.map(id => task(id, 'web'))],
  })
  await settle(store)
  for (const id of ids) await assign(store, id, 'n1')
  await settle(store)
  assert.deepEqual(
    store
      .view()
      .get('node', 'n1')
      ?.attachments.map(each => [each.networkId, each.addresses]),
    [['front', []]],
  )
})

test('a task on a node without an ingress address shows the reason, and a larger network fixes it', async () => {
  const ingress = (id: string, subnet: string): Draft<StoreObject> => ({
    network: { id, spec: { annotations: { name: 'ingress' }, ingress: true, ipam: { configs: [{ subnet }] } } },
  })
  const { store } = await createTestStore({
    objects: [
      ingress('small', '10.0.0.0/24'),
      service('web', { ports: [{ targetPort: 80 }] }),
      FRONT,
      task('t1', 'web'),
    ],
  })
  await settle(store)
  await store.update(tx => {
    for (let at = 0; at < 300; at++) tx.create('node', make('Node', { id: `n${at}` }))
  })
  const without = (): readonly string[] =>
    store
      .view()
      .list('node')
      .filter(node => node.attachments.length === 0)
      .map(node => node.id)
  await settle(store)
  const [first = ''] = without()
  assert.notEqual(first, '')
  await assign(store, 't1', first)
  await settle(store)
  assert.match(
    errorOf(store, 't1'),
    /^node n\d+ has no address for published ports: network ingress has no free address/,
  )
  assert.match(errorOf(store, 't1'), /--ingress-subnet-add/)
  await store.update(tx => {
    tx.remove('task', 't1')
    tx.remove('service', 'web')
    tx.remove('network', 'small')
  })
  await settle(store)
  await store.update(tx => tx.create('network', make('Network', ingress('large', '10.11.0.0/16').network ?? {})))
  await settle(store)
  assert.deepEqual(without(), [])
})

test('thousands of tasks are allocated in a few decisions, each address once', async () => {
  const wide = {
    network: { id: 'front', spec: { annotations: { name: 'front' }, ipam: { configs: [{ subnet: '10.8.0.0/16' }] } } },
  }
  const ids = Array.from({ length: 2000 }, (_, at) => `t${at}`)
  const { store } = await createTestStore({
    objects: [wide, service('web', { mode: 'dnsrr' }), ...ids.map(id => task(id, 'web'))],
  })
  const decisions = await settle(store)
  assert(decisions < 10, `${decisions} decisions`)
  assert.equal(new Set(ids.flatMap(id => addressesOf(store, id))).size, ids.length)
})

test("a network with IPv6 gives each task an IPv4 and an IPv6 address, from the cluster's own range", async () => {
  const front = {
    network: { ...FRONT.network, spec: { ...FRONT.network.spec, ipv6Enabled: true } },
  }
  const { store } = await createTestStore({
    objects: [front, { node: { id: 'n1' } }, service('web', {}), task('t1', 'web'), task('t2', 'web')],
  })
  await settle(store)
  const subnet = store.view().get('network', 'front')?.state?.ipv6?.subnet ?? ''
  assert.match(subnet, /^fd[0-9a-f:]+::\/64$/)
  const at = (offset: number): string => subnet.replace('::/', `::${offset}/`)
  assert.deepEqual(store.view().get('service', 'web')?.endpoint?.virtualIps, [
    { networkId: 'front', address: '10.0.0.2/24', address6: at(2) },
  ])
  assert.deepEqual(
    ['t1', 't2'].map(id => store.view().get('task', id)?.networks[0]?.address6),
    [at(3), at(4)],
  )
})

test('a task that gets no address names the IPv6 range if that is the one that is full', async () => {
  const ipam = { configs: [{ subnet: '10.9.0.0/24' }, { subnet: 'fd00:1::/64', range: 'fd00:1::/126' }] }
  const front = { network: { id: 'front', spec: { annotations: { name: 'front' }, ipv6Enabled: true, ipam } } }
  const tasks = ['t1', 't2', 't3', 't4', 't5'].map(id => task(id, 'web'))
  const { store } = await createTestStore({ objects: [front, service('web', { mode: 'dnsrr' }), ...tasks] })
  await settle(store)
  assert.match(errorOf(store, 't5'), /has no free address: all of the range fd00:1::\/126 are in use/)
})

test('a network without IPv4, and an IPv6 address that was asked for and is taken', async () => {
  const spec = { annotations: { name: 'front' }, ipv4Disabled: true, ipv6Enabled: true }
  const ipam = { configs: [{ subnet: 'fd00:1::/64', range: 'fd00:1::1:0/112', gateway: 'fd00:1::9' }] }
  const attachment = (id: string, address: string): Draft<StoreObject> => ({
    task: {
      id,
      desiredState: 'running',
      spec: { attachment: {}, networks: [{ target: 'front', addresses: [address] }] },
    },
  })
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'front', spec: { ...spec, ipam } } },
      service('web', { mode: 'dnsrr' }),
      task('t1', 'web'),
      attachment('a1', 'fd00:1::77'),
      // The same last four bytes would be the same MAC.
      attachment('a2', 'fd00:1::5:0:77'),
    ],
  })
  await settle(store)
  const { state } = store.view().get('network', 'front') ?? {}
  assert.deepEqual([state?.ipam?.configs, state?.ipv6?.gateway], [[], 'fd00:1::9'])
  const given = ['t1', 'a1', 'a2'].map(id => store.view().get('task', id))
  assert.deepEqual(
    given.map(each => [each?.status?.state, each?.networks[0]?.addresses, each?.networks[0]?.address6]),
    [
      ['pending', [], 'fd00:1::1:0/64'],
      ['pending', [], 'fd00:1::77/64'],
      ['rejected', undefined, undefined],
    ],
  )
})

test('the allocator adds the IPv6 addresses that an older leader did not give', async () => {
  const front = { network: { ...FRONT.network, spec: { ...FRONT.network.spec, ipv6Enabled: true } } }
  const { store } = await createTestStore({
    objects: [INGRESS, front, { node: { id: 'n1' } }, service('web', {}), task('t1', 'web')],
  })
  await settle(store)
  const web = store.view().get('service', 'web')
  assert(web?.endpoint !== undefined)
  const { endpoint } = web
  const virtualIps = endpoint.virtualIps.map(({ networkId, address }) => ({ networkId, address }))
  await store.update(tx => tx.update('service', { ...web, endpoint: { ...endpoint, virtualIps } }))
  await settle(store)
  const again = store.view().get('service', 'web')?.endpoint?.virtualIps[0]
  assert.equal(again?.address, virtualIps[0]?.address)
  assert.match(again?.address6 ?? '', /^fd/)
})

function service(
  id: string,
  endpoint: { mode?: 'vip' | 'dnsrr'; ports?: readonly { targetPort: number; publishedPort?: number }[] },
): Draft<StoreObject> {
  return {
    service: {
      id,
      spec: {
        annotations: { name: id },
        replicated: {},
        endpoint,
        task: { networks: [{ target: 'front', aliases: [`${id}-alias`] }] },
      },
    },
  }
}

function task(id: string, serviceId: string) {
  return {
    task: {
      id,
      serviceId,
      desiredState: 'running',
      spec: { networks: [{ target: 'front', aliases: [`${serviceId}-alias`] }] },
    },
  } as const
}

function addressesOf(store: ObjectStore, id: string): readonly string[] {
  return (
    store
      .view()
      .get('task', id)
      ?.networks.flatMap(network => network.addresses) ?? []
  )
}

function errorOf(store: ObjectStore, id: string): string {
  return store.view().get('task', id)?.status?.err ?? ''
}

async function assign(store: ObjectStore, id: string, nodeId: string): Promise<void> {
  await store.update(tx => {
    const found = tx.get('task', id)
    if (found === undefined) return
    const blank = make('TaskStatus', {})
    tx.update('task', { ...found, nodeId, status: { ...blank, ...found.status, state: 'assigned' } })
  })
}

function networksOfNode(store: ObjectStore): string[] {
  return (
    store
      .view()
      .get('node', 'n1')
      ?.attachments.map(attachment => attachment.networkId) ?? []
  )
}

async function finish(store: ObjectStore, id: string): Promise<void> {
  await store.update(tx => {
    const found = tx.get('task', id)
    assert(found?.status !== undefined)
    tx.update('task', { ...found, status: { ...found.status, state: 'shutdown' } })
  })
}

/** Repeats decisions until nothing is left to do. Returns the number of decisions with writes. */
async function settle(store: ObjectStore): Promise<number> {
  const allocator = new Allocator()
  for (let round = 0; round < 100; round++) {
    const { writes } = allocator.decide(store.view(), 'cluster', NOW_MS)
    if (writes.length === 0) return round
    await store.update(tx => {
      for (const write of writes) apply(tx, write)
    })
  }
  throw new Error('the allocator does not settle')
}

function apply(tx: Parameters<Parameters<ObjectStore['update']>[0]>[0], write: StoreWrite): void {
  if (write.action === 'remove') tx.remove(write.kind, write.id)
  else if (write.action === 'update') tx.update(write.kind, write.object)
  else tx.create(write.kind, write.object)
}
