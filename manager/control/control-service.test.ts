import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { UpdateObjectRequest, WatchMessage, WatchRequest } from '../../src/api/generated/control.ts'
import type { Service, StoreObject } from '../../src/api/generated/objects.ts'
import type { IpamConfig, NetworkSpec, SecretSpec, ServiceSpec } from '../../src/api/generated/specs.ts'
import { ShoalError, type ErrorKind } from '../../src/base/errors.ts'
import { unreachablePost } from '../../src/base/secure-post.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import type { ReplicatedStore } from '../store/replicated-store.ts'
import { createTestStore } from '../store/test-store.ts'
import { ControlService } from './control-service.ts'

const SIGNAL = new AbortController().signal

test('a created service is found by id, by name in any case and by id prefix', async () => {
  const { control } = await setUp()
  const { object } = await control.create({ spec: { service: serviceSpec() } }, SIGNAL)
  const id = object?.service?.id ?? ''
  assert.equal(id.length, 25)
  for (const ref of [id, 'web', 'WEB', id.slice(0, 6)])
    assert.equal(control.get({ kind: 'service', ref }).object?.service?.id, id)
  refuses(() => control.get({ kind: 'service', ref: 'nope' }), 'not-found', 'service nope not found')
})

test('an ambiguous id prefix is refused', async () => {
  const { control } = await setUp([
    { service: { id: 'aa1', spec: { annotations: { name: 'x' } } } },
    { service: { id: 'aa2', spec: { annotations: { name: 'y' } } } },
  ])
  refuses(
    () => control.get({ kind: 'service', ref: 'aa' }),
    'invalid-argument',
    'service aa is ambiguous (2 matches found)',
  )
})

test('bad service specs are refused with the texts of Docker', async () => {
  const { control } = await setUp([
    {
      service: {
        id: 's0',
        spec: { annotations: { name: 'taken' }, endpoint: { ports: [{ targetPort: 80, publishedPort: 80 }] } },
      },
    },
    { network: { id: 'net0', spec: { annotations: { name: 'ingress' }, ingress: true } } },
  ])
  const cases: [Draft<ServiceSpec>, ErrorKind, string][] = [
    [{ annotations: { name: 'a b' } }, 'invalid-argument', 'name must be valid as a DNS name component'],
    [
      { annotations: { name: 'Taken' } },
      'already-exists',
      'name conflicts with an existing object: service Taken already exists',
    ],
    [{ task: { container: { image: '' } } }, 'invalid-argument', 'ContainerSpec: image reference must be provided'],
    [
      { task: { container: { image: 'i', mounts: [{ target: '/a' }, { target: '/a' }] } } },
      'invalid-argument',
      'ContainerSpec: duplicate mount point: /a',
    ],
    [
      { task: { container: { image: 'i', env: ['A={{.Node'] } } },
      'invalid-argument',
      'expanding env "A={{.Node" failed: template: expansion:1: unclosed action',
    ],
    [
      { task: { container: { image: 'i', hostname: 'h-{{ .Task.Nope }}' } } },
      'invalid-argument',
      'expanding hostname "h-{{ .Task.Nope }}" failed: template: expansion:1:10: executing "expansion" at ' +
        "<.Task.Nope>: can't evaluate field Nope in type struct { ID string; Name string; Slot string }",
    ],
    [
      { task: { container: { image: 'i' }, placement: { constraints: ['node.role'] } } },
      'unknown',
      'constraint expected one operator from ==, !=',
    ],
    [
      { task: { container: { image: 'i' }, resources: { limits: { memoryBytes: 1 } } } },
      'invalid-argument',
      'invalid memory value 1: Must be at least 4MiB',
    ],
    [
      { task: { container: { image: 'i', secrets: [{ secretId: 'x', secretName: 'S', file: { name: 'S' } }] } } },
      'invalid-argument',
      'secret not found: S',
    ],
    [
      { task: { container: { image: 'i' }, networks: [{ target: 'ingress' }] } },
      'invalid-argument',
      'Service cannot be explicitly attached to the ingress network "ingress"',
    ],
    [
      { endpoint: { mode: 'dnsrr', ports: [{ targetPort: 1 }] } },
      'invalid-argument',
      "EndpointSpec: port published with ingress mode can't be used with dnsrr mode",
    ],
    [
      { endpoint: { ports: [{ targetPort: 9, protocol: 'sctp' }] } },
      'invalid-argument',
      'EndpointSpec: port 9/sctp can not be published on every host, only tcp and udp ports can; use mode=host',
    ],
    [
      {
        endpoint: {
          ports: [
            { targetPort: 1, publishedPort: 9 },
            { targetPort: 2, publishedPort: 9 },
          ],
        },
      },
      'invalid-argument',
      'EndpointSpec: duplicate published ports provided',
    ],
    [
      { endpoint: { ports: [{ targetPort: 1, publishedPort: 80 }] } },
      'invalid-argument',
      "port '80' is already in use by service 'taken' (s0) as an ingress port",
    ],
    [
      { replicated: undefined, replicatedJob: {}, update: {} },
      'invalid-argument',
      'Jobs may not have an update config',
    ],
    [
      { update: { maxFailureRatio: 2 } },
      'invalid-argument',
      'TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1',
    ],
  ]
  for (const [draft, kind, message] of cases) {
    await refusesAsync(() => control.create({ spec: { service: serviceSpec(draft) } }, SIGNAL), kind, message)
  }
})

test("new overlays are encrypted when the cluster's settings ask for it", async () => {
  const labels = { 'shoal.networks.encrypted': 'true' }
  const { control, store } = await setUp([{ cluster: { id: 'c', spec: { annotations: { name: 'default', labels } } } }])
  for (const name of ['overlay', 'macvlan'])
    await control.create(
      { spec: { network: make('NetworkSpec', { annotations: { name }, driver: { name } }) } },
      SIGNAL,
    )
  assert.deepEqual(
    ['overlay', 'macvlan'].map(name => store.view().findByName('network', name)?.spec?.driver?.options),
    [{ encrypted: '' }, {}],
  )
})

test('a service spec that no node can run is refused, unless the service has had it before', async () => {
  const encrypted = make('NetworkSpec', {
    annotations: { name: 'n' },
    driver: { name: 'overlay', options: { encrypted: 'false' } },
  })
  const template = { annotations: { name: 'c' }, data: new TextEncoder().encode('{{'), templating: { name: 'golang' } }
  const old: Draft<ServiceSpec> = {
    task: { container: { image: 'i', isolation: 'hyperv' }, logDriver: { name: 'awslogs' } },
  }
  const { control } = await setUp([
    { service: { id: 's0', meta: { version: 1 }, spec: serviceSpec(old) } },
    { node: { id: 'n', status: { state: 'ready' }, description: { encryption: { problem: 'no WireGuard' } } } },
  ])
  const refused = async (spec: Parameters<typeof control.create>[0]['spec'], kind: ErrorKind): Promise<void> => {
    await assert.rejects(control.create({ spec }, SIGNAL), { kind })
  }
  await refused({ network: encrypted }, 'failed-precondition')
  await refused({ config: make('ConfigSpec', template) }, 'invalid-argument')
  await refused({ secret: make('SecretSpec', template) }, 'invalid-argument')
  const onHost: Draft<ServiceSpec> = {
    task: { container: { image: 'i' }, networks: [{ target: 'host' }] },
    endpoint: { ports: [{ targetPort: 80, publishMode: 'host' }] },
  }
  for (const spec of [
    old,
    { task: { container: { image: 'i' }, logDriver: { name: 'loki:latest' } } } satisfies Draft<ServiceSpec>,
    { task: { container: { image: 'i', mounts: [{ type: 'cluster', target: '/a' }] } } } satisfies Draft<ServiceSpec>,
  ]) {
    await refused({ service: serviceSpec({ ...spec, annotations: { name: 'other' } }) }, 'invalid-argument')
  }
  await control.create({ spec: { service: serviceSpec({ ...onHost, annotations: { name: 'exporter' } }) } }, SIGNAL)
  const version = control.get({ kind: 'service', ref: 's0' }).object?.service?.meta?.version ?? 0
  await control.update(
    request({
      kind: 'service',
      id: 's0',
      version,
      spec: { service: serviceSpec({ ...old, replicated: { replicas: 5 } }) },
    }),
    SIGNAL,
  )
})

test('a new service spec above the size limit is refused, but an existing one can be scaled', async () => {
  const large: Draft<ServiceSpec> = { task: { container: { image: 'i', env: [`A=${'a'.repeat(1_600_000)}`] } } }
  const { control, store } = await setUp([{ service: { id: 's1', spec: serviceSpec(large) } }])
  await refusesAsync(
    () => control.create({ spec: { service: serviceSpec({ ...large, annotations: { name: 'b' } }) } }, SIGNAL),
    'invalid-argument',
    "the service's variables, labels and other settings are larger than 1572864 bytes together; put large data into " +
      'configs, or into files on a volume',
  )
  await control.update(updateOf(stored(store), serviceSpec({ ...large, replicated: { replicas: 5 } })), SIGNAL)
})

test('common image references are accepted', async () => {
  const { control } = await setUp()
  const digest = `sha256:${'a'.repeat(64)}`
  for (const [at, image] of [
    'nginx',
    'nginx:1.27-alpine',
    'library/nginx',
    'localhost:5000/a/b:v1',
    `nginx@${digest}`,
    `ghcr.io/a/b_c:1@${digest}`,
  ].entries()) {
    await control.create(
      { spec: { service: serviceSpec({ annotations: { name: `s${at}` }, task: { container: { image } } }) } },
      SIGNAL,
    )
  }
  await refusesAsync(
    () => control.create({ spec: { service: serviceSpec({ task: { container: { image: 'UPPER case' } } }) } }, SIGNAL),
    'invalid-argument',
    'ContainerSpec: "UPPER case" is not a valid repository/tag',
  )
})

test('an update keeps one previous spec, and forgets the status of the last update', async () => {
  const { control, store } = await setUp([
    { service: { id: 's1', spec: serviceSpec(), updateStatus: { state: 'completed' } } },
  ])
  const before = stored(store)
  await control.update(updateOf(before, serviceSpec({ replicated: { replicas: 3 } })), SIGNAL)
  const after = stored(store)
  assert.equal(after.spec?.replicated?.replicas, 3)
  assert.deepEqual(after.previousSpec, before.spec)
  assert.equal(after.specVersion, before.meta?.version)
  assert.equal(after.updateStatus, undefined)
})

test('an update without a change raises the version, and keeps the previous spec for a rollback', async () => {
  let confirmed = 0
  const { control, store } = await setUp([{ service: { id: 's1', spec: serviceSpec() } }], undefined, async () => {
    confirmed += 1
  })
  const wider = serviceSpec({ replicated: { replicas: 3 } })
  await control.update(updateOf(stored(store), wider), SIGNAL)
  const before = stored(store)
  const { object } = await control.update(updateOf(before, wider), SIGNAL)
  assert.deepEqual(object?.service, { ...before, meta: { ...before.meta, version: (before.meta?.version ?? 0) + 1 } })
  assert.equal(confirmed, 0, 'the writes show that this manager leads')
  await control.update({ ...updateOf(stored(store)), rollback: true }, SIGNAL)
  assert.equal(stored(store).spec?.replicated?.replicas, 1)
})

test('pausing a paused update writes nothing, so the manager confirms that it still leads', async () => {
  let confirmed = 0
  const paused = { service: { id: 's1', spec: serviceSpec(), updateStatus: { state: 'paused' as const } } }
  const { control, store } = await setUp([paused], undefined, async () => {
    confirmed += 1
  })
  const { version } = store.view()
  await control.update({ ...updateOf(stored(store)), pauseUpdate: true }, SIGNAL)
  assert.deepEqual([store.view().version, confirmed], [version, 1])
})

test('an update without a change begins a paused update again', async () => {
  const { control, store } = await setUp([
    { service: { id: 's1', spec: serviceSpec(), updateStatus: { state: 'paused' } } },
  ])
  const before = stored(store)
  await control.update(updateOf(before, serviceSpec()), SIGNAL)
  assert.equal(stored(store).updateStatus, undefined)
  assert.equal(stored(store).specVersion, before.meta?.version)
})

test('an update with a stale version is out of sequence, of kind unknown', async () => {
  const { control, store } = await setUp([{ service: { id: 's1', spec: serviceSpec() } }])
  await refusesAsync(
    () => control.update({ ...updateOf(stored(store), serviceSpec()), version: 999 }, SIGNAL),
    'unknown',
    'update out of sequence',
  )
})

test("an update succeeds after the cluster wrote to the object, but not after another user's update", async () => {
  const { control, store } = await setUp([{ service: { id: 's1', spec: serviceSpec() } }])
  const seen = stored(store)
  await store.update(tx => {
    tx.update('service', { ...seen, endpoint: { ports: [], virtualIps: [] } })
  })
  await control.update(updateOf(seen, serviceSpec({ replicated: { replicas: 3 } })), SIGNAL)
  assert.equal(stored(store).spec?.replicated?.replicas, 3)
  assert.notEqual(stored(store).endpoint, undefined)
  await refusesAsync(
    () => control.update(updateOf(seen, serviceSpec({ replicated: { replicas: 4 } })), SIGNAL),
    'unknown',
    'update out of sequence',
  )
})

test('rollback swaps spec and previous spec, and needs one', async () => {
  const { control, store } = await setUp([{ service: { id: 's1', spec: serviceSpec() } }])
  await refusesAsync(
    () => control.update({ ...updateOf(stored(store)), rollback: true }, SIGNAL),
    'failed-precondition',
    'service s1 does not have a previous spec',
  )
  await control.update(updateOf(stored(store), serviceSpec({ replicated: { replicas: 3 } })), SIGNAL)
  await control.update({ ...updateOf(stored(store)), rollback: true }, SIGNAL)
  assert.equal(stored(store).spec?.replicated?.replicas, 1)
  assert.equal(stored(store).previousSpec?.replicated?.replicas, 3)
  assert.equal(stored(store).updateStatus?.message, 'manually requested rollback')
})

test('an update can name its object by name, hostname or id prefix', async () => {
  const { control, store } = await setUp([{ service: { id: 's1', spec: serviceSpec() } }])
  await control.update({ ...updateOf(stored(store), serviceSpec({ replicated: { replicas: 2 } })), id: 'web' }, SIGNAL)
  assert.equal(stored(store).spec?.replicated?.replicas, 2)
})

test('name and mode of a service can not change', async () => {
  const { control, store } = await setUp([{ service: { id: 's1', spec: serviceSpec() } }])
  await refusesAsync(
    () => control.update(updateOf(stored(store), serviceSpec({ annotations: { name: 'new' } })), SIGNAL),
    'not-implemented',
    'renaming services is not supported',
  )
  await refusesAsync(
    () => control.update(updateOf(stored(store), serviceSpec({ replicated: undefined, global: {} })), SIGNAL),
    'not-implemented',
    'service mode change is not allowed',
  )
})

test('an update that changes networks in the deprecated field is refused', async () => {
  const networks = [{ target: 'front' }]
  const { control, store } = await setUp([
    { network: { id: 'front', spec: { annotations: { name: 'front' } } } },
    { service: { id: 's1', spec: serviceSpec() } },
  ])
  await refusesAsync(
    () => control.update(updateOf(stored(store), serviceSpec({ networks })), SIGNAL),
    'not-implemented',
    'networks must be migrated to TaskSpec before being changed',
  )
})

test('registry credentials survive an update without them and are never shown', async () => {
  const { control, store } = await setUp([
    { service: { id: 's1', spec: serviceSpec({ task: { container: { image: 'i', registryAuth: 'secret' } } }) } },
  ])
  await control.update(updateOf(stored(store), serviceSpec()), SIGNAL)
  assert.equal(stored(store).spec?.task?.container?.registryAuth, 'secret')
  assert.equal(control.get({ kind: 'service', ref: 's1' }).object?.service?.spec?.task?.container?.registryAuth, '')
})

test('each update of a job starts its next iteration', async () => {
  const job = serviceSpec({ replicated: undefined, replicatedJob: { maxConcurrent: 1 } })
  const { control, store } = await setUp()
  const { object } = await control.create({ spec: { service: job } }, SIGNAL)
  const service = object?.service as Service
  assert.equal(service.jobStatus?.iteration, 0)
  await control.update(updateOf(service, job), SIGNAL)
  assert.equal(store.view().get('service', service.id)?.jobStatus?.iteration, 1)
})

test('a secret of a plugin has no data; its labels change in place, another plugin makes a new version', async () => {
  const { store, control } = await setUp()
  const create = (spec: Draft<SecretSpec>) =>
    control.create({ spec: { secret: make('SecretSpec', { annotations: { name: 'S' }, ...spec }) } }, SIGNAL)
  await assert.rejects(create({ driver: { name: '' } }), /secret driver must have a name/)
  await assert.rejects(create({ driver: { name: 'vault' }, data: new Uint8Array(1) }), /secret data must be empty/)
  const { object } = await create({ driver: { name: 'vault' } })
  const id = object?.secret?.id ?? ''
  const task = { container: { image: 'i', secrets: [{ secretId: id, secretName: 'S', file: { name: 'S' } }] } }
  await control.create({ spec: { service: serviceSpec({ task }) } }, SIGNAL)
  const update = async (spec: Draft<SecretSpec>): Promise<string | undefined> => {
    const version = store.view().get('secret', id)?.meta?.version ?? 0
    const secret = make('SecretSpec', { annotations: { name: 'S', labels: { a: 'b' } }, ...spec })
    await control.update(request({ kind: 'secret', id, version, spec: { secret } }), SIGNAL)
    return control.get({ kind: 'secret', ref: 'S' }).object?.secret?.id
  }
  assert.equal(await update({}), id)
  assert.equal(await update({ driver: { name: 'vault' } }), id)
  const { spec } = store.view().get('secret', id) ?? {}
  assert.deepEqual([spec?.driver?.name, spec?.annotations?.labels], ['vault', { a: 'b' }])
  assert.notEqual(await update({ driver: { name: 'other' } }), id)
  assert.equal(store.view().get('secret', id)?.spec?.driver?.name, 'vault')
})

test("no answer has a secret's data, and a secret in use cannot be removed", async () => {
  const { control, store } = await setUp()
  const spec = make('SecretSpec', { annotations: { name: 'S' }, data: new Uint8Array([1]) })
  const { object } = await control.create({ spec: { secret: spec } }, SIGNAL)
  const id = object?.secret?.id ?? ''
  assert.equal(object?.secret?.spec?.data.length, 0)
  const version = object.secret.meta?.version ?? 0
  await control.update(
    request({
      kind: 'secret',
      id,
      version,
      spec: { secret: make('SecretSpec', { annotations: { name: 'S', labels: { a: 'b' } } }) },
    }),
    SIGNAL,
  )
  assert.deepEqual(store.view().get('secret', id)?.spec?.annotations?.labels, { a: 'b' })
  assert.equal(store.view().get('secret', id)?.spec?.data.length, 1)
  const user = serviceSpec({
    task: { container: { image: 'i', secrets: [{ secretId: id, secretName: 'S', file: { name: 'S' } }] } },
  })
  await control.create({ spec: { service: user } }, SIGNAL)
  await refusesAsync(
    () => control.remove({ kind: 'secret', ref: 'S', force: false }, SIGNAL),
    'invalid-argument',
    "secret 'S' is in use by the following service: web",
  )
})

test('new data of a secret makes a new version, and services keep theirs until they are updated', async () => {
  const { control, store } = await setUp()
  const specOf = (data: number, labels = {}): SecretSpec =>
    make('SecretSpec', { annotations: { name: 'S', labels }, data: new Uint8Array([data]) })
  const userOf = (id: string): ServiceSpec =>
    serviceSpec({
      task: { container: { image: 'i', secrets: [{ secretId: id, secretName: 'S', file: { name: 'S' } }] } },
    })
  const update = async (ref: string, spec: SecretSpec): Promise<string> => {
    const { object } = control.get({ kind: 'secret', ref })
    const { id = '', meta } = object?.secret ?? {}
    const answer = await control.update(
      request({ kind: 'secret', id, version: meta?.version ?? 0, spec: { secret: spec } }),
      SIGNAL,
    )
    return answer.object?.secret?.id ?? ''
  }
  const listed = () => control.list({ kind: 'secret', filters: {} }).objects.map(({ secret }) => secret?.id)
  const { object } = await control.create({ spec: { secret: specOf(1) } }, SIGNAL)
  const first = object?.secret?.id ?? ''
  assert.equal(await update('S', specOf(2)), first, 'no service uses it yet')
  await control.create({ spec: { service: userOf(first) } }, SIGNAL)
  const second = await update('S', specOf(3, { a: 'b' }))
  assert.notEqual(second, first)
  assert.deepEqual(listed(), [second])
  assert.deepEqual([...(store.view().get('secret', first)?.spec?.data ?? [])], [2])
  for (const ref of [first, second, 'S'])
    assert.equal(control.get({ kind: 'secret', ref }).object?.secret?.spec?.annotations?.name, 'S')
  assert.equal(control.get({ kind: 'secret', ref: 'S' }).object?.secret?.id, second)
  await assert.rejects(update(first, specOf(4)), { code: 'earlier-version', message: new RegExp(`update ${second}`) })
  for (const ref of [first, 'S'])
    await refusesAsync(
      () => control.remove({ kind: 'secret', ref, force: false }, SIGNAL),
      'invalid-argument',
      "secret 'S' is in use by the following service: web",
    )
  await control.create({ spec: { service: { ...userOf(second), annotations: { name: 'other', labels: {} } } } }, SIGNAL)
  assert.equal(await update('S', specOf(2)), first, 'its service need not be updated')
  assert.deepEqual(listed(), [first])
  for (const ref of ['web', 'other']) await control.remove({ kind: 'service', ref, force: false }, SIGNAL)
  await control.remove({ kind: 'secret', ref: second, force: false }, SIGNAL)
  assert.deepEqual(store.view().list('secret'), [])
})

test('a cluster can forbid changes to the data of secrets and configs', async () => {
  const labels = { 'shoal.secrets.immutable': 'true' }
  const { control } = await setUp([{ cluster: { id: 'c', spec: { annotations: { name: 'default', labels } } } }])
  const spec = make('ConfigSpec', { annotations: { name: 'C' }, data: new Uint8Array([1]) })
  const config = (await control.create({ spec: { config: spec } }, SIGNAL)).object?.config
  const changed = { ...spec, data: new Uint8Array([2]) }
  const update = { kind: 'config', id: config?.id, version: config?.meta?.version, spec: { config: changed } } as const
  await refusesAsync(
    () => control.update(request(update), SIGNAL),
    'invalid-argument',
    'only updates to Labels are allowed',
  )
})

test('a network in use can not be removed; overlapping subnets and foreign drivers are refused', async () => {
  const { control } = await setUp()
  const created = await control.create({ spec: { network: networkSpec('front', '10.5.0.0/24') } }, SIGNAL)
  assert.equal(created.object?.network?.spec?.annotations?.name, 'front')
  await refusesAsync(
    () => control.create({ spec: { network: networkSpec('Front') } }, SIGNAL),
    'already-exists',
    'network Front already exists',
  )
  await refusesAsync(
    () => control.create({ spec: { network: networkSpec('b', '10.5.0.0/16') } }, SIGNAL),
    'invalid-argument',
    'invalid pool request: Pool overlaps with other one on this address space',
  )
  const { object } = await control.create(
    { spec: { service: serviceSpec({ task: { container: { image: 'i' }, networks: [{ target: 'front' }] } }) } },
    SIGNAL,
  )
  assert.equal(object?.service?.spec?.task?.networks[0]?.target, created.object.network.id)
  await refusesAsync(
    () => control.remove({ kind: 'network', ref: 'front', force: false }, SIGNAL),
    'failed-precondition',
    `network ${created.object.network.id} is in use by service ${object.service.id}`,
  )
  await control.remove({ kind: 'service', ref: 'web', force: false }, SIGNAL)
  await control.remove({ kind: 'network', ref: 'front', force: false }, SIGNAL)
})

test('subnets of an overlay are checked for both families', async () => {
  const { control } = await setUp()
  const create = (name: string, subnets: readonly Draft<IpamConfig>[], more: Draft<NetworkSpec> = {}) =>
    control.create(
      { spec: { network: make('NetworkSpec', { annotations: { name }, ipam: { configs: subnets }, ...more }) } },
      SIGNAL,
    )
  const ipv6 = { ipv6Enabled: true }
  const both = [{ subnet: 'fd00:1::/64', gateway: 'fd00:1::9' }, { subnet: '10.5.0.0/24' }]
  assert.equal((await create('both', both, ipv6)).object?.network?.spec?.ipv6Enabled, true)
  for (const [subnets, more, message] of [
    [[{ subnet: 'fd00:1::/48' }], ipv6, /Pool overlaps/],
    [[{ subnet: 'fd00:2::/126' }], ipv6, /at most \/125/],
    [[{ subnet: 'fd00:2::/64', gateway: 'fd00:3::1' }], ipv6, /invalid gateway fd00:3::1/],
    [[{ subnet: 'fd00:2::/64', range: '10.0.0.0/8' }], ipv6, /invalid range 10.0.0.0\/8/],
    [[{ subnet: 'fd00:2::/64' }, { subnet: 'fd00:3::/64' }], ipv6, /one subnet of each family/],
    [[{ subnet: 'fd00:2::/64' }], {}, /no IPv6, but a subnet of it: fd00:2::\/64; give --ipv6 too/],
    [[], { ipv4Disabled: true }, /IPv4 or IPv6 must be enabled/],
  ] as const)
    await assert.rejects(create('other', subnets, more), { message })
})

test('networks that each host creates by itself are refused with subnets or options of overlays', async () => {
  const { control } = await setUp()
  const create = (driver: string, more: Draft<NetworkSpec>): ReturnType<ControlService['create']> =>
    control.create(
      { spec: { network: make('NetworkSpec', { annotations: { name: 'n' }, driver: { name: driver }, ...more }) } },
      SIGNAL,
    )
  const refused = (call: Promise<unknown>, kind: ErrorKind, message: RegExp): Promise<void> =>
    assert.rejects(call, { kind, message })
  const ipam = { configs: [{ subnet: '10.5.0.0/24' }] }
  await refused(create('macvlan', { ipam }), 'not-implemented', /give them to "docker network create --config-only"/)
  await refused(
    create('ipvlan', { ipam, configFrom: 'c' }),
    'invalid-argument',
    /user specified configurations are not/,
  )
  await refused(create('bridge', { ingress: true }), 'not-implemented', /only overlay driver/)
  await refused(create('bridge', { configOnly: true }), 'invalid-argument', /can only contain network specific fields/)
  await refused(create('overlay', { configFrom: 'c' }), 'not-implemented', /leave --config-from out/)
  await refused(create('weave', {}), 'not-implemented', /network driver "weave" is not supported/)
  const { object } = await create('macvlan', { configFrom: 'c', attachable: true })
  assert.equal(object?.network?.spec?.configFrom, 'c')
})

test(
  'nodes: ready ones need force, members of raft must be demoted first, removal orphans ' +
    'tasks and bars the certificate',
  async () => {
    const node = (id: string, state: 'ready' | 'down') =>
      ({ node: { id, spec: { role: 'worker' }, status: { state } } }) as const
    const { control, store } = await setUp([
      { cluster: { id: 'c', spec: { annotations: { name: 'default' } } } },
      node('member', 'down'),
      node('up', 'ready'),
      { task: { id: 't', nodeId: 'up', status: { state: 'running' } } },
    ])
    await refusesAsync(
      () => control.remove({ kind: 'node', ref: 'member', force: true }, SIGNAL),
      'failed-precondition',
      'node member is a cluster manager and is a member of the raft cluster. It must be demoted to worker before ' +
        'removal',
    )
    await refusesAsync(
      () => control.remove({ kind: 'node', ref: 'up', force: false }, SIGNAL),
      'failed-precondition',
      "node up is not down and can't be removed",
    )
    await control.remove({ kind: 'node', ref: 'up', force: true }, SIGNAL)
    assert.deepEqual(
      store
        .view()
        .cluster()
        ?.removedNodes.map(removed => removed.nodeId),
      ['up'],
    )
    assert.equal(store.view().get('task', 't')?.status?.state, 'orphaned')
  },
)

test(
  'a removed node is barred until the longest certificate that it may have has ended, ' +
    'also when later ones are short',
  async () => {
    const dayMs = 24 * 3_600_000
    const expiry = (
      days: number,
    ): { readonly annotations: { readonly name: string }; readonly nodeCertExpiryNs: number } => ({
      annotations: { name: 'default' },
      nodeCertExpiryNs: days * dayMs * 1e6,
    })
    const clock = new FakeClock()
    const { control, store } = await setUp(
      [
        { cluster: { id: 'c', spec: expiry(200) } },
        ...['first', 'second', 'third'].map(id => ({ node: { id, spec: { role: 'worker' as const } } })),
      ],
      clock,
    )
    const removed = async (id: string): Promise<readonly string[]> => {
      await control.remove({ kind: 'node', ref: id, force: true }, SIGNAL)
      return (
        store
          .view()
          .cluster()
          ?.removedNodes.map(({ nodeId }) => nodeId) ?? []
      )
    }
    assert.deepEqual(await removed('first'), ['first'])
    for (const days of [1, 2])
      await control.update(
        request({
          kind: 'cluster',
          id: 'c',
          version: store.view().cluster()?.meta?.version ?? 0,
          spec: { cluster: make('ClusterSpec', expiry(days)) },
        }),
        SIGNAL,
      )
    await clock.advance(199 * dayMs)
    assert.deepEqual(await removed('second'), ['first', 'second'])
    await clock.advance(9 * dayMs)
    assert.deepEqual(await removed('third'), ['second', 'third'])
  },
)

test('the last manager can not be demoted', async () => {
  const { control, store } = await setUp([{ node: { id: 'member', spec: { role: 'manager' }, role: 'manager' } }])
  const version = store.view().get('node', 'member')?.meta?.version ?? 0
  await refusesAsync(
    () =>
      control.update(
        request({ kind: 'node', id: 'member', version, spec: { node: make('NodeSpec', { role: 'worker' }) } }),
        SIGNAL,
      ),
    'failed-precondition',
    'attempting to demote the last manager of the swarm',
  )
})

test('autolock creates the unlock key, a rotation replaces it, and no autolock removes it', async () => {
  const { control, store } = await setUp([{ cluster: { id: 'c', spec: { annotations: { name: 'default' } } } }])
  const update = async (autoLockManagers: boolean, rotateUnlockKey = false): Promise<string> => {
    const cluster = store.view().cluster()
    assert(cluster?.spec !== undefined)
    await control.update(
      request({
        kind: 'cluster',
        id: 'c',
        version: cluster.meta?.version ?? 0,
        spec: { cluster: { ...cluster.spec, autoLockManagers } },
        rotateUnlockKey,
      }),
      SIGNAL,
    )
    return store.view().cluster()?.unlockKey ?? ''
  }
  const first = await update(true)
  assert.match(first, /^SWMKEY-1-/)
  assert.equal(await update(true), first)
  const second = await update(true, true)
  assert.notEqual(second, first)
  assert.equal(await update(false, true), '')
  assert.notEqual(await update(true), second)
})

test('join tokens are rotated one by one, and the CA key is never shown', async () => {
  const { control, store } = await setUp([
    {
      cluster: {
        id: 'c',
        spec: { annotations: { name: 'default' } },
        rootCa: { keyPem: new Uint8Array([1]), joinTokens: { worker: 'w', manager: 'm' } },
      },
    },
  ])
  const { object } = control.get({ kind: 'cluster', ref: 'default' })
  assert.equal(object?.cluster?.rootCa?.keyPem.length, 0)
  await control.update(
    request({ kind: 'cluster', id: 'c', version: object.cluster.meta?.version ?? 0, rotateWorkerToken: true }),
    SIGNAL,
  )
  assert.deepEqual(store.view().cluster()?.rootCa?.joinTokens, { worker: 'fresh', manager: 'm' })
  assert.equal(store.view().cluster()?.rootCa?.keyPem.length, 1)
})

test('tasks are filtered by service, state and being up to date; unknown filters are refused', async () => {
  const { control } = await setUp([
    { service: { id: 's1', spec: serviceSpec(), specVersion: 7 } },
    {
      task: {
        id: 'old',
        serviceId: 's1',
        specVersion: 5,
        spec: { container: { image: 'older' } },
        desiredState: 'shutdown',
      },
    },
    { task: { id: 'same', serviceId: 's1', specVersion: 5, spec: serviceSpec().task, desiredState: 'running' } },
    { task: { id: 'new', serviceId: 's1', specVersion: 7, desiredState: 'running' } },
    { task: { id: 'other', serviceId: 's2' } },
  ])
  const ids = (filters: Record<string, string[]>): string[] =>
    control
      .list({
        kind: 'task',
        filters: Object.fromEntries(Object.entries(filters).map(([name, values]) => [name, { values }])),
      })
      .objects.map(object => object.task?.id ?? '')
      .sort()
  assert.deepEqual(ids({ service: ['web'] }), ['new', 'old', 'same'])
  assert.deepEqual(ids({ service: ['web'], '_up-to-date': ['true'] }), ['new', 'same'])
  assert.deepEqual(ids({ 'desired-state': ['shutdown'] }), ['old'])
  refuses(() => ids({ colour: ['red'] }), 'invalid-argument', "invalid filter 'colour'")
})

test('service statuses count running, wanted and completed tasks', async () => {
  const running = (id: string) =>
    ({ task: { id, serviceId: 's1', desiredState: 'running', status: { state: 'running' } } }) as const
  const { control } = await setUp([
    { service: { id: 's1', spec: serviceSpec({ replicated: { replicas: 3 } }) } },
    running('a'),
    running('b'),
    {
      service: {
        id: 'j',
        spec: serviceSpec({
          annotations: { name: 'j' },
          replicated: undefined,
          replicatedJob: { maxConcurrent: 1, totalCompletions: 3 },
        }),
        jobStatus: { iteration: 1 },
      },
    },
    { task: { id: 'd', serviceId: 'j', desiredState: 'complete', status: { state: 'complete' }, jobIteration: 1 } },
    { task: { id: 'e', serviceId: 'j', status: { state: 'complete' }, jobIteration: 0 } },
    {
      service: {
        id: 'g',
        spec: serviceSpec({ annotations: { name: 'g' }, replicated: undefined, globalJob: {} }),
        jobStatus: { iteration: 0 },
      },
    },
    { task: { id: 'f', serviceId: 'g', desiredState: 'complete', status: { state: 'complete' } } },
    { task: { id: 'g', serviceId: 'g', desiredState: 'complete', status: { state: 'running' } } },
  ])
  assert.deepEqual(control.listServiceStatuses({ serviceIds: ['s1', 'j', 'g'] }).statuses, [
    { serviceId: 's1', runningTasks: 2, desiredTasks: 3, completedTasks: 0, vacantNodeIds: [] },
    { serviceId: 'j', runningTasks: 0, desiredTasks: 1, completedTasks: 1, vacantNodeIds: [] },
    { serviceId: 'g', runningTasks: 1, desiredTasks: 1, completedTasks: 1, vacantNodeIds: [] },
  ])
})

test('the status of a global service names the nodes that should run it and do not', async () => {
  const nodes = {
    running: {},
    failed: {},
    drained: { spec: { availability: 'drain' } },
    down: { status: { state: 'down' } },
    excluded: {},
  } as const
  const { control } = await setUp([
    { service: { id: 'g', spec: { global: {}, task: { placement: { constraints: ['node.id != excluded'] } } } } },
    ...Object.entries(nodes).flatMap(([id, more]): Draft<StoreObject>[] => [
      { node: { id, spec: { availability: 'active' }, status: { state: 'ready' }, ...more } },
      { task: { id, nodeId: id, serviceId: 'g', desiredState: 'shutdown', status: { state: 'failed' } } },
    ]),
    { task: { id: 'new', nodeId: 'running', serviceId: 'g', desiredState: 'running', status: { state: 'running' } } },
  ])
  assert.deepEqual(control.listServiceStatuses({ serviceIds: ['g'] }).statuses[0]?.vacantNodeIds, ['failed'])
})

test('a watch sends its first version, then changes of the requested kinds with the old object', async () => {
  const { control, store } = await setUp([{ service: { id: 's1', spec: serviceSpec() } }])
  const watch = watching(control, { kinds: ['service'], includeOldObject: true })
  assert.deepEqual(await watch.next(), { events: [], version: store.view().version, clusterId: '' })
  await store.update(tx => tx.create('task', make('Task', { id: 't' })))
  await control.update(updateOf(stored(store), serviceSpec({ replicated: { replicas: 3 } })), SIGNAL)
  const updatedAt = store.view().version
  await control.remove({ kind: 'service', ref: 's1', force: false }, SIGNAL)
  const updated = await watch.next()
  assert.deepEqual(
    [
      updated.version,
      updated.events.map(({ action }) => action),
      updated.events[0]?.oldObject?.service?.spec?.replicated?.replicas,
    ],
    [updatedAt, ['update'], 1],
  )
  const removed = await watch.next()
  assert.deepEqual(
    removed.events.map(({ action, object }) => [action, object?.service?.id]),
    [['remove', 's1']],
  )
  watch.stop()
})

test('a watch resumes after a given version, and can be limited to some actions', async () => {
  const { control, store } = await setUp()
  const { version } = store.view()
  for (const id of ['a', 'b'])
    await store.update(tx => tx.create('config', make('Config', { id, spec: { annotations: { name: id } } })))
  await store.update(tx => tx.remove('config', 'a'))
  const all = watching(control, { resumeFrom: version })
  const changes = [await all.next(), await all.next(), await all.next(), await all.next()]
  assert.deepEqual(
    changes.map(({ events, version }) => [
      version,
      ...events.map(({ action, object, oldObject }) => `${action} ${object?.config?.id} ${oldObject?.config?.id}`),
    ]),
    [
      [version],
      [version + 1, 'create a undefined'],
      [version + 2, 'create b undefined'],
      [version + 3, 'remove a undefined'],
    ],
  )
  const removals = watching(control, { resumeFrom: version, actions: ['remove'] })
  assert.deepEqual([(await removals.next()).events.length, (await removals.next()).events[0]?.action], [0, 'remove'])
  all.stop()
  removals.stop()
})

test('a watch from an unknown version, future or of another cluster, fails with lagged', async () => {
  const { control, store } = await setUp()
  const { version } = store.view()
  for (const request of [{ resumeFrom: version + 1 }, { resumeFrom: version, clusterId: 'another' }])
    await assert.rejects(watching(control, request).next(), { code: 'lagged' })
})

test('a watch sends a large change in parts, with the version in the last one', async () => {
  const { control, store } = await setUp()
  const watch = watching(control, {})
  await watch.next()
  await store.update(tx => {
    for (let i = 0; i < 450; i++)
      tx.create('config', make('Config', { id: `c${i}`, spec: { annotations: { name: `c${i}` } } }))
  })
  const { version } = store.view()
  const parts = [await watch.next(), await watch.next(), await watch.next()]
  assert.deepEqual(
    parts.map(({ events, version }) => [events.length, version]),
    [
      [200, 0],
      [200, 0],
      [50, version],
    ],
  )
  await store.update(tx => {
    for (let i = 0; i < 3; i++)
      tx.create(
        'config',
        make('Config', {
          id: `large${i}`,
          spec: { annotations: { name: `large${i}` }, data: new Uint8Array(600_000) },
        }),
      )
  })
  assert.deepEqual(
    [(await watch.next()).events.length, (await watch.next()).events.length, (await watch.next()).version],
    [1, 1, version + 1],
  )
  watch.stop()
})

test('a watch without matching changes still gets newer versions to resume from', async () => {
  const { control, store } = await setUp()
  const watch = watching(control, { kinds: ['secret'] })
  await watch.next()
  const next = watch.next()
  for (let i = 0; i < 520; i++) await store.update(tx => tx.create('task', make('Task', { id: `t${i}` })))
  const { events, version } = await next
  assert.deepEqual([events.length, version > 500], [0, true])
  watch.stop()
})

test('a gathering watch sends a single change at once, and joins those that follow it closely', async () => {
  const clock = new FakeClock()
  const { control, store } = await setUp([], clock)
  const create = (id: string): Promise<void> =>
    store.update(tx => tx.create('config', make('Config', { id, spec: { annotations: { name: id } } })))
  const idsOf = ({ events }: WatchMessage): string => events.map(({ object }) => object?.config?.id).join('')
  const watch = watching(control, { gatherMs: 25 })
  const { version } = await watch.next()
  await create('a')
  assert.equal(idsOf(await watch.next()), 'a')

  const gathered = watch.next()
  for (const id of 'bcd') await create(id)
  await clock.advance(25)
  assert.deepEqual([idsOf(await gathered), (await gathered).version], ['bcd', version + 4])

  // A full message does not wait.
  for (const id of 'efghijklm') await create(id)
  assert.equal(idsOf(await watch.next()), 'efghijkl')

  // What is held goes out before the error that ends the watch.
  const last = watch.next()
  await clock.advance(1)
  watch.stop()
  assert.equal(idsOf(await last), 'm')
  await assert.rejects(watch.next(), { name: 'AbortError' })
})

function watching(control: ControlService, draft: Draft<WatchRequest>) {
  const stop = new AbortController()
  const request = make('WatchRequest', draft)
  const messages = control.watch(request, stop.signal)[Symbol.asyncIterator]()
  return {
    next: async (): Promise<WatchMessage> => {
      const next = await messages.next()
      assert(next.done !== true)
      return next.value
    },
    stop: () => stop.abort(),
  }
}

function serviceSpec(draft: Draft<ServiceSpec> = {}): ServiceSpec {
  return make('ServiceSpec', {
    annotations: { name: 'web' },
    replicated: { replicas: 1 },
    task: { container: { image: 'i' } },
    ...draft,
  })
}

function networkSpec(name: string, subnet = '') {
  return make('NetworkSpec', { annotations: { name }, ipam: { configs: subnet === '' ? [] : [{ subnet }] } })
}

function request(draft: Draft<UpdateObjectRequest>): UpdateObjectRequest {
  return make('UpdateObjectRequest', draft)
}

function updateOf(service: Service, spec?: ServiceSpec): UpdateObjectRequest {
  return request({ kind: 'service', id: service.id, version: service.meta?.version ?? 0, spec: { service: spec } })
}

function stored(store: ReplicatedStore): Service {
  const service = store.view().get('service', 's1')
  assert(service !== undefined)
  return service
}

async function setUp(
  objects: readonly Draft<StoreObject>[] = [],
  clock = new FakeClock(),
  confirmRead = async (): Promise<void> => {},
): Promise<{ control: ControlService; store: ReplicatedStore }> {
  const { store } = await createTestStore({ objects })
  const control = new ControlService({
    store,
    clock,
    random: new SeededRandom(1),
    membership: { isMember: id => id === 'member', canRemove: () => true, managerStatus: () => undefined },
    confirmRead,
    post: unreachablePost,
    secrets: { joinToken: () => 'fresh', unlockKey: () => `SWMKEY-1-${store.view().version}` },
  })
  return { control, store }
}

function refuses(call: () => unknown, kind: ErrorKind, message: string): void {
  assert.throws(call, (error: unknown) => isError(error, kind, message))
}

async function refusesAsync(call: () => Promise<unknown>, kind: ErrorKind, message: string): Promise<void> {
  await assert.rejects(call, (error: unknown) => isError(error, kind, message))
}

function isError(error: unknown, kind: ErrorKind, message: string): true {
  assert(error instanceof ShoalError)
  assert.equal(error.message, message)
  assert.equal(error.kind, kind)
  return true
}
