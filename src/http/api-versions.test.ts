import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startApi, type TestApi } from '../../test/support/fake-api.ts'
import { fakeBackends, type FakeBackends } from '../../test/support/fake-backends.ts'
import type { ContainerInspectResponse, HostConfig } from '../api/engine/engine-json.ts'

type Json = Readonly<Record<string, unknown>>

/** The response for each API version; '' is a path without one. */
async function answers(api: TestApi, path: string, versions: readonly string[]): Promise<readonly Json[]> {
  return Promise.all(
    versions.map(async version => (await api.call<Json>('GET', `${version === '' ? '' : `/v${version}`}${path}`)).body),
  )
}

const NETWORK_SETTINGS = {
  Bridge: '',
  IPAddress: '172.17.0.2',
  Gateway: '172.17.0.1',
  SandboxID: 'box',
  SandboxKey: '/key',
  Ports: {},
  Networks: { bridge: { IPAddress: '172.17.0.2' } },
}

function withContainer(): FakeBackends {
  const backends = fakeBackends()
  const inspect = async (): Promise<ContainerInspectResponse> => ({
    Id: 'c',
    Config: { OnBuild: null, MacAddress: '02:42:00:00:00:01', Image: 'busybox' },
    HostConfig: { KernelMemoryTCP: 0, Memory: 5 },
    NetworkSettings: NETWORK_SETTINGS,
  })
  return { ...backends, containers: Object.assign(backends.containers, { inspect }) }
}

test('since 1.52 a container has its addresses in Networks alone; clients without a version get both', async () => {
  await using api = await startApi(withContainer())
  const [old, now, unaware] = await answers(api, '/containers/c/json', ['1.51', '1.52', ''])
  const { SandboxID, SandboxKey, Ports, Networks } = NETWORK_SETTINGS
  assert.deepEqual(old?.['NetworkSettings'], NETWORK_SETTINGS)
  assert.deepEqual(unaware, old)
  const { OnBuild, MacAddress, ...config } = old['Config'] as Json
  const { KernelMemoryTCP, ...host } = old['HostConfig'] as Json
  assert.deepEqual([OnBuild, MacAddress, KernelMemoryTCP], [null, '02:42:00:00:00:01', 0])
  assert.deepEqual(now, {
    Id: 'c',
    Config: { ...config, Image: 'busybox', Tty: false },
    HostConfig: { ...host, Memory: 5 },
    NetworkSettings: { SandboxID, SandboxKey, Ports, Networks },
  })
})

test("SDKs that use the daemon's newest version are treated as clients without a version", async () => {
  await using api = await startApi(withContainer())
  const asked = async (userAgent: string): Promise<unknown> => {
    const headers = { 'User-Agent': userAgent }
    const { body } = await api.call<ContainerInspectResponse>('GET', '/v1.56/containers/c/json', undefined, headers)
    return body.NetworkSettings?.IPAddress
  }
  assert.deepEqual(
    [
      await asked('docker-sdk-python/7.1.0'),
      await asked('ansible-community.docker'),
      await asked('Docker-Client/29.5.2 (linux)'),
    ],
    ['172.17.0.2', '172.17.0.2', undefined],
  )
})

test('since 1.52 an image omits empty fields', async () => {
  const backends = fakeBackends()
  const image = { Id: 'i', Parent: '', Comment: 'made', DockerVersion: '', Author: '', Config: { Cmd: null, User: '' } }
  const images = { ...backends.images, inspect: async () => image }
  await using api = await startApi({ ...backends, images })
  const [old, now] = await answers(api, '/images/i/json', ['1.51', '1.52'])
  assert.deepEqual([old?.['Author'], old?.['Parent'], old?.['Config']], ['', '', { ...EMPTY_CONFIG, Cmd: null }])
  assert.deepEqual(now, { Id: 'i', Comment: 'made', Config: {} })
})

const EMPTY_CONFIG = {
  Cmd: null,
  Entrypoint: null,
  Env: null,
  Labels: null,
  OnBuild: null,
  User: '',
  Volumes: null,
  WorkingDir: '',
}

test('since 1.53 an image lists the repositories that it was pulled from', async () => {
  const backends = fakeBackends()
  const digest = `sha256:${'a'.repeat(64)}`
  const image = { Id: 'i', RepoDigests: [`busybox@${digest}`, `reg:5000/x@${digest}`, `reg:5000/x@${digest}`] }
  await using api = await startApi({ ...backends, images: { ...backends.images, inspect: async () => image } })
  const [old, now] = await answers(api, '/images/i/json', ['1.52', '1.53'])
  assert.deepEqual(
    [old?.['Identity'], now?.['Identity']],
    [undefined, { Pull: [{ Repository: 'docker.io/library/busybox' }, { Repository: 'reg:5000/x' }] }],
  )
})

test('since 1.52 events are JSON lines without status, id and from, in the format of the Accept header', async () => {
  const backends = fakeBackends()
  const event = { Type: 'container', Action: 'start', Actor: { ID: 'c' }, time: 5, timeNano: 5e9 } as const
  backends.recentEvents.push(event)
  await using api = await startApi(backends)
  const read = async (version: string, accept = '') => {
    const path = `${version}/events?since=1&until=9`
    const { text, headers } = await api.call('GET', path, undefined, accept === '' ? {} : { Accept: accept })
    return [headers['content-type'], text] as const
  }
  const [now, old] = [JSON.stringify(event), JSON.stringify({ status: 'start', id: 'c', ...event })]
  assert.deepEqual(await read('/v1.51'), ['application/json', `${old}\r\n`])
  assert.deepEqual(await read(''), ['application/json', `${old}\r\n`])
  assert.deepEqual(await read('/v1.52'), ['application/jsonl', `${now}\r\n`])
  assert.deepEqual(await read('/v1.52', 'text/html, application/x-ndjson'), ['application/x-ndjson', `${now}\r\n`])
  assert.deepEqual(await read('/v1.52', 'application/json-seq'), ['application/json-seq', `\x1e${now}\n`])
})

test('since 1.52 disk usage has totals, and lists only for verbose requests', async () => {
  const backends = fakeBackends()
  const containers = [
    { Id: 'a', State: 'running', SizeRw: 5 },
    { Id: 'b', State: 'exited', SizeRw: 7 },
  ] as const
  const images = [
    { Id: 'i', Size: 100, SharedSize: 40, Containers: 2 },
    { Id: 'j', Size: 70, SharedSize: 40, Containers: 0 },
  ]
  const volumes = [{ Name: 'v', UsageData: { Size: 9, RefCount: 0 } }]
  await using api = await startApi({
    ...backends,
    containers: Object.assign(backends.containers, { list: async () => containers }),
    images: Object.assign(backends.images, { list: async () => images, layersBytes: async () => 130 }),
    volumes: { ...backends.volumes, list: async () => ({ Volumes: volumes, Warnings: [] }) },
  })
  const [old, both] = await answers(api, '/system/df', ['1.51', '1.52'])
  const [verbose] = await answers(api, '/system/df?verbose=1&type=container&type=image&type=volume', ['1.52'])
  const usage = (ActiveCount: number, TotalCount: number, TotalSize: number, Reclaimable: number): Json => ({
    ActiveCount,
    TotalCount,
    TotalSize,
    Reclaimable,
  })
  assert.deepEqual(old, { LayersSize: 130, Images: images, Containers: containers, Volumes: volumes, BuildCache: [] })
  assert.deepEqual(both, {
    ...old,
    ImageUsage: usage(1, 2, 130, 30),
    ContainerUsage: usage(1, 2, 12, 7),
    VolumeUsage: usage(0, 1, 9, 9),
    BuildCacheUsage: usage(0, 0, 0, 0),
  })
  assert.deepEqual(verbose, {
    ImageUsage: { ...usage(1, 2, 130, 30), Items: images },
    ContainerUsage: { ...usage(1, 2, 12, 7), Items: containers },
    VolumeUsage: { ...usage(0, 1, 9, 9), Items: volumes },
  })
})

test('since 1.52 a network has its number of free addresses', async () => {
  const backends = fakeBackends()
  const network = {
    Name: 'n',
    Id: 'n',
    Scope: 'local',
    IPAM: {
      Config: [
        { Subnet: '10.0.0.0/24', IPRange: '10.0.0.128/25', Gateway: '10.0.0.1', AuxiliaryAddresses: { x: '10.0.0.5' } },
        { Subnet: 'fd00::/64', Gateway: 'fd00::1' },
      ],
    },
    Containers: { c: { IPv4Address: '10.0.0.128/24', IPv6Address: 'fd00::2/64' } },
  }
  await using api = await startApi({ ...backends, networks: { ...backends.networks, inspect: async () => network } })
  const [old, now] = await answers(api, '/networks/n', ['1.51', '1.52'])
  assert.deepEqual(old, network)
  assert.deepEqual(now?.['Status'], {
    IPAM: {
      Subnets: {
        '10.0.0.0/24': { IPsInUse: 5, DynamicIPsAvailable: 126 },
        'fd00::/64': { IPsInUse: 3, DynamicIPsAvailable: 18_446_744_073_709_549_568 },
      },
    },
  })
})

test('since 1.52 a port without a binding causes a warning', async () => {
  await using api = await startApi(fakeBackends())
  const create = async (version: string): Promise<unknown> => {
    const body = { Image: 'busybox', Cmd: ['cat'], HostConfig: { PortBindings: { '80/tcp': [] } } }
    return (await api.call<Json>('POST', `/v${version}/containers/create`, body)).body['Warnings']
  }
  assert.deepEqual(await create('1.51'), [])
  assert.match(String(await create('1.52')), /^No host port is named for 80\/tcp/)
})

test('since 1.52 container lists include the health status', async () => {
  const backends = fakeBackends()
  const Health = { Status: 'healthy', FailingStreak: 0 }
  Object.assign(backends.containers, { list: async () => [{ Id: 'c', Health }] })
  await using api = await startApi(backends)
  const [old, now] = (await answers(api, '/containers/json', [
    '1.51',
    '1.52',
  ])) as unknown as readonly (readonly Json[])[]
  assert.deepEqual([old?.[0]?.['Health'], now?.[0]?.['Health']], [undefined, Health])
})

test('device limits can be updated since 1.55, and the kernel memory limit is ignored since 1.52', async () => {
  const backends = fakeBackends()
  const updates: Partial<HostConfig>[] = []
  const update = async (_ref: string, changes: Partial<HostConfig>) => {
    updates.push(changes)
    return { Warnings: [] }
  }
  await using api = await startApi({ ...backends, containers: Object.assign(backends.containers, { update }) })
  const body = { Memory: 5, KernelMemoryTCP: 6, BlkioDeviceReadBps: [{ Path: '/dev/a', Rate: 7 }], BlkioWeight: 8 }
  for (const version of ['1.51', '1.54', '1.55']) await api.call('POST', `/v${version}/containers/c/update`, body)
  assert.deepEqual(updates, [
    { Memory: 5, KernelMemoryTCP: 6, BlkioWeight: 8 },
    { Memory: 5, BlkioWeight: 8 },
    { Memory: 5, BlkioDeviceReadBps: [{ Path: '/dev/a', Rate: 7 }], BlkioWeight: 8 },
  ])
})

test('since 1.54 identities are returned only together with manifests', async () => {
  await using api = await startApi(fakeBackends())
  const status = async (path: string): Promise<number> => (await api.call('GET', path)).status
  assert.deepEqual(
    [
      await status('/v1.53/images/json?identity=1'),
      await status('/v1.54/images/json?identity=1'),
      await status('/v1.54/images/json?identity=1&manifests=1'),
    ],
    [200, 400, 200],
  )
})

test('requests for image attestations are refused with an alternative', async () => {
  await using api = await startApi(fakeBackends())
  const { status, body } = await api.call('GET', '/images/busybox/attestations')
  assert.deepEqual([status, body.code], [501, 'not-supported'])
  assert.match(body.message, /docker buildx imagetools inspect/)
  assert.equal((await api.call('GET', '/images/none/attestations')).status, 404)
})

test('since 1.56 a prune can stream each deletion as it happens', async () => {
  const backends = fakeBackends()
  const volumes = {
    ...backends.volumes,
    prune: async (_filters: unknown, _signal?: AbortSignal, onDeleted?: (id: string) => void) => {
      onDeleted?.('data')
      if (backends.control.isManager) throw new Error('the disk is gone')
      return { VolumesDeleted: ['data'], SpaceReclaimed: 5 }
    },
  }
  await using api = await startApi({ ...backends, volumes })
  const prune = async (path: string) => {
    const { headers, text } = await api.call('POST', path)
    return [headers['content-type'], ...text.trim().split('\r\n')]
  }
  const report = '{"VolumesDeleted":["data"],"SpaceReclaimed":5}'
  const deletion = '{"id":"data","status":"Deleted"}'
  assert.deepEqual(await prune('/v1.56/volumes/prune?stream=1'), ['application/jsonl', deletion, `{"aux":${report}}`])
  assert.deepEqual(await prune('/v1.56/volumes/prune'), ['application/json', report])
  assert.deepEqual(await prune('/v1.55/volumes/prune?stream=1'), ['application/json', report])
  backends.control.isManager = true
  const [, first, last] = await prune('/v1.56/volumes/prune?stream=1')
  assert.deepEqual(
    [first, last],
    [deletion, '{"errorDetail":{"message":"the disk is gone"},"error":"the disk is gone"}'],
  )
})
