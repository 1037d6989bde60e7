import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { ContainerSandbox } from '../../../agent/network/container-networks.ts'
import type { OverlayEndpoint, OverlayService, OverlayTable } from '../../../src/api/engine/overlay.ts'
import { aContainer, fetchFrom, fetchInside, inside, NetworkHost, run, soon } from './network-host.ts'

const UNDERLAY = ['10.98.0.1', '10.98.0.2'] as const
const lan = `network-lan-${process.pid}`
let one: NetworkHost
let two: NetworkHost
let revision = 1

/** Three machines on one switch: two hosts and a client at 10.98.0.100. */
before(async () => {
  run('ip', 'netns', 'add', lan)
  run('ip', '-n', lan, 'link', 'add', 'sw0', 'type', 'bridge')
  run('ip', '-n', lan, 'addr', 'add', '10.98.0.100/24', 'dev', 'sw0')
  run('ip', '-n', lan, 'link', 'set', 'sw0', 'up')
  one = new NetworkHost('one', { dnsUpstreams: [] })
  two = new NetworkHost('two', { dnsUpstreams: [] })
  for (const [at, host] of [one, two].entries()) {
    run('ip', 'link', 'add', 'up0', 'netns', host.netns, 'type', 'veth', 'peer', 'name', `port${at}`, 'netns', lan)
    run('ip', '-n', host.netns, 'addr', 'add', `${UNDERLAY[at]}/24`, 'dev', 'up0')
    run('ip', '-n', host.netns, 'link', 'set', 'up0', 'up')
    run('ip', '-n', lan, 'link', 'set', `port${at}`, 'master', 'sw0', 'up')
    await host.start()
    await host.call('restore', [])
  }
})
after(async () => {
  await one[Symbol.asyncDispose]()
  await two[Symbol.asyncDispose]()
  run('ip', 'netns', 'del', lan)
})

const endpoint = (address: string, hostAt: 0 | 1, name: string, ready = true): OverlayEndpoint => ({
  taskId: `task-${name}`,
  serviceId: 'web-id',
  address,
  nodeId: `node${hostAt}`,
  dataAddress: UNDERLAY[hostAt],
  names: [name],
  ready,
})
const service = (overrides: Partial<OverlayService> = {}): OverlayService => ({
  serviceId: 'web-id',
  name: 'web',
  virtualIp: '10.0.1.2',
  names: ['web', 'alias'],
  backends: [],
  ports: [],
  ...overrides,
})

const INGRESS = { networkId: 'ing1', name: 'ingress', vni: 4096, subnet: '10.0.0.0/24', ingress: true }
/** With a published port over TCP and UDP, and a backend on each host. */
const SITE = service({
  virtualIp: '10.0.0.2',
  backends: ['10.0.0.11', '10.0.0.12'],
  ports: [
    { protocol: 'tcp', targetPort: 80, publishedPort: 8080 },
    { protocol: 'udp', targetPort: 82, publishedPort: 8082 },
  ],
})
const SITES = {
  ...INGRESS,
  endpoints: [endpoint('10.0.0.11', 0, 'site.1'), endpoint('10.0.0.12', 1, 'site.2')],
  services: [SITE],
}

function table(hostAt: 0 | 1, overrides: Partial<OverlayTable> = {}): OverlayTable {
  const subnet = overrides.subnet ?? '10.0.1.0/24'
  const base = subnet.slice(0, subnet.lastIndexOf('.'))
  return {
    networkId: 'ov1',
    revision: revision++,
    name: 'ov',
    vni: 4097,
    subnet,
    gateway: `${base}.1`,
    mtu: 0,
    internal: false,
    ingress: false,
    attachable: false,
    encrypted: false,
    vxlanPort: 4789,
    nodeAddress: `${base}.${250 + hostAt}/24`,
    endpoints: [],
    services: [],
    labels: {},
    options: {},
    nodes: [
      { nodeId: `node${1 - hostAt}`, address: `${base}.${250 + 1 - hostAt}`, dataAddress: UNDERLAY[1 - hostAt] ?? '' },
    ],
    ...overrides,
  }
}
async function applyBoth(overrides: Partial<OverlayTable>): Promise<void> {
  await one.call('applyOverlay', table(0, overrides))
  await two.call('applyOverlay', table(1, overrides))
}
const onOverlay = (name: string, address: string, network = 'ov', overrides = {}): ReturnType<typeof aContainer> =>
  aContainer(name, { mode: network, endpoints: { [network]: { IPAMConfig: { IPv4Address: address } } }, ...overrides })

/** Answers "<name> <peer address>" over HTTP and UDP. */
function serveName(host: NetworkHost, sandbox: ContainerSandbox, name: string): void {
  const script = `
    require('http').createServer((q, r) => {
      r.setHeader('connection', 'close')
      r.end('${name} ' + q.socket.remoteAddress.replace('::ffff:', ''))
    }).listen(80)
    require('net').createServer(c => { c.on('error', () => {}); c.on('data', d => c.write('${name} ' + d)) }).listen(81)
    const s = require('dgram').createSocket('udp4')
    s.on('message', (m, p) => s.send('${name} ' + p.address + '\\n', p.port, p.address)); s.bind(82)`
  host.serve(sandbox, process.execPath, '-e', script)
}
const lookup = (sandbox: ContainerSandbox, name: string): string =>
  inside(sandbox, 'busybox', 'nslookup', name, '127.0.0.11')
const udp = (sandbox: ContainerSandbox, to: string): string =>
  inside(sandbox, 'bash', '-c', `exec 3<>/dev/udp/${to}; echo hi >&3; timeout 5 head -n1 <&3`)
const namesOf = (answers: readonly string[]): Record<string, number> => {
  const counts: Record<string, number> = {}
  for (const answer of answers) counts[answer.split(' ')[0] ?? ''] = (counts[answer.split(' ')[0] ?? ''] ?? 0) + 1
  return counts
}

test('containers of two hosts share an overlay with names, a balanced virtual IP and a way out', async () => {
  const endpoints = [
    endpoint('10.0.1.11', 0, 'web.1'),
    endpoint('10.0.1.12', 1, 'web.2'),
    endpoint('10.0.1.20', 0, 'client.1'),
    endpoint('10.0.1.13', 1, 'web.3', false),
  ]
  await applyBoth({
    endpoints,
    services: [
      service({ backends: ['10.0.1.11', '10.0.1.12'] }),
      service({ serviceId: 'rr', name: 'rr', names: ['rr'], virtualIp: '', backends: ['10.0.1.11', '10.0.1.12'] }),
      service({ serviceId: 'void', name: 'void', names: ['void'], virtualIp: '10.0.1.3' }),
    ],
  })
  const web1 = await one.attach(onOverlay('web1', '10.0.1.11'))
  const web2 = await two.attach(
    onOverlay('web2', '10.0.1.12', 'ov', { portBindings: { '80/tcp': [{ HostPort: '9090' }] } }),
  )
  const client = await one.attach(onOverlay('client', '10.0.1.20'))
  serveName(one, web1, 'web1')
  serveName(two, web2, 'web2')
  assert.equal(await soon(() => fetchInside(client, 'http://10.0.1.12')), 'web2 10.0.1.20')
  assert.equal(await soon(() => fetchInside(client, 'http://10.0.1.11')), 'web1 10.0.1.20')
  assert.match(inside(client, 'ip', 'link', 'show', 'eth0'), /mtu 1450/)
  assert.equal(
    fetchFrom(lan, `http://${UNDERLAY[1]}:9090`),
    'web2 10.98.0.100',
    'a host-mode port keeps the address of its caller',
  )
  const answers = Array.from({ length: 10 }, () => fetchInside(client, 'http://10.0.1.2'))
  assert.deepEqual(namesOf(answers), { web1: 5, web2: 5 })
  assert.ok(
    answers.every(answer => answer.endsWith(' 10.0.1.20')),
    'the peer is the client itself',
  )
  assert.deepEqual(namesOf(Array.from({ length: 4 }, () => udp(client, '10.0.1.2/82'))), { web1: 2, web2: 2 })
  assert.deepEqual(
    namesOf(Array.from({ length: 4 }, () => fetchInside(web1, 'http://10.0.1.2'))),
    { web1: 2, web2: 2 },
    'a backend may be sent its own call',
  )
  assert.throws(
    () => fetchInside(client, 'http://10.0.1.3'),
    /refused|Couldn't connect/i,
    'a service without backends refuses at once',
  )
  assert.match(lookup(client, 'web'), /Address.*10\.0\.1\.2\n/)
  assert.match(lookup(client, 'Alias'), /10\.0\.1\.2\n/)
  for (const name of ['tasks.web', 'rr'])
    assert.match(lookup(client, name), /10\.0\.1\.1[12]\n[^]*10\.0\.1\.1[12]\n/, name)
  assert.match(lookup(client, 'web.2'), /10\.0\.1\.12/)
  assert.match(lookup(client, '10.0.1.12'), /web\.2\.ov/)
  assert.throws(() => lookup(client, 'web.3'), 'not ready')
  assert.match(inside(client, 'busybox', 'ping', '-c1', '-W2', '10.98.0.100'), /1 packets received/)
  assert.deepEqual(Object.keys(client.endpoints), ['ov'])
  const verbose = await one.call<{ Services: Record<string, { VIP: string; Tasks: { EndpointIP: string }[] }> }>(
    'inspect',
    'ov',
    { verbose: true },
  )
  assert.deepEqual([verbose.Services['web']?.VIP, verbose.Services['web']?.Tasks.length], ['10.0.1.2', 4])
})

test("an update of an overlay's table moves new connections, and keeps those of a task that winds down", async () => {
  const client = { netnsPath: join(one.folder, 'run', 'netns', aContainer('client').id) } as ContainerSandbox
  const probe = one.serveText(
    client,
    process.execPath,
    '-e',
    `
    const c = require('net').connect(81, '10.0.1.2')
    c.on('error', e => console.log(e.code)); c.on('close', () => console.log('closed'))
    c.on('data', d => console.log(String(d).trim())); setInterval(() => c.write('x'), 100)`,
  )
  await probe.until(/web\d x/)
  const bound = /web1/.test(probe.text()) ? '10.0.1.11' : '10.0.1.12'
  const other = bound === '10.0.1.11' ? '10.0.1.12' : '10.0.1.11'
  const both = [
    endpoint('10.0.1.11', 0, 'web.1', bound !== '10.0.1.11'),
    endpoint('10.0.1.12', 1, 'web.2', bound !== '10.0.1.12'),
    endpoint('10.0.1.20', 0, 'client.1'),
  ]
  await applyBoth({ endpoints: both, services: [service({ backends: [other] })] })
  const kept = bound === '10.0.1.11' ? 'web2' : 'web1'
  assert.deepEqual(namesOf(Array.from({ length: 4 }, () => fetchInside(client, 'http://10.0.1.2'))), { [kept]: 4 })
  const seen = probe.text().length
  await probe.until(/web\d x/, seen)
  assert.doesNotMatch(probe.text(), /ECONN|closed/)
  await applyBoth({
    endpoints: both.filter(each => each.address !== bound),
    services: [service({ backends: [other] })],
  })
  await probe.until(/ECONNRESET|closed/)
  const stale = { ...table(0), revision: 1, services: [] }
  await one.call('applyOverlay', stale)
  assert.equal(namesOf([fetchInside(client, 'http://10.0.1.2')])[kept], 1, 'an older revision is ignored')
})

test('overlays keep traffic, virtual IPs and names over a killed daemon', async () => {
  const client = { netnsPath: join(one.folder, 'run', 'netns', aContainer('client').id) } as ContainerSandbox
  await one.killDaemon()
  assert.match(fetchInside(client, 'http://10.0.1.2'), /^web/)
  await one.start()
  await one.call('restore', [
    { container: onOverlay('web1', '10.0.1.11'), sandbox: {} },
    { container: onOverlay('client', '10.0.1.20'), sandbox: {} },
  ])
  assert.match(fetchInside(client, 'http://10.0.1.2'), /^web/)
  assert.match(await soon(() => lookup(client, 'web')), /10\.0\.1\.2\n/)
  assert.equal((await one.call<[string, number][]>('overlayRevisions')).length, 1)
  await assert.rejects(one.call('removeOverlay', 'ov1'), /active endpoints/)
})

test('a published port of any host reaches every task, from outside and from the host itself', async () => {
  await applyBoth(SITES)
  const site1 = await one.attach(onOverlay('site1', '10.0.0.11', 'ingress'))
  const site2 = await two.attach(onOverlay('site2', '10.0.0.12', 'ingress'))
  serveName(one, site1, 'site1')
  serveName(two, site2, 'site2')
  await soon(() => fetchInside(site1, 'http://127.0.0.1'))
  await soon(() => fetchInside(site2, 'http://127.0.0.1'))
  assert.throws(() => lookup(site1, 'web'), 'the ingress network gives no names')
  for (const host of UNDERLAY)
    assert.deepEqual(
      namesOf(Array.from({ length: 6 }, () => fetchFrom(lan, `http://${host}:8080`))),
      { site1: 3, site2: 3 },
      host,
    )
  for (const [at, host] of [one, two].entries()) {
    assert.deepEqual(namesOf(Array.from({ length: 4 }, () => fetchFrom(host.netns, 'http://127.0.0.1:8080'))), {
      site1: 2,
      site2: 2,
    })
    assert.deepEqual(namesOf(Array.from({ length: 4 }, () => fetchFrom(host.netns, `http://${UNDERLAY[at]}:8080`))), {
      site1: 2,
      site2: 2,
    })
  }
  assert.match(fetchInside(site1, `http://${UNDERLAY[0]}:8080`), /^site/, 'from a container through its own host')
  assert.match(
    run(
      'ip',
      'netns',
      'exec',
      lan,
      'bash',
      '-c',
      `exec 3<>/dev/udp/${UNDERLAY[1]}/8082; echo hi >&3; timeout 5 head -n1 <&3`,
    ),
    /^site/,
  )
  await assert.rejects(two.call('remove', 'docker_gwbridge'), /active endpoints/)
  assert.deepEqual(await two.call('prune', {}), { NetworksDeleted: [] })
  await two.killDaemon()
  assert.match(fetchFrom(lan, `http://${UNDERLAY[1]}:8080`), /^site/)
  await two.start()
  await two.call('restore', [
    { container: onOverlay('web2', '10.0.1.12'), sandbox: {} },
    { container: onOverlay('site2', '10.0.0.12', 'ingress'), sandbox: {} },
  ])
  assert.deepEqual(namesOf(Array.from({ length: 4 }, () => fetchFrom(lan, `http://${UNDERLAY[1]}:8080`))), {
    site1: 2,
    site2: 2,
  })
  await applyBoth({ ...SITES, services: [{ ...SITE, ports: [] }] })
  assert.throws(() => fetchFrom(lan, `http://${UNDERLAY[0]}:8080`))
})

/** Opens connections at once from the client's machine. Returns each answer or error. */
function manyFrom(
  netns: string,
  options: {
    readonly port: number
    readonly rounds: number
    readonly hosts: readonly string[]
    readonly firstPort?: number
  },
): string[] {
  const script = `
    const { port, rounds, hosts, firstPort } = ${JSON.stringify(options)}
    const one = (host, at) => new Promise(done => {
      const localPort = firstPort === undefined ? undefined : firstPort + at
      const c = require('net').connect({ host, port, localPort })
      let text = ''
      c.setTimeout(8000, () => { c.destroy(); done('timeout ' + host) })
      c.on('error', e => done(e.code + ' ' + host)); c.on('data', d => { text += d })
      c.on('end', () => done(text.split('\\r\\n\\r\\n')[1] ?? 'cut'))
      c.write('GET / HTTP/1.1\\r\\nhost: x\\r\\n\\r\\n')
    })
    Promise.all(Array.from({ length: rounds }, (_, at) => hosts.map(host => one(host, at))).flat())
      .then(all => console.log(all.join('\\n')))`
  return run('ip', 'netns', 'exec', netns, process.execPath, '-e', script).trim().split('\n')
}
const ask = (netns: string, to: string): string =>
  run('ip', 'netns', 'exec', netns, 'bash', '-c', `exec 3<>/dev/udp/${to}; echo hi >&3; timeout 5 head -n1 <&3`).trim()

test('a container sees the client of a published port, through every host, over TCP and UDP', async () => {
  await applyBoth(SITES)
  const site1 = { netnsPath: join(one.folder, 'run', 'netns', aContainer('site1').id) } as ContainerSandbox
  const all = { 'site1 10.98.0.100': 2, 'site2 10.98.0.100': 2 }
  const count = (answers: readonly string[]): Record<string, number> =>
    Object.fromEntries([...new Set(answers)].sort().map(each => [each, answers.filter(other => other === each).length]))
  for (const host of UNDERLAY) {
    assert.deepEqual(count(Array.from({ length: 4 }, () => fetchFrom(lan, `http://${host}:8080`))), all, host)
    assert.deepEqual(count(Array.from({ length: 4 }, () => ask(lan, `${host}/8082`))), all, `${host} over UDP`)
  }
  for (const [at, host] of [one, two].entries()) {
    for (const answers of [
      Array.from({ length: 2 }, () => fetchFrom(host.netns, `http://${UNDERLAY[at]}:8080`)),
      Array.from({ length: 2 }, () => ask(host.netns, `${UNDERLAY[at]}/8082`)),
    ]) {
      assert.deepEqual(
        count(answers),
        { [`site1 ${UNDERLAY[at]}`]: 1, [`site2 ${UNDERLAY[at]}`]: 1 },
        'the host itself',
      )
    }
    for (const answers of [
      Array.from({ length: 2 }, () => fetchFrom(host.netns, 'http://127.0.0.1:8080')),
      Array.from({ length: 2 }, () => ask(host.netns, '127.0.0.1/8082')),
    ]) {
      assert.deepEqual(
        count(answers),
        { [`site1 10.0.0.${250 + at}`]: 1, [`site2 10.0.0.${250 + at}`]: 1 },
        'loopback is hidden behind the ingress address',
      )
    }
    assert.deepEqual(
      namesOf(Array.from({ length: 4 }, () => fetchInside(site1, `http://${UNDERLAY[at]}:8080`))),
      { site1: 2, site2: 2 },
      'a backend through a published port, its own too',
    )
    assert.deepEqual(namesOf(Array.from({ length: 4 }, () => udp(site1, `${UNDERLAY[at]}/8082`))), {
      site1: 2,
      site2: 2,
    })
  }
  assert.throws(() => fetchInside(site1, 'http://10.0.0.2'), 'the virtual IP of the ingress network leads nowhere')
  assert.match(inside(site1, 'busybox', 'ping', '-c1', '-W2', '10.98.0.100'), /1 packets received/)
  assert.deepEqual(count(manyFrom(lan, { port: 8080, rounds: 200, hosts: UNDERLAY })), {
    'site1 10.98.0.100': 200,
    'site2 10.98.0.100': 200,
  })
  const clashing = manyFrom(lan, { port: 8080, rounds: 100, hosts: UNDERLAY, firstPort: 20_000 })
  assert.deepEqual(
    clashing.map(answer => answer.slice(6)),
    Array.from({ length: 200 }, () => '10.98.0.100'),
    'one source port to both hosts at once',
  )
})

test('replies of the routing mesh find their way with rp_filter, new hosts and flushed rules', async () => {
  const site1 = { netnsPath: join(one.folder, 'run', 'netns', aContainer('site1').id) } as ContainerSandbox
  inside(site1, 'sysctl', '-qw', 'net.ipv4.conf.all.rp_filter=1')
  const seen = (): string[] =>
    UNDERLAY.flatMap(host => Array.from({ length: 2 }, () => fetchFrom(lan, `http://${host}:8080`))).sort()
  const expected = ['site1 10.98.0.100', 'site1 10.98.0.100', 'site2 10.98.0.100', 'site2 10.98.0.100']
  assert.deepEqual(seen(), expected)
  inside(site1, 'nft', 'flush', 'ruleset')
  const joined = { nodeId: 'node9', address: '10.0.0.249', dataAddress: '10.98.0.9' }
  const known = table(0, INGRESS).nodes
  await one.call('applyOverlay', table(0, { ...SITES, nodes: [...known, joined] }))
  assert.match(inside(site1, 'ip', 'rule'), /fwmark 0x534800fa lookup/)
  assert.match(inside(site1, 'ip', 'route', 'show', 'table', 'all'), /default via 10\.0\.0\.249 dev eth0 table/)
  assert.deepEqual(seen(), expected)
  await one.killDaemon()
  assert.deepEqual(seen(), expected)
  await one.start()
  await one.call('restore', [
    { container: onOverlay('web1', '10.0.1.11'), sandbox: {} },
    { container: onOverlay('client', '10.0.1.20'), sandbox: {} },
    { container: onOverlay('site1', '10.0.0.11', 'ingress'), sandbox: {} },
  ])
  assert.deepEqual(seen(), expected)
  await one.call('applyOverlay', table(0, { ...SITES, nodes: known }))
  assert.doesNotMatch(
    inside(site1, 'ip', 'rule') +
      inside(site1, 'ip', 'route', 'show', 'table', 'all') +
      inside(site1, 'nft', 'list', 'ruleset'),
    /0x534800fa|10\.0\.0\.249|02:42:0a:00:00:f9/,
  )
  assert.equal(inside(site1, 'ip', 'rule').match(/fwmark/g)?.length, 2, 'no rule twice')
  assert.deepEqual(seen(), expected)
  assert.deepEqual(
    UNDERLAY.map(host => ask(lan, `${host}/8082`).slice(6)),
    ['10.98.0.100', '10.98.0.100'],
  )
})

test('a UDP port that is published in both modes hides the client in the mesh, and both ways work', async () => {
  const endpoints = [
    endpoint('10.0.0.11', 0, 'site.1'),
    endpoint('10.0.0.12', 1, 'site.2'),
    endpoint('10.0.0.13', 1, 'both.1'),
  ]
  const ports = [
    { protocol: 'udp', targetPort: 82, publishedPort: 8083 },
    { protocol: 'udp', targetPort: 82, publishedPort: 8084, publishMode: 'host' },
  ] as const
  await applyBoth({
    ...INGRESS,
    endpoints,
    services: [service({ virtualIp: '10.0.0.2', backends: ['10.0.0.13'], ports })],
  })
  const both = await two.attach(
    onOverlay('both', '10.0.0.13', 'ingress', { portBindings: { '82/udp': [{ HostPort: '8084' }] } }),
  )
  serveName(two, both, 'both')
  assert.equal(await soon(() => ask(lan, `${UNDERLAY[1]}/8084`)), 'both 10.98.0.100')
  assert.deepEqual(
    UNDERLAY.map(host => ask(lan, `${host}/8083`)),
    ['both 10.0.0.250', 'both 10.0.0.251'],
  )
  await two.call('detach', aContainer('both').id)
})

test('containers of two hosts share overlays with IPv6, beside IPv4 and alone', async () => {
  const both = (ip: string, hostAt: 0 | 1, name: string): OverlayEndpoint => ({
    ...endpoint(`10.0.6.${ip}`, hostAt, name),
    address6: `fd00:6::${ip}`,
  })
  const endpoints = [both('11', 0, 'six.1'), both('12', 1, 'six.2')]
  const services = [
    service({
      virtualIp: '10.0.6.2',
      virtualIp6: 'fd00:6::2',
      backends: ['10.0.6.11', '10.0.6.12'],
      backends6: ['fd00:6::11', 'fd00:6::12'],
    }),
  ]
  for (const [at, hasIpv4] of [true, false].entries()) {
    const name = hasIpv4 ? 'both' : 'six'
    for (const [hostAt, host] of [one, two].entries()) {
      const of4 = table(hostAt as 0 | 1, { subnet: '10.0.6.0/24', networkId: name, name, vni: 4110 + at })
      await host.call('applyOverlay', {
        ...of4,
        ...(hasIpv4 ? {} : { subnet: '', gateway: '', nodeAddress: '' }),
        ipv6Subnet: 'fd00:6::/64',
        ipv6Gateway: 'fd00:6::1',
        nodeAddress6: `fd00:6::${250 + hostAt}/64`,
        nodes: of4.nodes.map(node => ({
          ...node,
          address: hasIpv4 ? node.address : '',
          address6: `fd00:6::${251 - hostAt}`,
        })),
        endpoints: endpoints.map(each => ({ ...each, address: hasIpv4 ? each.address : '' })),
        services: services.map(each => (hasIpv4 ? each : { ...each, virtualIp: '', backends: [] })),
      })
    }
    const attach = async (host: NetworkHost, ip: string): Promise<ContainerSandbox> => {
      const ipam = { ...(hasIpv4 ? { IPv4Address: `10.0.6.${ip}` } : {}), IPv6Address: `fd00:6::${ip}` }
      return await host.attach(aContainer(`${name}${ip}`, { mode: name, endpoints: { [name]: { IPAMConfig: ipam } } }))
    }
    const [first, second] = [await attach(one, '11'), await attach(two, '12')]
    serveName(one, first, 'first')
    serveName(two, second, 'second')
    assert.equal(await soon(() => fetchInside(first, 'http://[fd00:6::12]')), 'second fd00:6::11')
    assert.equal(await soon(() => fetchInside(second, 'http://[fd00:6::11]')), 'first fd00:6::12')
    for (const client of [first, second])
      assert.deepEqual(namesOf(Array.from({ length: 4 }, () => fetchInside(client, 'http://[fd00:6::2]'))), {
        first: 2,
        second: 2,
      })
    assert.match(inside(first, 'busybox', 'nslookup', '-type=aaaa', 'web', '127.0.0.11'), /fd00:6::2\n/)
    if (!hasIpv4) assert.doesNotMatch(inside(first, 'ip', 'address', 'show', 'dev', 'eth0'), /inet /)
    const { EnableIPv4, IPAM } = await one.call<{ EnableIPv4: boolean; IPAM: { Config: unknown[] } }>('inspect', name)
    assert.deepEqual([EnableIPv4, IPAM.Config.length], [hasIpv4, hasIpv4 ? 2 : 1])
    await one.call('detach', aContainer(`${name}11`).id)
    await two.call('detach', aContainer(`${name}12`).id)
  }
})

test("an overlay moves to its host's new address", async () => {
  const network = { networkId: 'moved', name: 'moved', vni: 4200, subnet: '10.0.9.0/24' }
  for (const nodeAddress of ['10.0.9.7/24', '10.0.9.8/24'])
    await one.call('applyOverlay', table(0, { ...network, nodeAddress }))
  const netns = join(one.folder, 'run/netns/ov-moved')
  const addresses = run('nsenter', `--net=${netns}`, 'ip', '-4', '-o', 'address', 'show', 'dev', 'br0')
  assert.match(addresses, /10\.0\.9\.8\/24/)
  assert.doesNotMatch(addresses, /10\.0\.9\.7\//)
  await one.call('removeOverlay', 'moved')
})

test('an internal overlay has no way out, and removed overlays leave nothing', async () => {
  await one.call(
    'applyOverlay',
    table(0, { networkId: 'int', name: 'int', vni: 4100, subnet: '10.0.5.0/24', internal: true }),
  )
  const inner = await one.attach(onOverlay('inner', '10.0.5.9', 'int'))
  assert.throws(() => inside(inner, 'busybox', 'ping', '-c1', '-W1', '10.98.0.100'))
  await assert.rejects(
    one.call('applyOverlay', table(0, { networkId: 'enc', name: 'enc', encrypted: true })),
    /which this host cannot do|have not told this host how/,
  )
  await assert.rejects(one.attach(onOverlay('late', '', 'int')), /gives its addresses cluster-wide/)
  for (const [host, names] of [
    [one, ['web1', 'client', 'site1', 'inner']],
    [two, ['web2', 'site2']],
  ] as const) {
    for (const name of names) await host.call('detach', aContainer(name).id)
    for (const [id] of await host.call<[string, number][]>('overlayRevisions')) await host.call('removeOverlay', id)
    assert.deepEqual(host.namespaces(), [])
    assert.deepEqual(
      host.links().filter(name => /^(shv|vx|ov)/.test(name)),
      [],
    )
    assert.doesNotMatch(host.rules(), /8080|8082/)
    assert.deepEqual(
      (await host.call<string[]>('logs')).filter(line => /^(warn|error)/.test(line)),
      [],
    )
  }
})
