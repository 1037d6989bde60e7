import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, test } from 'node:test'
import type { EventMessage } from '../../src/api/engine/engine-json.ts'
import type { OverlayTable } from '../../src/api/engine/overlay.ts'
import { hasCode, ShoalError } from '../../src/base/errors.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { FakeNetworkKernel } from '../kernel/fake-network-kernel.ts'
import { createLinuxNetworkKernel } from '../kernel/linux/linux-network-kernel.ts'
import type { NetworkedContainer } from './container-networks.ts'
import { createLocalNetworks, type LocalNetworksOptions } from './create-local-networks.ts'
import type { LocalNetworks } from './local-networks.ts'
import { networkRefs } from './overlay/attachable-endpoints.ts'
import { ClientReplies } from './overlay/client-replies.ts'

let folder: string
let kernel: FakeNetworkKernel
let events: EventMessage[]
/** Each start of a daemon must generate other ids. */
let seed = 1

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'networks-'))
  kernel = new FakeNetworkKernel()
  events = []
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const start = (more: Partial<LocalNetworksOptions> = {}): Promise<LocalNetworks> =>
  createLocalNetworks({
    kernel,
    execRoot: join(folder, 'run'),
    dataRoot: join(folder, 'data'),
    clock: new FakeClock(),
    random: new SeededRandom(seed++),
    logger: new MemoryLogger(),
    containers: () => {
      throw new Error('not asked')
    },
    onEvent: event => {
      events.push(event)
    },
    dnsUpstreams: [],
    ...more,
  })
const container = (name: string, overrides: Partial<NetworkedContainer> = {}): NetworkedContainer => ({
  id: name.padEnd(64, '0'),
  name,
  hostname: name,
  domainname: '',
  mode: 'default',
  endpoints: {},
  portBindings: {},
  exposedPorts: [],
  publishAllPorts: false,
  dns: [],
  dnsSearch: [],
  dnsOptions: [],
  extraHosts: ['db:10.1.1.1', 'host:host-gateway'],
  links: [],
  sysctls: {},
  ...overrides,
})
const ourLinks = (): string[] =>
  kernel.links
    .list(undefined)
    .map(link => link.name)
    .filter(name => name.startsWith('shv'))

test('an attached container has its interface, files and events; detaching leaves nothing', async () => {
  const networks = await start()
  const sandbox = await networks.attach(container('web', { portBindings: { '80/tcp': [{ HostPort: '8080' }] } }))
  assert.equal(sandbox.netnsPath, join(folder, 'run', 'netns', 'web'.padEnd(64, '0')))
  assert.match(sandbox.hosts, /10\.1\.1\.1\tdb\n172\.17\.0\.1\thost\n172\.17\.0\.2\tweb\n$/)
  assert.equal(sandbox.endpoints['bridge']?.MacAddress, '02:42:ac:11:00:02')
  assert.equal(ourLinks().length, 1)
  assert.deepEqual([...kernel.openSockets.values()], [' tcp 0.0.0.0 8080', ' tcp :: 8080'])
  await networks.detach('web'.padEnd(64, '0'))
  await networks.detach('web'.padEnd(64, '0'))
  assert.deepEqual([ourLinks(), kernel.openSockets.size, kernel.netns.list(join(folder, 'run', 'netns'))], [[], 0, []])
  assert.deepEqual(
    events.map(event => event.Action),
    ['connect', 'disconnect'],
  )
})

test('an attach that fails at any step undoes the steps before', async () => {
  const networks = await start()
  await networks.create({ Name: 'second' })
  for (const kind of ['add-veth', 'set-link', 'set-port', 'add-address', 'add-route'] as const) {
    kernel.failNext = kind
    await assert.rejects(
      networks.attach(container('web', { endpoints: { second: {} } })),
      error => hasCode(error, 'rtnetlink-failed'),
      kind,
    )
    assert.deepEqual(
      [ourLinks(), kernel.openSockets.size, kernel.netns.list(join(folder, 'run', 'netns'))],
      [[], 0, []],
      kind,
    )
  }
  const sandbox = await networks.attach(container('fine'))
  assert.equal(sandbox.endpoints['bridge']?.IPAddress, '172.17.0.7', 'freed addresses come back last, but none is lost')
})

test('a port without bindings is published on a port of our choosing, also when a client sends null', async () => {
  const networks = await start()
  const sandbox = await networks.attach(container('web', { portBindings: { '80/tcp': null, '81/tcp': [] } }))
  for (const port of ['80/tcp', '81/tcp']) assert.match(sandbox.ports[port]?.[0]?.HostPort ?? '', /^\d{5}$/)
})

test('two containers cannot have a port, unless on different addresses', async () => {
  const networks = await start()
  const on = (HostIp: string): Partial<NetworkedContainer> => ({
    portBindings: { '80/tcp': [{ HostIp, HostPort: '80' }] },
  })
  await networks.attach(container('a', on('10.0.0.1')))
  await networks.attach(container('b', on('10.0.0.2')))
  const refused = networks.attach(container('c', on('0.0.0.0')))
  await assert.rejects(refused, /driver failed programming external connectivity on endpoint c /)
  await assert.rejects(refused, /Bind for 0\.0\.0\.0:80 failed: port is already allocated/)
  await networks.detach('a'.padEnd(64, '0'))
  await networks.attach(container('d', on('10.0.0.1')))
})

test('a restart keeps networks of running containers and removes those of others, also without a record', async () => {
  const before = await start()
  const kept = container('kept', { portBindings: { '80/tcp': [{ HostPort: '8080' }] } })
  const sandbox = await before.attach(kept)
  await before.attach(container('gone'))
  kernel.netns.create(join(folder, 'run', 'netns', 'stray'))
  kernel.links.apply(undefined, [{ kind: 'add-veth', name: 'shvstray', peer: { name: 'x' } }])
  kernel.openSockets.clear()
  const networks = await start()
  await networks.restore([{ container: kept, sandbox }], new Set())
  assert.deepEqual(kernel.netns.list(join(folder, 'run', 'netns')), ['kept'.padEnd(64, '0')])
  assert.equal(ourLinks().length, 1)
  assert.equal(kernel.openSockets.size, 2)
  const other = await networks.attach(container('other'))
  assert.notEqual(other.endpoints['bridge']?.IPAddress, '172.17.0.2')
})

test('networks keep their identity over a restart', async () => {
  const { Id } = await (await start()).create({ Name: 'mine', Labels: { a: 'b' } })
  const networks = await start()
  assert.equal((await networks.inspect('mine')).Id, Id)
  assert.deepEqual(
    (await networks.list({ label: ['a=b'] })).map(network => network.Name),
    ['mine'],
  )
  assert.deepEqual((await networks.list({ type: ['builtin'] })).map(network => network.Name).sort(), [
    'bridge',
    'host',
    'none',
  ])
  assert.equal((await networks.inspect(Id.slice(0, 12))).Name, 'mine')
})

test('the default bridge follows the configuration of the daemon', async () => {
  const { Id } = await (await start()).inspect('bridge')
  const networks = await start({ defaultBridge: { bip: '10.77.0.1/24' } })
  const bridge = await networks.inspect('bridge')
  assert.deepEqual([bridge.Id, bridge.IPAM?.Config], [Id, [{ Subnet: '10.77.0.0/24', Gateway: '10.77.0.1' }]])
  assert.deepEqual(kernel.links.addresses(undefined), [{ link: 'shoal0', cidr: '10.77.0.1/24' }])
})

test('invalid requests for networks and containers are refused with a reason', async () => {
  const networks = await start()
  await assert.rejects(networks.create({ Name: 'host' }), error => hasCode(error, 'predefined-network'))
  await assert.rejects(networks.create({ Name: ' ' }), error => hasCode(error, 'invalid-network'))
  await assert.rejects(networks.create({ Name: 'x', Driver: 'overlay' }), error =>
    hasCode(error, 'network-driver-not-found'),
  )
  await assert.rejects(networks.create({ Name: 'x', Ingress: true }), error => hasCode(error, 'invalid-network'))
  await assert.rejects(
    networks.create({ Name: 'x', IPAM: { Config: [{ Subnet: '172.17.5.0/24' }] } }),
    /Pool overlaps with other one on this address space/,
  )
  await assert.rejects(networks.create({ Name: 'x', IPAM: { Config: [{ Subnet: '10.1.2.3/24' }] } }), error =>
    hasCode(error, 'invalid-subnet'),
  )
  await assert.rejects(networks.choose(container('c', { mode: 'nowhere' })), /network nowhere not found/)
  await assert.rejects(networks.choose(container('c', { portBindings: { '80/dccp': [{}] } })), error =>
    hasCode(error, 'invalid-port'),
  )
  await assert.rejects(networks.attach(container('c', { mode: 'container:missing' })), /non running container/)
  await assert.rejects(networks.list({ colour: ['red'] }), error => hasCode(error, 'invalid-filter'))
})

/** Table of a network without containers. */
const overlay = (networkId: string, name: string): OverlayTable => ({
  networkId,
  revision: 1,
  name,
  vni: 4097,
  subnet: '10.0.1.0/24',
  gateway: '10.0.1.1',
  mtu: 0,
  internal: true,
  ingress: false,
  attachable: true,
  encrypted: false,
  vxlanPort: 4789,
  nodeAddress: '10.0.1.250/24',
  endpoints: [],
  nodes: [],
  services: [],
  labels: {},
  options: {},
})

/** The resolver passes its descriptors to Node, which needs real ones. */
function useRealSockets(): void {
  const real = createLinuxNetworkKernel().sockets
  kernel.sockets.bind = (_, protocol, address, port) => real.bind(undefined, protocol, address, port)
}

test("an examination builds each container's reply rules once, and shares one reading of the sandbox", async t => {
  useRealSockets()
  await using networks = await start()
  await networks.applyOverlay({ ...overlay('one', 'mesh'), ingress: true })
  for (const at of [2, 3, 4, 5, 6])
    await networks.attach(
      container(`c${at}`, { mode: 'mesh', endpoints: { mesh: { IPAMConfig: { IPv4Address: `10.0.1.${at}` } } } }),
    )
  const [lists, replies] = [t.mock.method(kernel.links, 'list'), t.mock.method(ClientReplies.prototype, 'rules')]
  const cutOff = async (): Promise<unknown> => {
    const { Faults } = await networks.examine({ Networks: [{ ID: 'one' }] }, t.signal)
    return Faults.filter(({ Code }) => Code === 'task-cut-off').flatMap(({ Explains }) => Explains)
  }
  assert.deepEqual(await cutOff(), [])
  const sandboxReads = lists.mock.calls.filter(({ arguments: [netns] }) => netns?.endsWith('ov-one'))
  // The sandbox's own check reads it too.
  assert.deepEqual([replies.mock.callCount(), sandboxReads.length], [5, 2])
  await kernel.links.remove(join(folder, 'run', 'netns', container('c4').id), 'eth0')
  assert.deepEqual(await cutOff(), ['10.0.1.4'])
})

test("an earlier cluster's overlay gives way to one with its VXLAN id, no other does", async () => {
  useRealSockets()
  const networks = await start()
  await networks.applyOverlay(overlay('one', 'first'))
  await networks.applyOverlay(overlay('two', 'second'))
  await assert.rejects(networks.inspect('first'), /network first not found/)
  // A namespace that no record knows, after a crash.
  const left = join(folder, 'run', 'netns', 'ov-left')
  await networks.removeOverlay('two')
  const tunnel = { kind: 'add-vxlan', name: 'vx0', vni: 4097, port: 4789, mtu: 1450 } as const
  kernel.netns.create(left)
  kernel.links.apply(undefined, [{ ...tunnel, into: left }])
  await networks.applyOverlay(overlay('three', 'third'))
  assert.equal(kernel.netns.exists(left), false)
  await networks.attach(
    container('on', { mode: 'third', endpoints: { third: { IPAMConfig: { IPv4Address: '10.0.1.9' } } } }),
  )
  await assert.rejects(
    networks.applyOverlay(overlay('four', 'fourth')),
    /fourth cannot have its VXLAN id 4097 on port 4789: vx0 in .*ov-three has it, which is the network third/,
  )
  await networks.detach(container('on').id)
  await networks.removeOverlay('three')
  kernel.netns.create('/other/netns/ov-x')
  kernel.links.apply(undefined, [{ ...tunnel, into: '/other/netns/ov-x' }])
  await assert.rejects(networks.applyOverlay(overlay('five', 'fifth')), /"shoal down --exec-root \/other"/)
})

test('a withdrawn overlay that a container still uses leaves its name to the next network', async () => {
  useRealSockets()
  const networks = await start()
  await networks.applyOverlay(overlay('old', 'shared'))
  const endpoints = { old: { IPAMConfig: { IPv4Address: '10.0.1.9' } } }
  await networks.attach(container('on', { mode: 'old', endpoints }))
  await assert.rejects(networks.removeOverlay('old'), /active endpoints/)
  assert.deepEqual(await networks.list({ name: ['shared'] }), [])
  await networks.applyOverlay({ ...overlay('new', 'shared'), vni: 4098 })
  assert.deepEqual([(await networks.inspect('shared')).Id, (await networks.inspect('old')).Id], ['new', 'old'])
  await networks.detach(container('on').id)
  await networks.removeOverlay('old')
  await assert.rejects(networks.inspect('old'), /network old not found/)
})

test('a host sends no clients to its own task that ended, until it runs again, though no manager says so', async () => {
  useRealSockets()
  const task = { taskId: 't1', serviceId: 's1', nodeId: 'n1', names: [], ready: true }
  const service = { serviceId: 's1', name: 'web', virtualIp: '10.0.1.4', names: ['web'], ports: [] }
  const table: OverlayTable = {
    ...overlay('ov1', 'ov'),
    endpoints: [
      { ...task, address: '10.0.1.9', dataAddress: '192.168.0.1' },
      { ...task, taskId: 't2', address: '10.0.1.8', dataAddress: '192.168.0.2' },
    ],
    services: [{ ...service, backends: ['10.0.1.8', '10.0.1.9'] }],
  }
  kernel.links.apply(undefined, [
    { kind: 'add-bridge', name: 'uplink', mac: '02:42:c0:a8:00:01', mtu: 1500 },
    { kind: 'add-address', link: 'uplink', cidr: '192.168.0.1/24' },
  ])
  await using networks = await start()
  await networks.applyOverlay(table)
  const own = container('own', { mode: 'ov1', endpoints: { ov1: { IPAMConfig: { IPv4Address: '10.0.1.9' } } } })
  const backends = async (from: LocalNetworks): Promise<readonly string[]> =>
    JSON.stringify(await from.inspect('ov1', { verbose: true }))
      .match(/(?<="EndpointIP":")[^"]+/g)
      ?.sort() ?? []
  await networks.attach(own)
  assert.deepEqual(await backends(networks), ['10.0.1.8', '10.0.1.9'])
  await networks.detach(own.id)
  assert.deepEqual(await backends(networks), ['10.0.1.8'])
  await networks.applyOverlay({ ...table, revision: 2 })
  assert.deepEqual(await backends(networks), ['10.0.1.8'], 'the managers did not know yet')
  await networks.attach(own)
  assert.deepEqual(await backends(networks), ['10.0.1.8', '10.0.1.9'])
  await using restarted = await start()
  await restarted.restore([], new Set())
  assert.deepEqual(await backends(restarted), ['10.0.1.8'], 'it ended while the daemon was away')
})

test('a plain container gets its address on an overlay from the cluster and gives it back', async () => {
  const released: string[] = []
  const networks = await createLocalNetworks({
    kernel,
    execRoot: join(folder, 'run'),
    dataRoot: join(folder, 'data'),
    clock: new FakeClock(),
    random: new SeededRandom(1),
    logger: new MemoryLogger(),
    containers: () => {
      throw new Error('not asked')
    },
    dnsUpstreams: [],
    overlayAttachments: {
      find: async ref => (ref === 'ov' || ref === 'o' ? { id: 'ov1', name: 'ov' } : undefined),
      acquire: async ({ networkRef }) => {
        if (networkRef !== 'ov') throw new ShoalError('not-found', 'no-such-network', `network ${networkRef} not found`)
        await networks.applyOverlay(overlay('ov1', 'ov'))
        return { networkId: 'ov1', address: '10.0.1.9/24' }
      },
      release: async id => {
        released.push(id)
      },
    },
  })
  const plain = container('plain', { mode: 'ov' })
  await networks.choose(plain)
  await assert.rejects(networks.choose(container('lost', { mode: 'nowhere' })), /network nowhere not found/)
  kernel.failNext = 'set-port'
  await assert.rejects(networks.attach(plain))
  assert.deepEqual(released, [plain.id])
  await assert.rejects(networks.attach(container('lost', { mode: 'nowhere' })), /network nowhere not found/)
  assert.deepEqual((await networks.inspect('ov')).Containers, {})
})

test('a new container joins the networks that its request names, and that of its mode if it names none', async () => {
  const networks = await start()
  const { Id: id } = await networks.create({ Name: 'backend' })
  const joined = async (overrides: Partial<NetworkedContainer>): Promise<readonly string[]> =>
    networkRefs(await networks.choose(container('c', overrides)))
  assert.deepEqual(await joined({ endpoints: { backend: {} } }), ['backend'])
  assert.deepEqual(await joined({ mode: 'bridge', endpoints: { [id]: {} } }), [id])
  assert.deepEqual(await joined({ endpoints: { backend: {}, bridge: {} } }), ['bridge', 'backend'])
  assert.deepEqual(await joined({ mode: 'backend', endpoints: { [id]: {} } }), ['backend'])
  assert.deepEqual(await joined({}), ['bridge'])
})

test('a container can name a network by a unique id prefix, and stores the full id', async () => {
  const there = { id: 'x0overlay', name: 'shared' }
  const networks = await start({
    overlayAttachments: {
      find: async ref => ([there.id, there.name].some(each => each.startsWith(ref)) ? there : undefined),
      acquire: async () => ({ networkId: '', address: '' }),
      release: async () => {},
    },
  })
  const { Id: id } = await networks.create({ Name: 'backend' })
  const chosen = await networks.choose(container('c', { mode: id.slice(0, 3), endpoints: { [id.slice(0, 4)]: {} } }))
  assert.equal(chosen.mode, id)
  assert.deepEqual(chosen.endpoints, { [id]: {} })
  assert.equal((await networks.choose(container('c', { mode: 'x0' }))).mode, there.id)
  // A local network's name takes precedence over id prefixes in the cluster.
  await networks.create({ Name: 'x' })
  assert.equal((await networks.choose(container('c', { mode: 'x' }))).mode, 'x')
})

test('the error for an ambiguous id prefix counts the networks that match it, not all networks', async () => {
  const networks = await start()
  await networks.applyOverlay(overlay('zz1', 'first'))
  await networks.applyOverlay({ ...overlay('zz2', 'second'), vni: 4098 })
  const message = 'network zz is ambiguous (2 matches found on ID prefix)'
  for (const refused of [networks.inspect('zz'), networks.remove('zz')]) await assert.rejects(refused, { message })
})

test('a connect of a container that has not started updates its settings for that network', async () => {
  let record = container('c', { mode: 'backend', endpoints: { backend: { MacAddress: '02:42:00:00:00:01' } } })
  let isRunning = false
  const networks = await start({
    containers: () => ({
      find: async () => ({ container: record, isRunning }),
      endpointsChanged: async (_, changed) => {
        record = { ...record, ...changed }
      },
    }),
  })
  await networks.create({ Name: 'backend' })
  await networks.connect('backend', 'c', { Aliases: ['db'], Links: null, IPAMConfig: {} })
  assert.deepEqual(record.endpoints, { backend: { MacAddress: '02:42:00:00:00:01', Aliases: ['db'] } })
  isRunning = true
  await assert.rejects(networks.connect('backend', 'c', { Aliases: ['db2'] }), { code: 'already-connected' })
})

test('host and none modes need no interface', async () => {
  const networks = await start()
  const host = await networks.attach(container('h', { mode: 'host' }))
  assert.deepEqual([host.netnsPath, Object.keys(host.endpoints)], [undefined, ['host']])
  const none = await networks.attach(container('n', { mode: 'none' }))
  assert.deepEqual([Object.keys(none.endpoints), ourLinks()], [['none'], []])
  assert.ok(none.netnsPath)
  const shared = await networks.attach(container('s', { mode: 'container:n' }))
  assert.equal(shared.netnsPath, none.netnsPath)
})

test('a container that left gives up its port at once, and its address when its link is gone', async () => {
  const networks = await start({ defaultBridge: { bip: '10.77.0.1/30' } })
  const web = (name: string): NetworkedContainer =>
    container(name, { portBindings: { '80/tcp': [{ HostPort: '80' }] } })
  await networks.attach(web('old'))
  let open = (): void => undefined
  const gate = new Promise<void>(resolve => (open = resolve))
  const remove = kernel.links.remove.bind(kernel.links)
  kernel.links.remove = async (netns, name) => {
    await gate
    await remove(netns, name)
  }
  await networks.detach(web('old').id)
  assert.deepEqual([ourLinks().length, kernel.openSockets.size], [1, 0])
  assert.deepEqual((await networks.inspect('bridge')).Containers, {})
  const attached = networks.attach(web('new'))
  await new Promise(setImmediate)
  assert.equal(kernel.openSockets.size, 0)
  open()
  assert.equal((await attached).endpoints['bridge']?.IPAddress, '10.77.0.2', 'the only one')
  assert.equal(ourLinks().length, 1)
})

test('concurrent changes of networks run one after the other', async () => {
  const networks = await start()
  const names = Array.from({ length: 10 }, (_, at) => `c${at}`)
  const sandboxes = await Promise.all(names.map(name => networks.attach(container(name))))
  assert.equal(new Set(sandboxes.map(each => each.endpoints['bridge']?.IPAddress)).size, 10)
  await Promise.all(names.map(name => networks.detach(name.padEnd(64, '0'))))
  assert.deepEqual(ourLinks(), [])
})

test('without br_netfilter overlays and bridges without icc are refused with what to do; others work', async () => {
  const networks = await start()
  kernel.missingModules.add('br_netfilter')
  await assert.rejects(
    networks.create({ Name: 'apart', Options: { 'com.docker.network.bridge.enable_icc': 'false' } }),
    error => hasCode(error, 'kernel-module-missing'),
  )
  await assert.rejects(
    networks.applyOverlay({
      networkId: 'ov1',
      revision: 1,
      name: 'ov',
      vni: 4097,
      subnet: '10.0.1.0/24',
      gateway: '10.0.1.1',
      mtu: 0,
      internal: true,
      ingress: false,
      attachable: true,
      encrypted: false,
      vxlanPort: 4789,
      nodeAddress: '10.0.1.250/24',
      endpoints: [],
      nodes: [],
      services: [],
      labels: {},
      options: {},
    }),
    error => hasCode(error, 'kernel-module-missing'),
  )
  await networks.create({ Name: 'plain' })
  assert.deepEqual((await networks.list()).map(network => network.Name).sort(), ['bridge', 'host', 'none', 'plain'])
})

test('a container on a dual-stack bridge has addresses and the same published ports in both families', async () => {
  const networks = await start({ defaultBridge: { ipv6: true } })
  const { IPAM } = await networks.inspect('bridge')
  assert.match(IPAM?.Config?.[1]?.Subnet ?? '', /^fd[0-9a-f:]+::\/64$/)
  const sandbox = await networks.attach(
    container('web', {
      portBindings: {
        '80/tcp': [{}],
        '53/udp': [{ HostIp: '10.0.0.1' }],
        '99/sctp': [{ HostIp: '[fd00::1]', HostPort: '99' }],
      },
    }),
  )
  const endpoint = sandbox.endpoints['bridge']
  assert.match(endpoint?.GlobalIPv6Address ?? '', /^fd[0-9a-f:]+::2$/)
  assert.equal(endpoint?.IPv6Gateway, IPAM?.Config?.[1]?.Gateway)
  const [first, second] = sandbox.ports['80/tcp'] ?? []
  assert.deepEqual([first?.HostIp, second?.HostIp, first?.HostPort], ['0.0.0.0', '::', second?.HostPort])
  assert.deepEqual(
    [sandbox.ports['53/udp']?.map(each => each.HostIp), sandbox.ports['99/sctp']],
    [['10.0.0.1'], [{ HostIp: 'fd00::1', HostPort: '99' }]],
  )
  assert.match(sandbox.hosts, new RegExp(`${endpoint?.IPAddress}\tweb\n${endpoint?.GlobalIPv6Address}\tweb\n`))
  assert.deepEqual(
    kernel.linkOperations.flatMap(({ operation }) => (operation.kind === 'add-route' ? [operation.to] : [])),
    ['default', 'default6'],
  )
  const rules = kernel.nftRuns.at(-1)?.commands ?? ''
  assert.match(rules, /ip shoal published_on \{ 10\.0\.0\.1 \. udp/)
  assert.match(rules, /ip6 shoal published_on \{ fd00::1 \. sctp \. 99 : fd[0-9a-f:]+::2 \. 99 \}/)
  assert.equal(kernel.sysctls.get(':ipv6/conf/all/forwarding'), '1')
})

test('subnets and addresses of both families are checked when they are asked for', async () => {
  const networks = await start()
  await networks.create({
    Name: 'six',
    EnableIPv4: false,
    EnableIPv6: true,
    IPAM: { Config: [{ Subnet: 'fd00:6::/64' }] },
  })
  const six = await networks.inspect('six')
  assert.deepEqual([six.EnableIPv4, six.EnableIPv6, six.IPAM?.Config], [false, true, [{ Subnet: 'fd00:6::/64' }]])
  await assert.rejects(networks.create({ Name: 'x', EnableIPv4: false }), /^ShoalError: IPv4 or IPv6 must be enabled$/)
  await assert.rejects(
    networks.create({ Name: 'x', EnableIPv6: true, IPAM: { Config: [{ Subnet: 'fd00::/16' }] } }),
    /Pool overlaps/,
  )
  await assert.rejects(
    networks.create({ Name: 'x', IPAM: { Config: [{ Subnet: '10.1.0.0/24' }, { Subnet: '10.2.0.0/24' }] } }),
    /bridge driver doesn't support multiple subnets/,
  )
  const asking = (IPAMConfig: object): NetworkedContainer =>
    container('c', { mode: 'six', endpoints: { six: { IPAMConfig } } })
  await assert.rejects(
    networks.choose(asking({ IPv4Address: '10.0.0.9' })),
    /only when connecting to networks with user configured subnets/,
  )
  await assert.rejects(networks.choose(asking({ IPv6Address: 'nonsense' })), /invalid IPv6 address: nonsense/)
  await assert.rejects(
    networks.choose(container('c', { endpoints: { bridge: { IPAMConfig: { IPv4Address: '172.17.0.9' } } } })),
    /supported on user defined networks only/,
  )
  await networks.choose(asking({ IPv6Address: 'fd00:6::9' }))
})

test('a cluster network with a local driver is created from a configuration network of the host', async () => {
  useRealSockets()
  const table = { ...overlay('wire-id-of-25-characters', 'wire'), driver: 'bridge', configFrom: 'conf', subnet: '' }
  const networks = await start()
  await assert.rejects(networks.applyOverlay(table), {
    message: 'this host cannot make network wire: configuration network "conf" does not exist',
  })
  await networks.create({ Name: 'conf', ConfigOnly: true, IPAM: { Config: [{ Subnet: '10.78.1.0/24' }] } })
  await networks.applyOverlay(table)
  await networks.applyOverlay({ ...table, revision: 9 })
  assert.deepEqual([...networks.overlayRevisions()], [[table.networkId, 9]])
  const { Id, Scope, Driver, IPAM } = await networks.inspect('wire')
  assert.deepEqual([Id, Scope, Driver, IPAM?.Config?.[0]?.Subnet], [table.networkId, 'swarm', 'bridge', '10.78.1.0/24'])
  await assert.rejects(networks.remove('wire'), /belongs to the cluster; remove it on a manager/)
  assert.deepEqual((await networks.prune({})).NetworksDeleted, [])
  const on = await networks.attach(container('on', { mode: table.networkId }))
  assert.equal(on.endpoints['wire']?.IPAddress, '10.78.1.2')
  await assert.rejects(networks.removeOverlay(table.networkId), /active endpoints/)
  await networks.detach(container('on').id)
  await networks[Symbol.asyncDispose]()
  const again = await start()
  assert.deepEqual([...again.overlayRevisions()], [[table.networkId, 0]])
  await again.removeOverlay(table.networkId)
  await again.remove('conf')
  assert.equal((await again.list({ driver: ['bridge'], type: ['custom'] })).length, 0)
})

test('a network takes its settings from a configuration network, which cannot be removed while in use', async () => {
  const networks = await start()
  await networks.create({
    Name: 'conf',
    ConfigOnly: true,
    Labels: { a: 'b' },
    IPAM: { Config: [{ Subnet: '10.50.0.0/24' }] },
  })
  await networks.create({ Name: 'made', ConfigFrom: { Network: 'conf' } })
  const made = await networks.inspect('made')
  assert.deepEqual(
    [made.ConfigFrom, made.IPAM?.Config, made.Driver, (await networks.inspect('conf')).Driver],
    [{ Network: 'conf' }, [{ Subnet: '10.50.0.0/24' }], 'bridge', 'null'],
  )
  await assert.rejects(networks.remove('conf'), /configuration network "conf" is in use/)
  await assert.rejects(networks.create({ Name: 'bad', ConfigFrom: { Network: 'conf' }, Options: { x: 'y' } }), error =>
    hasCode(error, 'invalid-network'),
  )
  await assert.rejects(
    networks.choose(container('c', { mode: 'conf' })),
    /cannot create endpoint on configuration-only network/,
  )
  await networks.remove('made')
  await networks.remove('conf')
})

test('macvlan and ipvlan networks take a link of the host, or one of its VLANs, which goes with them', async () => {
  kernel.links.apply(undefined, [{ kind: 'add-dummy', name: 'eth0' }])
  const networks = await start()
  const create = (Name: string, Driver: string, Options: Record<string, string>, Subnet: string): Promise<unknown> =>
    networks.create({ Name, Driver, Options, IPAM: { Config: [{ Subnet }] } })
  await create('mac', 'macvlan', { parent: 'eth0' }, '10.60.0.0/24')
  await assert.rejects(
    create('mac2', 'macvlan', { parent: 'eth0' }, '10.61.0.0/24'),
    /is already using parent interface eth0/,
  )
  await assert.rejects(
    create('mac3', 'macvlan', { parent: 'nope' }, '10.61.0.0/24'),
    /invalid subinterface vlan name nope, example formatting is eth0\.10/,
  )
  await assert.rejects(
    create('mac4', 'macvlan', { parent: 'eth0.5', macvlan_mode: 'zz' }, '10.61.0.0/24'),
    /requested macvlan mode 'zz' is not valid/,
  )
  await create('vlan', 'macvlan', { parent: 'eth0.5', macvlan_mode: 'private' }, '10.61.0.0/24')
  await create('l3', 'ipvlan', { parent: 'eth0', ipvlan_mode: 'l3' }, '10.62.0.0/24')
  const made = kernel.linkOperations.flatMap(({ operation }) =>
    operation.kind === 'add-vlan' ? [`${operation.parent} ${operation.name} ${operation.id}`] : [],
  )
  assert.deepEqual(made, ['eth0 eth0.5 5'])
  await networks.remove('vlan')
  assert.deepEqual(
    kernel.links
      .list(undefined)
      .map(link => link.name)
      .filter(name => name.startsWith('eth')),
    ['eth0'],
  )
})

test('the default bridge stays as it is while containers are on it, whatever the configuration says', async () => {
  const first = await start()
  await first.attach(container('web'))
  const { IPAM, Options } = await first.inspect('bridge')
  await first[Symbol.asyncDispose]()
  for (const changed of [
    { defaultBridge: { bridge: 'none' } },
    { defaultBridge: { bridge: 'docker0' } },
    { defaultBridge: { bip: '10.9.0.1/16' } },
    { addressPools: [{ base: '10.201.0.0/16', size: 24 }] },
  ]) {
    await using next = await start(changed)
    const network = await next.inspect('bridge')
    assert.deepEqual([network.IPAM, network.Options], [IPAM, Options])
  }
})

test('with live-restore given, other pools move the default bridge only after a boot', async () => {
  const subnetWith = async (more: Partial<LocalNetworksOptions>): Promise<string | undefined> => {
    await using networks = await start({ defaultBridge: { outlivesPools: true }, ...more })
    return (await networks.inspect('bridge')).IPAM?.Config?.[0]?.Subnet
  }
  const addressPools = [{ base: '10.201.0.0/16', size: 24 }]
  assert.deepEqual([await subnetWith({}), await subnetWith({ addressPools })], ['172.17.0.0/16', '172.17.0.0/16'])
  rmSync(join(folder, 'run'), { recursive: true })
  assert.equal(await subnetWith({ addressPools }), '10.201.0.0/24')
})

test('the daemon can have no default bridge, or one with a range, a gateway and IPv6 of its own', async () => {
  const without = await start({ defaultBridge: { bridge: 'none' } })
  assert.deepEqual((await without.list()).map(network => network.Name).sort(), ['host', 'none'])
  assert.deepEqual((await without.attach(container('c'))).endpoints, {})
  await without.detach('c'.padEnd(64, '0'))
  const networks = await start({
    defaultBridge: {
      bip: '10.9.0.1/16',
      fixedCidr: '10.9.8.0/24',
      defaultGateway: '10.9.0.254',
      ipv6: true,
      bip6: 'fd00:9::1/64',
      fixedCidrV6: 'fd00:9::/80',
      ip: '127.0.0.1',
    },
    hostGateways: ['10.9.0.7'],
  })
  const sandbox = await networks.attach(container('web', { portBindings: { '80/tcp': [{ HostPort: '8080' }] } }))
  const endpoint = sandbox.endpoints['bridge']
  assert.deepEqual(
    [endpoint?.IPAddress, endpoint?.Gateway, endpoint?.GlobalIPv6Address, endpoint?.IPv6Gateway],
    ['10.9.8.0', '10.9.0.254', 'fd00:9::2', 'fd00:9::1'],
  )
  assert.deepEqual(sandbox.ports['80/tcp'], [{ HostIp: '127.0.0.1', HostPort: '8080' }])
  assert.match(sandbox.hosts, /10\.9\.0\.7\thost\n/)
})

test('disabled firewall rules are not written, and existing ones are removed', async () => {
  const networks = await start({ hasRules: { ipv4: false, ipv6: false } })
  await networks.attach(container('web', { portBindings: { '80/tcp': [{ HostPort: '8080' }] } }))
  const changes = kernel.nftRuns.map(({ commands }) => commands).filter(commands => !commands.startsWith('list '))
  assert.deepEqual(changes, ['table ip shoal\ndelete table ip shoal\ntable ip6 shoal\ndelete table ip6 shoal\n'])
})

test('concurrent connects of one container all take effect', async () => {
  let web = container('web')
  const networks = await start({
    containers: () => ({
      find: async () => ({ container: web, isRunning: false }),
      endpointsChanged: async (_, { endpoints, hasLeftMode }) => {
        await new Promise<void>(resolve => {
          setImmediate(resolve)
        })
        web = { ...web, endpoints, hasLeftMode: hasLeftMode === true }
      },
    }),
  })
  for (const name of ['front', 'back']) await networks.create({ Name: name })
  await Promise.all([networks.connect('front', 'web'), networks.connect('back', 'web')])
  assert.deepEqual(
    Object.keys(web.endpoints),
    ['bridge', 'front', 'back'],
    'also the network of its mode, which the request does not name',
  )
  await networks.disconnect('bridge', 'web', false)
  assert.deepEqual([Object.keys(web.endpoints), web.hasLeftMode], [['front', 'back'], true])
})
