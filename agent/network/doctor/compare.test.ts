import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { FakeNetworkKernel } from '../../kernel/fake-network-kernel.ts'
import type { LinkInfo, LinkOperation } from '../../kernel/links.ts'
import { changeLinks, overlayLinks } from '../overlay/overlay-links.ts'
import { compareLinks, type LinkState } from './compare-links.ts'
import { compareRules, KernelRules } from './kernel-rules.ts'
import { linkFaults, staleServices, ruleFaults } from './overlay-faults.ts'

const TABLE: OverlayTable = {
  networkId: 'n1',
  revision: 7,
  name: 'inner',
  vni: 4097,
  subnet: '10.0.1.0/24',
  gateway: '10.0.1.1',
  mtu: 0,
  internal: false,
  ingress: false,
  attachable: false,
  encrypted: false,
  vxlanPort: 4789,
  nodeAddress: '10.0.1.5/24',
  nodes: [{ nodeId: 'b', address: '10.0.1.6', dataAddress: '10.99.0.2' }],
  endpoints: [
    {
      taskId: 't1',
      serviceId: 's1',
      address: '10.0.1.3',
      nodeId: 'b',
      dataAddress: '10.99.0.2',
      names: ['web.1'],
      ready: true,
    },
  ],
  services: [
    { serviceId: 's1', name: 'web', virtualIp: '10.0.1.2', names: ['web'], backends: ['10.0.1.3'], ports: [] },
  ],
  labels: {},
  options: {},
}
const WANTED: readonly LinkOperation[] = [
  { kind: 'add-vxlan', name: 'vx0', vni: 4097, port: 4789, mtu: 1450, into: '/sandbox' },
  { kind: 'set-link', name: 'vx0', master: 'br0', up: true },
  ...changeLinks(undefined, overlayLinks(TABLE, new Set(['10.99.0.1']))),
]
const link = (index: number, name: string, more: Partial<LinkInfo>): LinkInfo => ({
  index,
  name,
  kind: '',
  mac: '',
  mtu: 1450,
  up: true,
  master: undefined,
  ...more,
})

/** A kernel that has all of it. */
function whole(): LinkState {
  return {
    links: [link(1, 'br0', {}), link(2, 'vx0', { master: 1, tunnel: { vni: 4097, port: 4789 } })],
    addresses: WANTED.flatMap(operation =>
      operation.kind === 'add-address' ? [{ link: operation.link, cidr: operation.cidr }] : [],
    ),
    neighbours: WANTED.flatMap(operation =>
      operation.kind === 'add-neighbour' || operation.kind === 'add-forwarding' ? [operation] : [],
    ),
  }
}
const faults = (state: LinkState): string =>
  linkFaults(TABLE, compareLinks(WANTED, state))
    .map(({ Code, Problem, Explains = [] }) => `${Code}: ${Problem} (${Explains.join()})`)
    .join('; ')

test('a kernel that matches the table has no faults', () => {
  assert.equal(faults(whole()), '')
})

test('missing and wrong forwarding entries are reported with the nodes and containers that they cut off', () => {
  const state = whole()
  const neighbours = state.neighbours.filter(({ host }) => host === undefined)
  assert.equal(
    faults({ ...state, neighbours }),
    'entries-differ: this node cannot reach the node at 10.99.0.2 (10.0.1.6 has no forwarding entry), ' +
      'web.1 (10.0.1.3 has no forwarding entry) (10.0.1.6,10.0.1.3)',
  )
  const moved = state.neighbours.map(each =>
    each.host !== undefined && each.mac.endsWith(':03') ? { ...each, host: '10.99.0.9' } : each,
  )
  assert.match(
    faults({ ...state, neighbours: moved }),
    /cannot reach web\.1 \(10\.0\.1\.3 has the wrong host, 10\.99\.0\.9\)/,
  )
})

test('a link that is down explains the entries that went with it', () => {
  const state = whole()
  const links = state.links.map(each => (each.name === 'vx0' ? { ...each, up: false } : each))
  assert.equal(
    faults({ ...state, links, neighbours: [] }),
    'tunnel-broken: the network is not whole here: the tunnel to other nodes (vx0) is down (*)',
  )
  assert.match(faults({ ...state, links: [] }), /tunnel-broken: .*\(vx0\) is missing/)
})

test('an address of a service that is gone does not explain why other nodes are not reached', () => {
  const state = whole()
  const addresses = state.addresses.filter(({ cidr }) => cidr !== '10.0.1.2/32')
  assert.match(faults({ ...state, addresses }), /its address 10\.0\.1\.2\/32 is missing \(\)$/)
})

const LISTING = `table ip shoal {
\tset known_vips {
\t\ttype ipv4_addr
\t\telements = { 10.0.1.2, 10.0.1.9,
\t\t\t     10.0.1.11 }
\t}

\tchain vip_10_0_1_2 {
\t\tdnat to 10.0.1.3
\t}
}
`

test('tables are the same whatever the order of their parts and elements', () => {
  const other = LISTING.replace('10.0.1.2, 10.0.1.9,\n\t\t\t     10.0.1.11', '10.0.1.11, 10.0.1.2, 10.0.1.9')
  assert.deepEqual(compareRules(LISTING, other), [])
  assert.deepEqual(
    compareRules(LISTING, other.replace('10.0.1.9', '10.0.1.8')).map(({ part }) => part),
    ['set known_vips'],
  )
})

test('the comparison ignores elements that packets added', () => {
  const set = (elements: string): string =>
    `table ip shoal {\n\tset clients {\n\t\tflags dynamic,timeout\n\t\ttimeout 3h\n${elements}\t}\n}\n`
  assert.deepEqual(compareRules(set(''), set('\t\telements = { 10.0.0.7 timeout 3h expires 2h }\n')), [])
})

test('a stale backend is reported with its service, and missing rules as one fault', () => {
  const problems = (found: string): readonly string[] =>
    ruleFaults(TABLE, compareRules(LISTING, found)).map(({ Problem }) => Problem)
  assert.deepEqual(problems(LISTING.replace('dnat to 10.0.1.3', 'dnat to 10.0.1.99')), [
    'connections to the service web go to 10.0.1.99, where none of its tasks is',
  ])
  assert.match(problems('').join(), /^the rules of the network are gone/)
})

test('a service is outdated if the managers have other backends, in any order', () => {
  const known = { ID: 's1', Name: 'web', VirtualIP: '10.0.1.2', Backends: ['10.0.1.3'] }
  assert.deepEqual(staleServices(TABLE, [known]), [])
  const standingIn = { ...TABLE, endpoints: TABLE.endpoints.map(each => ({ ...each, standsIn: true })) }
  assert.deepEqual(staleServices(standingIn, [{ ...known, Backends: [] }]), [])
  assert.deepEqual(staleServices(TABLE, [{ ...known, Backends: ['10.0.1.4', '10.0.1.3'] }]), ['web'])
})

test('expected rules are loaded only if the kernel lists something else', async t => {
  const kernel = new FakeNetworkKernel()
  const listing = (policy: string): string => `table ip t {\n\tchain c {\n\t\tpolicy ${policy};\n\t}\n}\n`
  const written = 'table ip t {\n  chain c {\n    policy accept\n  }\n}\n'
  const runs = t.mock.method(kernel.nft, 'run', async (netns?: string) =>
    listing(netns === '/changed' ? 'drop' : 'accept'),
  )
  using rules = new KernelRules(kernel, '/scratch')
  assert.deepEqual(await rules.allDifferences('/intact', written), [])
  assert.equal(runs.mock.callCount(), 1)
  assert.equal((await rules.allDifferences('/changed', written))[0]?.part, 'chain c')
})
