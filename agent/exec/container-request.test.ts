import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { mergeConfig } from '../engine/container/create/container-create.ts'
import { containerRequest } from './container-request.ts'
import { expandTemplate } from '../../src/api/swarm/template.ts'
import { taskContext } from '../../src/api/swarm/task-context.ts'

const NODE = make('Node', {
  id: 'n1',
  description: { hostname: 'host1', platform: { os: 'linux', architecture: 'x86_64' } },
})
const BASE: Draft<Task> = {
  id: 't1',
  nodeId: 'n1',
  serviceId: 's1',
  slot: 3,
  annotations: { name: 'web.3.t1' },
  serviceAnnotations: { name: 'web', labels: { tier: 'front' } },
}

function request(draft: Draft<Task>) {
  const task = make('Task', { ...BASE, ...draft })
  return containerRequest(task, taskContext(task, NODE), [])
}

test("command is the entrypoint, args the command; empty ones leave the image's", () => {
  const { config } = request({ spec: { container: { image: 'x', command: ['a'], args: ['b'] } } })
  assert.deepEqual([config.Entrypoint, config.Cmd], [['a'], ['b']])
  const bare = request({ spec: { container: { image: 'x' } } }).config
  assert.equal('Entrypoint' in bare || 'Cmd' in bare || 'Healthcheck' in bare, false)
})

test("a task of `shoal up` has Compose's labels, and can clear the entrypoint but keep the command", () => {
  const labels = { 'compose.service': 'laravel.test', 'com.docker.stack.namespace': 'shop' }
  const spec = { container: { image: 'x', command: [''] } }
  const { config } = request({ serviceAnnotations: { name: 'shop_laravel-test', labels }, spec })
  assert.deepEqual(
    Object.entries(config.Labels ?? {}).filter(([name]) => name.startsWith('com.docker.compose.')),
    [
      ['com.docker.compose.project', 'shop'],
      ['com.docker.compose.service', 'laravel.test'],
      ['com.docker.compose.oneoff', 'False'],
    ],
  )
  const merged = mergeConfig(config, { Entrypoint: ['/entrypoint.sh'], Cmd: ['serve'] })
  assert.deepEqual([merged.Entrypoint, merged.Cmd], [[], ['serve']])
  assert.deepEqual(request({ spec }).config.Entrypoint, [''])
})

test("system labels override the user's", () => {
  const { config } = request({ spec: { container: { labels: { mine: '1', 'com.docker.swarm.task.id': 'forged' } } } })
  assert.deepEqual(config.Labels, {
    mine: '1',
    'com.docker.swarm.task': '',
    'com.docker.swarm.task.id': 't1',
    'com.docker.swarm.task.name': 'web.3.t1',
    'com.docker.swarm.node.id': 'n1',
    'com.docker.swarm.service.id': 's1',
    'com.docker.swarm.service.name': 'web',
  })
})

test('environment values, the hostname and mounts are expanded as templates; names and labels are not', () => {
  const { config, hostConfig } = request({
    spec: {
      container: {
        env: ['SLOT={{.Task.Slot}}', 'NODE={{ .Node.Hostname }}-{{.Service.Labels.tier}}', '{{.Task.ID}}'],
        hostname: '{{.Service.Name}}-{{.Task.Slot}}',
        labels: { x: '{{.Task.ID}}' },
        mounts: [
          {
            type: 'volume',
            source: 'data-{{.Task.Slot}}',
            target: '/{{.Service.ID}}',
            volume: { labels: { l: '{{.Node.ID}}' }, driver: { name: 'local', options: { o: '{{.Task.Name}}' } } },
          },
        ],
      },
    },
  })
  assert.deepEqual(config.Env, ['SLOT=3', 'NODE=host1-front', '{{.Task.ID}}'])
  assert.equal(config.Hostname, 'web-3')
  assert.equal(config.Labels?.['x'], '{{.Task.ID}}')
  const [mount] = hostConfig?.Mounts ?? []
  assert.deepEqual(
    [mount?.Source, mount?.Target, mount?.VolumeOptions?.Labels, mount?.VolumeOptions?.DriverConfig],
    ['data-3', '/s1', { l: 'n1' }, { Name: 'local', Options: { o: 'web.3.t1' } }],
  )
})

test('limits, security and the rest of the spec reach the host config; reservations do not', () => {
  const { hostConfig } = request({
    genericResources: [
      { kind: 'gpu', named: 'a' },
      { kind: 'gpu', named: 'b' },
    ],
    logDriver: { name: 'json-file', options: { 'max-size': '1m' } },
    spec: {
      resources: { limits: { memoryBytes: 5e6, nanoCpus: 5e8, pids: 9 }, reservations: { memoryBytes: 9e9 } },
      container: {
        image: 'x',
        readOnly: true,
        init: true,
        sysctls: { a: '1' },
        capabilityAdd: ['CAP_NET_ADMIN'],
        hosts: ['10.0.0.9 db database'],
        dnsConfig: { nameservers: ['1.1.1.1'] },
        privileges: { noNewPrivileges: true, seccompMode: 'unconfined' },
        groups: ['7'],
        ulimits: [{ name: 'nofile', soft: 1, hard: 2 }],
      },
    },
  })
  const {
    Memory,
    NanoCpus,
    PidsLimit,
    MemoryReservation,
    ReadonlyRootfs,
    Init,
    ExtraHosts,
    SecurityOpt,
    LogConfig,
    NetworkMode,
    RestartPolicy,
  } = hostConfig ?? {}
  assert.deepEqual(
    {
      Memory,
      NanoCpus,
      PidsLimit,
      MemoryReservation,
      ReadonlyRootfs,
      Init,
      ExtraHosts,
      SecurityOpt,
      LogConfig,
      NetworkMode,
      RestartPolicy,
    },
    {
      Memory: 5e6,
      NanoCpus: 5e8,
      PidsLimit: 9,
      MemoryReservation: undefined,
      ReadonlyRootfs: true,
      Init: true,
      ExtraHosts: ['db:10.0.0.9'],
      SecurityOpt: ['no-new-privileges=true', 'seccomp=unconfined'],
      LogConfig: { Type: 'json-file', Config: { 'max-size': '1m' } },
      NetworkMode: 'default',
      RestartPolicy: { Name: 'no' },
    },
  )
})

test('a service supports the settings of docker run', () => {
  const { config, hostConfig } = request({
    endpoint: { ports: [{ targetPort: 80, publishedPort: 8080, publishMode: 'host' }] },
    spec: {
      container: {
        privileges: { noNewPrivileges: true },
        host: {
          privileged: true,
          devices: [{ pathOnHost: '/dev/a', pathInContainer: '/dev/b', cgroupPermissions: 'r' }],
          pidMode: 'host',
          shmSize: 5,
          securityOpt: ['systempaths=unconfined', 'apparmor=mine'],
          tmpfs: { '/run': 'size=1m' },
          domainname: 'example.org',
          exposedPorts: ['90/udp'],
          hostIps: { '80/tcp': '127.0.0.1,::1' },
        },
      },
    },
  })
  assert.deepEqual([config.Domainname, Object.keys(config.ExposedPorts ?? {})], ['example.org', ['90/udp', '80/tcp']])
  const { Privileged, Devices, PidMode, ShmSize, SecurityOpt, MaskedPaths, Tmpfs, PortBindings } = hostConfig ?? {}
  assert.deepEqual([Privileged, PidMode, ShmSize, MaskedPaths, Tmpfs], [true, 'host', 5, [], { '/run': 'size=1m' }])
  assert.deepEqual(Devices, [{ PathOnHost: '/dev/a', PathInContainer: '/dev/b', CgroupPermissions: 'r' }])
  assert.deepEqual(SecurityOpt, ['no-new-privileges=true', 'apparmor=mine'])
  assert.deepEqual(PortBindings, {
    '80/tcp': [
      { HostPort: '8080', HostIp: '127.0.0.1' },
      { HostPort: '8080', HostIp: '::1' },
    ],
  })
})

test('generic resources appear in the environment', () => {
  const { config } = request({
    genericResources: [
      { kind: 'gpu', named: 'a' },
      { kind: 'gpu', named: 'b' },
      { kind: 'ssd', discrete: 2 },
    ],
    spec: { container: {} },
  })
  assert.deepEqual(config.Env, ['DOCKER_RESOURCE_GPU=a,b', 'DOCKER_RESOURCE_SSD=2'])
})

test('a predefined network becomes the network mode, not an endpoint', () => {
  const { hostConfig, networkingConfig } = request({ networks: [{ networkId: 'host' }], spec: { container: {} } })
  assert.equal(hostConfig?.NetworkMode, 'host')
  assert.deepEqual(networkingConfig?.EndpointsConfig, {})
})

test('a global task has its node in place of a slot', () => {
  const task = make('Task', { ...BASE, slot: 0 })
  assert.equal(expandTemplate('{{.Task.Slot}}', taskContext(task, NODE)), 'n1')
})

test('a task without a container or with an unsupported mount is refused', () => {
  assert.throws(() => request({ spec: {} }), { code: 'runtime-not-supported' })
  assert.throws(() => request({ spec: { container: { mounts: [{ type: 'cluster', source: 'v', target: '/v' }] } } }), {
    code: 'mount-type-not-supported',
  })
})
