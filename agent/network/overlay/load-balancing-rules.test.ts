import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { OverlayService, OverlayTable } from '../../../src/api/engine/overlay.ts'
import { differingParts } from '../../../src/api/engine/overlay-changes.ts'
import { changeLinks, mtuOf, overlayLinks, tunnelFamilies } from './overlay-links.ts'
import { changeRules, removedBackends, sandboxTable } from './load-balancing-rules.ts'

const table = (overrides: Partial<OverlayTable> = {}): OverlayTable => ({
  networkId: 'n',
  revision: 1,
  name: 'n',
  vni: 4096,
  subnet: '10.0.1.0/24',
  gateway: '10.0.1.1',
  mtu: 0,
  internal: false,
  ingress: false,
  attachable: false,
  encrypted: false,
  vxlanPort: 4789,
  nodeAddress: '10.0.1.250/24',
  endpoints: [],
  nodes: [],
  services: [],
  labels: {},
  options: {},
  ...overrides,
})
const service = (backends: readonly string[], overrides: Partial<OverlayService> = {}): OverlayService => ({
  serviceId: 's',
  name: 's',
  virtualIp: '10.0.1.2',
  names: ['s'],
  backends,
  ports: [],
  ...overrides,
})

test('an unchanged table causes no changes of rules or links', () => {
  const one = table({
    services: [service(['10.0.1.3', '10.0.1.4'])],
    endpoints: [
      { taskId: 't', serviceId: 's', address: '10.0.1.3', nodeId: 'b', dataAddress: '9.9.9.9', names: [], ready: true },
    ],
  })
  assert.equal(changeRules(one, { ...one, revision: 2 }), '')
  const links = overlayLinks(one, new Set())
  assert.deepEqual(changeLinks(links, overlayLinks({ ...one, revision: 2 }, new Set())), [])
})

test('a change of backends rewrites that one chain only', () => {
  const other = service(['10.0.1.9'], { virtualIp: '10.0.1.8' })
  const commands = changeRules(
    table({ services: [service(['10.0.1.3', '10.0.1.4']), other] }),
    table({ services: [service(['10.0.1.4']), other] }),
  )
  assert.deepEqual(commands.trim().split('\n'), [
    'flush chain ip shoal vip_10_0_1_2',
    'add rule ip shoal vip_10_0_1_2 dnat to 10.0.1.4',
    'delete element ip shoal self { 10.0.1.3 . 10.0.1.3 }',
  ])
})

test('a connection during a change of rules finds a backend without the map', () => {
  for (const clientAffinity of [false, true]) {
    const services = [service(['10.0.1.3', '10.0.1.4'], { clientAffinity })]
    const chain = changeRules(undefined, table({ services }))
      .split('\n')
      .filter(command => command.startsWith('add rule ip shoal vip_10_0_1_2'))
    assert.equal(chain.at(-1), 'add rule ip shoal vip_10_0_1_2 dnat to 10.0.1.3')
  }
})

test('a service without backends keeps its virtual IP, so that clients are refused at once', () => {
  const commands = changeRules(table({ services: [service(['10.0.1.3'])] }), table({ services: [service([])] }))
  const removal = [
    'delete element ip shoal vips { 10.0.1.2 }',
    'flush chain ip shoal vip_10_0_1_2',
    'delete chain ip shoal vip_10_0_1_2',
  ]
  assert.ok(commands.includes(removal.join('\n')), commands)
  assert.doesNotMatch(commands, /known_vips/)
})

test('published ports are balanced on the ingress network alone', () => {
  const services = [
    service(['10.0.1.3', '10.0.1.4'], { ports: [{ protocol: 'tcp', targetPort: 80, publishedPort: 8080 }] }),
  ]
  assert.doesNotMatch(sandboxTable(table({ services })), /port_tcp_8080/)
  const rules = sandboxTable(table({ services, ingress: true })).split('\n')
  const backends = 'numgen inc mod 2 map { 0 : 10.0.1.3, 1 : 10.0.1.4 } : 80'
  assert.ok(rules.includes(`add rule ip shoal port_tcp_8080 meta l4proto tcp dnat to ${backends}`), rules.join('\n'))
})

test('affinity and isolation follow from the whole table, though only what differs is programmed', () => {
  const endpoint = (address: string, serviceId: string): OverlayTable['endpoints'][0] => ({
    taskId: address,
    serviceId,
    address,
    nodeId: 'b',
    dataAddress: '9.9.9.9',
    names: [],
    ready: true,
  })
  const proxy = service(['10.0.1.3'], { serviceId: 'p', reaches: ['*'], clientAffinity: true })
  const web = (backends: readonly string[]): OverlayService =>
    service(backends, { serviceId: 'w', virtualIp: '10.0.1.4', clientAffinity: true })
  const of = (last: OverlayService): OverlayTable =>
    table({
      options: { 'shoal.isolation': 'service' },
      endpoints: [endpoint('10.0.1.3', 'p'), endpoint('10.0.1.5', 'w')],
      services: [proxy, last],
    })
  const [from, to] = [of(web([])), of(web(['10.0.1.5']))]
  const parts = differingParts(from, to)
  assert.equal(parts.to.services.length, 1)
  const commands = changeRules(parts.from, parts.to, { from, to })
  assert.doesNotMatch(commands, /reachable|numbers/)
  for (const backend of ['10.0.1.3', '10.0.1.5'])
    assert.ok(commands.includes(`remember ip daddr ${backend} update`), commands)
})

test('a backend that still serves another service does not count as removed', () => {
  const from = table({ services: [service(['10.0.1.3', '10.0.1.4'])] })
  assert.deepEqual(
    [...removedBackends(from, table({ services: [service([]), service(['10.0.1.4'], { virtualIp: '' })] }))],
    ['10.0.1.3'],
  )
})

test('endpoints on this host bypass the tunnel, and entries of a moved endpoint follow it', () => {
  const at = (dataAddress: string): OverlayTable =>
    table({
      endpoints: [
        { taskId: 't', serviceId: 's', address: '10.0.1.3', nodeId: 'b', dataAddress, names: [], ready: true },
      ],
      nodes: [{ nodeId: 'a', address: '10.0.1.250', dataAddress: '1.1.1.1' }],
    })
  const host = new Set(['1.1.1.1'])
  assert.equal(overlayLinks(at('1.1.1.1'), host).remotes.size, 0)
  const operations = changeLinks(overlayLinks(at('2.2.2.2'), host), overlayLinks(at('3.3.3.3'), host))
  assert.deepEqual(
    operations.map(operation => [operation.kind, 'host' in operation ? operation.host : undefined]),
    [
      ['delete-forwarding', '2.2.2.2'],
      ['add-forwarding', '3.3.3.3'],
      ['add-forwarding', undefined],
      ['add-neighbour', undefined],
    ],
  )
})

const SIX: Partial<OverlayTable> = {
  ipv6Subnet: 'fd00::/64',
  ipv6Gateway: 'fd00::1',
  nodeAddress6: 'fd00::fa/64',
  endpoints: [
    {
      taskId: 't',
      serviceId: 's',
      address: '10.0.1.3',
      address6: 'fd00::3',
      nodeId: 'b',
      dataAddress: '2.2.2.2',
      names: [],
      ready: true,
    },
  ],
  services: [service(['10.0.1.3'], { virtualIp6: 'fd00::2', backends6: ['fd00::3'] })],
}

test('a network with IPv6 has the same rules in a table of that family, and one MAC for both addresses', () => {
  const both = table(SIX)
  const rules = sandboxTable(both)
  for (const line of [
    'add rule ip shoal vip_10_0_1_2 dnat to 10.0.1.3',
    'add rule ip6 shoal vip_fd00__2 dnat to fd00::3',
    'add element ip6 shoal vips { fd00::2 : goto vip_fd00__2 }',
  ])
    assert.ok(rules.includes(line), rules)
  assert.doesNotMatch(sandboxTable(table()), /ip6/)
  const links = overlayLinks(both, new Set())
  assert.deepEqual(links.addresses, [
    ...['10.0.1.250/24', '10.0.1.1/32', '10.0.1.2/32'],
    ...['fd00::fa/64', 'fd00::1/128', 'fd00::2/128'],
  ])
  const added = changeLinks(undefined, links)
  assert.deepEqual(
    added.flatMap(each => (each.kind === 'add-neighbour' ? [[each.ip, each.mac]] : [])),
    [
      ['10.0.1.3', '02:42:0a:00:01:03'],
      ['fd00::3', '02:42:0a:00:01:03'],
    ],
  )
  assert.equal(added.filter(each => each.kind === 'add-forwarding').length, 2)
  assert.deepEqual(changeLinks(links, overlayLinks(table(SIX), new Set())), [])
})

test('hosts with IPv6 addresses are reached by a tunnel of their own, and packets leave room for its headers', () => {
  const at = (dataAddress: string): OverlayTable =>
    table({ ...SIX, nodes: [], endpoints: (SIX.endpoints ?? []).map(each => ({ ...each, dataAddress })) })
  const [before, after] = [at('2.2.2.2'), at('fd99::2')]
  assert.deepEqual([mtuOf(before), mtuOf(after), tunnelFamilies(before)], [1450, 1430, [4]])
  const moved = changeLinks(overlayLinks(before, new Set()), overlayLinks(after, new Set()))
  assert.deepEqual(
    moved.map(each => [each.kind, 'link' in each ? each.link : '']),
    [
      ['delete-forwarding', 'vx0'],
      ['delete-forwarding', 'vx0'],
      ['delete-neighbour', 'vx0'],
      ['add-forwarding', 'vx6'],
      ['add-forwarding', 'vx6'],
      ['add-neighbour', 'vx6'],
      ['delete-neighbour', 'vx0'],
      ['add-neighbour', 'vx6'],
    ],
  )
})

test('a network without IPv4 has rules and links of IPv6 alone', () => {
  const six = table({
    ...SIX,
    subnet: '',
    gateway: '',
    nodeAddress: '',
    endpoints: (SIX.endpoints ?? []).map(each => ({ ...each, address: '' })),
    services: [service([], { virtualIp: '', virtualIp6: 'fd00::2', backends6: ['fd00::3'] })],
  })
  assert.doesNotMatch(sandboxTable(six), /table ip shoal/)
  const links = overlayLinks(six, new Set())
  assert.deepEqual(
    [links.addresses[0], [...links.remotes], links.twins.size],
    ['fd00::fa/64', [['fd00::3', '2.2.2.2']], 0],
  )
})

test('applying any two tables after each other leaves exactly the second (links and rules as sets)', () => {
  const ips = ['10.0.1.3', '10.0.1.4', '10.0.1.5']
  const tables = Array.from({ length: 8 }, (_, bits) => {
    const some = ips.filter((_ip, at) => (bits & (1 << at)) !== 0)
    return table({
      services: [service(some)],
      endpoints: some.map(address => ({
        taskId: address,
        serviceId: 's',
        address,
        nodeId: 'b',
        dataAddress: bits % 2 === 0 ? '2.2.2.2' : '3.3.3.3',
        names: [],
        ready: true,
      })),
    })
  })
  for (const from of tables) {
    for (const to of tables) {
      const state = new Map(overlayLinks(from, new Set()).remotes)
      for (const operation of changeLinks(overlayLinks(from, new Set()), overlayLinks(to, new Set()))) {
        if (operation.kind === 'delete-neighbour') state.delete(operation.ip)
        if (operation.kind === 'add-neighbour') state.set(operation.ip, '')
      }
      assert.deepEqual([...state.keys()].sort(), [...overlayLinks(to, new Set()).remotes.keys()].sort())
    }
  }
})

test('one backend less of a thousand rewrites the map of its group alone', () => {
  const backends = Array.from({ length: 1000 }, (_, n) => `10.0.${n >> 8}.${n & 255}`)
  const rules = changeRules(table({ services: [service(backends)] }), table({ services: [service(backends.slice(1))] }))
  assert.equal(rules.match(/\d+ : 10\./g)?.length, 31)
})
