import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject, Task } from '../../src/api/generated/objects.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import { createTestStore } from '../store/test-store.ts'
import { buildSharedTable } from './build-network-table.ts'

test('a table lists as backends only tasks that serve and are desired to run', async () => {
  const task = (id: string, more: Draft<Task>): Draft<StoreObject> => ({
    task: {
      id,
      serviceId: 's',
      nodeId: 'n',
      desiredState: 'running',
      networks: [{ networkId: 'net', addresses: [`10.0.1.${id}/24`] }],
      ...more,
    },
  })
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'net', spec: { annotations: { name: 'front' } } } },
      { node: { id: 'n' } },
      { service: { id: 's', spec: { annotations: { name: 'web' } } } },
      task('2', { status: { state: 'running' } }),
      task('3', { status: { state: 'starting' } }),
      task('4', { status: { state: 'running', leaving: true } }),
      task('5', { status: { state: 'running' }, desiredState: 'shutdown' }),
      task('6', { status: { state: 'failed' } }),
      task('7', { status: { state: 'running' }, standby: true }),
    ],
  })
  const network = store.view().get('network', 'net')
  assert.ok(network !== undefined)
  const { endpoints, services } = buildSharedTable(store.view(), network, store.view().list('task'))
  assert.deepEqual(
    services.map(service => service.backends),
    [['10.0.1.2']],
  )
  assert.deepEqual(
    endpoints.map(endpoint => [endpoint.taskId, endpoint.ready]),
    [
      ['2', true],
      ['3', false],
      ['4', false],
      ['5', false],
      ['7', false],
    ],
  )
})

test('the starting replicas of `shoal up` stand in while their service has no ready task', async () => {
  const task = (id: string, serviceId: string, more: Draft<Task> = {}): Draft<StoreObject> => ({
    task: {
      ...{ id, serviceId, nodeId: 'n', desiredState: 'running', status: { state: 'starting' } },
      serviceAnnotations: { labels: { 'compose.service': serviceId } },
      networks: [{ networkId: 'net', addresses: [`10.0.1.${id}/24`] }],
      ...more,
    },
  })
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'net', spec: { annotations: { name: 'front' } } } },
      { node: { id: 'n' } },
      task('2', 'alone'),
      task('3', 'alone', { desiredState: 'shutdown' }),
      task('4', 'alone', { status: { state: 'preparing' } }),
      task('5', 'served'),
      task('6', 'served', { status: { state: 'running' } }),
      task('7', 'plain', { serviceAnnotations: {} }),
    ],
  })
  const network = store.view().get('network', 'net') ?? assert.fail()
  const { endpoints } = buildSharedTable(store.view(), network, store.view().list('task'))
  assert.deepEqual(
    endpoints.filter(({ standsIn }) => standsIn).map(({ taskId, ready }) => [taskId, ready]),
    [['2', false]],
  )
})

test('a service of `shoal up` that has completed has no address, as under Compose', async () => {
  const objectsOf = (id: string, state: 'complete' | 'running' | 'failed', isCompose = true): Draft<StoreObject>[] => [
    {
      service: {
        id,
        spec: {
          annotations: { name: id, labels: isCompose ? { 'compose.service': id } : {} },
          replicated: { replicas: 1 },
          task: { restart: { condition: 'on-failure' }, networks: [{ target: 'net' }] },
        },
        endpoint: { virtualIps: [{ networkId: 'net', address: '10.0.1.2/24' }] },
      },
    },
    { task: { id, serviceId: id, slot: 1, nodeId: 'n', status: { state, appliedAtMs: 1 } } },
  ]
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'net', spec: { annotations: { name: 'front' } } } },
      { node: { id: 'n' } },
      ...objectsOf('done', 'complete'),
      ...objectsOf('failed', 'failed'),
      ...objectsOf('plain', 'complete', false),
      ...objectsOf('runs', 'running'),
    ],
  })
  const network = store.view().get('network', 'net') ?? assert.fail()
  const { services } = buildSharedTable(store.view(), network, store.view().list('task'))
  assert.deepEqual(
    services.map(({ name, virtualIp }) => [name, virtualIp]),
    [
      ['done', ''],
      ['failed', '10.0.1.2'],
      ['plain', '10.0.1.2'],
      ['runs', '10.0.1.2'],
    ],
  )
})

test('a changed target port takes effect once half of the ready tasks have it', async () => {
  const endpoint = (targetPort: number) => ({ ports: [{ publishedPort: 8080, targetPort }] })
  const served = async (targets: readonly number[], capability = CAPABILITY): Promise<string> => {
    const networks = (host: number) => [{ networkId: 'net', addresses: [`10.0.0.${host}/24`] }]
    const tasks = targets.map((target, at) => ({
      ...({
        id: `t${at}`,
        serviceId: 's',
        nodeId: 'n',
        desiredState: 'running',
        status: { state: 'running' },
      } as const),
      ...{ networks: networks(at + 1), endpoint: endpoint(target) },
    }))
    const { store } = await createTestStore({
      objects: [
        { network: { id: 'net', spec: { ingress: true } } },
        { node: { id: 'n', description: { capability }, attachments: networks(9) } },
        { service: { id: 's', endpoint: { ...endpoint(81), virtualIps: [{ networkId: 'net' }] } } },
        ...tasks.map(task => ({ task })),
      ],
    })
    const view = store.view()
    const [service] = buildSharedTable(view, view.get('network', 'net') ?? assert.fail(), view.list('task')).services
    return `${service?.ports[0]?.targetPort} at ${service?.backends.join(' ')}`
  }
  assert.equal(await served([80]), '80 at 10.0.0.1')
  assert.equal(await served([80, 81, 80]), '80 at 10.0.0.1 10.0.0.3')
  assert.equal(await served([80, 81]), '81 at 10.0.0.2')
  assert.equal(await served([]), '81 at ')
  assert.equal(await served([80], 9), '81 at 10.0.0.1')
})

test('the short name of a guest on a shared network is known only to its own stack', async () => {
  const db = (stack: string): Draft<StoreObject> => ({
    service: {
      id: stack,
      spec: {
        annotations: { name: `${stack}_db`, labels: { 'com.docker.stack.namespace': stack } },
        task: { networks: [{ target: 'net', aliases: ['db'] }] },
      },
    },
  })
  const annotations = { name: 'proxy', labels: { 'shoal.shared-with': 'shop' } }
  const { store } = await createTestStore({
    objects: [{ network: { id: 'net', spec: { annotations } } }, db('billing'), db('shop')],
  })
  const network = store.view().get('network', 'net') ?? assert.fail()
  assert.deepEqual(
    buildSharedTable(store.view(), network, []).services.map(({ names, nameInGroup }) => [names, nameInGroup]),
    [
      [['billing_db', 'db'], 'db'],
      [['shop_db'], 'db'],
    ],
  )
})

test('a table has the ingress ports, and UDP host ports that share a target port with one of them', async () => {
  const ports = [
    { protocol: 'tcp', targetPort: 80, publishedPort: 8080, publishMode: 'ingress' },
    { protocol: 'tcp', targetPort: 80, publishedPort: 8081, publishMode: 'host' },
    { protocol: 'udp', targetPort: 53, publishedPort: 5353, publishMode: 'ingress' },
    { protocol: 'udp', targetPort: 53, publishedPort: 0, publishMode: 'host' },
    { protocol: 'udp', targetPort: 54, publishedPort: 54, publishMode: 'host' },
  ] as const
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'ing', spec: { annotations: { name: 'ingress' }, ingress: true } } },
      {
        service: {
          id: 's',
          spec: {
            annotations: { name: 'dns' },
            task: { container: { host: { hostIps: { '80/tcp': '127.0.0.1', '5353:53/udp': '10.0.0.1,::1' } } } },
          },
          endpoint: { ports, virtualIps: [{ networkId: 'ing', address: '10.0.0.5/24' }] },
        },
      },
    ],
  })
  const network = store.view().get('network', 'ing')
  assert.ok(network !== undefined)
  const [service] = buildSharedTable(store.view(), network, []).services
  assert.deepEqual(
    service?.ports.map(port => `${port.protocol}/${port.targetPort} ${port.publishMode}`),
    ['tcp/80 ingress', 'udp/53 ingress', 'udp/53 host'],
  )
  assert.deepEqual(service.hostIps, { '8080/tcp': '127.0.0.1', '5353/udp': '10.0.0.1,::1' })
})

test('the table of an isolated network has the services that each service declares to reach', async () => {
  const service = (name: string, reaches?: string, stack?: string): Draft<StoreObject> => ({
    service: {
      id: name,
      spec: {
        annotations: {
          name,
          labels: {
            ...(reaches === undefined ? {} : { 'shoal.reaches': reaches }),
            ...(stack === undefined ? {} : { 'com.docker.stack.namespace': stack }),
          },
        },
        task: { networks: [{ target: 'net' }] },
      },
    },
  })
  for (const [options, expected] of [
    [{ 'shoal.isolation': 'stack' }, [['*'], [], ['shop_db'], ['blog_db', 'shop_db']]],
    [{}, [[], [], [], []]],
  ] as const) {
    const { store } = await createTestStore({
      objects: [
        { network: { id: 'net', spec: { annotations: { name: 'front' } }, state: { options } } },
        service('a_proxy', '*'),
        service('blog_db', undefined, 'blog'),
        service('shop_db', 'db', 'shop'),
        service('z_backup', '*_db, gone'),
      ],
    })
    const network = store.view().get('network', 'net')
    assert.ok(network !== undefined)
    assert.deepEqual(
      buildSharedTable(store.view(), network, []).services.map(({ reaches }) => reaches),
      expected,
    )
  }
})

test('a table has the hostnames of tasks and of containers without a service', async () => {
  const task = (id: string, spec: Draft<NonNullable<Task['spec']>>): Draft<StoreObject> => ({
    task: { id, slot: 2, nodeId: 'n', spec, networks: [{ networkId: 'net', addresses: [`10.0.1.${id}/24`] }] },
  })
  const costly = '{{range $i := .Task.ID}}{{end}}'
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'net' } },
      { node: { id: 'n', description: { hostname: 'h7' } } },
      task('2', { container: { hostname: 'rabbit-{{.Task.Slot}}-{{.Node.Hostname}}' } }),
      task('3', { container: { hostname: 'mq' } }),
      task('4', { container: {} }),
      task('5', { container: { hostname: costly } }),
      task('6', { attachment: { containerId: 'c', names: ['web'], hostname: 'web-host' } }),
    ],
  })
  const network = store.view().get('network', 'net')
  assert.ok(network !== undefined)
  assert.deepEqual(
    buildSharedTable(store.view(), network, store.view().list('task')).endpoints.map(endpoint => endpoint.hostname),
    ['rabbit-2-h7', 'mq', undefined, undefined, 'web-host'],
  )
})

test('a table has stacks and slots, also of a removed stack whose tasks are still stopping', async () => {
  const annotations = { name: 'shop_web', labels: { 'com.docker.stack.namespace': 'shop' } }
  const task = (id: string, more: Draft<Task>): Draft<StoreObject> => ({
    task: { id, nodeId: 'n', networks: [{ networkId: 'net', addresses: [`10.0.1.${id}/24`] }], ...more },
  })
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'net', spec: { annotations: { name: 'front' } } } },
      { node: { id: 'n', status: { state: 'down' } } },
      { service: { id: 'w', spec: { annotations } } },
      task('2', { serviceId: 'w', slot: 3 }),
      task('3', { serviceId: 'gone', slot: 1, serviceAnnotations: { ...annotations, name: 'shop_db' } }),
      task('4', { serviceId: 'w', slot: 2, jobIteration: 1 }),
    ],
  })
  const network = store.view().get('network', 'net')
  assert.ok(network !== undefined)
  const { endpoints, services } = buildSharedTable(store.view(), network, store.view().list('task'))
  assert.deepEqual(
    endpoints.map(endpoint => endpoint.slot),
    [3, 1, undefined],
  )
  assert.ok(
    endpoints.every(endpoint => endpoint.lost === true),
    'nothing is heard of the node',
  )
  assert.deepEqual(
    services.map(({ names, group, nameInGroup }) => [names, group, nameInGroup]),
    [
      [['shop_web'], 'shop', 'web'],
      [[], 'shop', 'db'],
    ],
  )
})
