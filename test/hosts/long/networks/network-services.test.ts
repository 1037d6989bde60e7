/** Options of services and networks that choose the container a client reaches: affinity of clients, isolation. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import type { ContainerSandbox } from '../../../../agent/network/container-networks.ts'
import { dispose } from '../../../support/dispose.ts'
import { inside, soon } from '../../end-to-end/network-host.ts'
import { endpointOf, OverlayHosts, serviceOf } from '../../end-to-end/overlay-hosts.ts'

const MESH = { networkId: 'ing', name: 'ingress', vni: 4096, ingress: true }
const PORTS = [
  { protocol: 'tcp', targetPort: 81, publishedPort: 8081 },
  { protocol: 'udp', targetPort: 82, publishedPort: 8082 },
] as const
let hosts: OverlayHosts
before(async () => {
  hosts = await OverlayHosts.up()
})
after(async () => dispose(hosts))

/** Answers with its name over TCP and UDP. */
async function serve(at: 0 | 1, sandbox: ContainerSandbox, name: string): Promise<void> {
  const script = `
    require('net').createServer(c => { c.on('error', () => {}); c.end('${name}') }).listen(81)
    const s = require('dgram').createSocket('udp4')
    s.on('message', (m, p) => s.send('${name}', p.port, p.address)); s.bind(82)`
  hosts.hosts[at].serve(sandbox, process.execPath, '-e', script)
  await soon(() => inside(sandbox, 'bash', '-c', 'exec 3<>/dev/tcp/127.0.0.1/81'))
}

/** The client's address, and the target: `tcp 10.0.1.2 81`. */
type Question = readonly [client: string, to: string]

/** The name that answers each call from a namespace, or the code of its error. */
function answers(netnsPath: string, questions: readonly Question[]): readonly string[] {
  const script = `
    const tcp = (localAddress, host, port) => new Promise(done => {
      const c = require('net').connect({ host, port, localAddress }); let text = ''
      c.on('data', d => { text += d }); c.on('error', e => done(e.code)); c.on('end', () => done(text))
    })
    const udp = (address, host, port) => new Promise(done => {
      // The kernel sends few refusals a second.
      const s = require('dgram').createSocket('udp4'); const again = setInterval(() => s.send('x', () => {}), 500)
      const end = text => { clearInterval(again); s.close(); done(text) }
      s.on('message', m => end(String(m))); s.on('error', e => end(e.code))
      s.bind(0, address, () => s.connect(port, host, () => s.send('x')))
    })
    const ask = ([client, to]) => {
      const [protocol, host, port] = to.split(' ')
      return (protocol === 'tcp' ? tcp : udp)(client, host, Number(port))
    }
    Promise.all(${JSON.stringify(questions)}.map(ask)).then(all => console.log(all.join(' ')))`
  return inside({ netnsPath }, process.execPath, '-e', script).trim().split(' ')
}

test('shoal.affinity=client keeps clients on their task while it is ready, over TCP and UDP', async () => {
  const names = ['one', 'two', 'three']
  // Only the client's own host finds the addresses that it is given beside that of its table.
  const hostOf = (name: string, base: string): 0 | 1 => (name === 'two' && base !== '10.0.1' ? 1 : 0)
  const apply = async (ready: readonly string[]): Promise<void> => {
    for (const [subnet, more] of [
      ['10.0.1.0/24', {}],
      ['10.0.0.0/24', MESH],
    ] as const) {
      const base = subnet.slice(0, -5)
      const all = names.map((name, at) => endpointOf(hostOf(name, base), `${base}.1${at}`, 'web', { names: [name] }))
      const backends = all.filter(each => ready.includes(each.names[0] ?? '')).map(each => each.address)
      const service = serviceOf('web', `${base}.2`, { backends, ports: PORTS, clientAffinity: true })
      await hosts.apply(subnet, { ...more, endpoints: [...all, endpointOf(0, `${base}.20`, 'c')], services: [service] })
    }
  }
  await apply(names)
  for (const [at, name] of names.entries())
    for (const [base, network] of [['10.0.1', 'net'] as const, ['10.0.0', 'ingress'] as const])
      await serve(
        hostOf(name, base),
        await hosts.attach(hostOf(name, base), name + base, `${base}.1${at}`, network),
        name,
      )
  const client = await hosts.attach(0, 'client', '10.0.1.20')
  const outside = { netnsPath: `/run/netns/${hosts.lan}` }
  const many = Array.from({ length: 20 }, (_, at) => at + 101)
  const addresses = (base: string, link: string): readonly string[] => [
    'bash',
    '-c',
    `for last in ${many.join(' ')}; do ip addr add ${base}.$last/24 dev ${link}; done`,
  ]
  inside(client, ...addresses('10.0.1', 'eth0'))
  inside(outside, ...addresses('10.98.0', 'sw0'))
  /** The task that each client gets: by the virtual IP and by a host's port over TCP and UDP, and by another host. */
  const ask = (): readonly (readonly string[])[] => {
    const found = [
      { from: client, base: '10.0.1', ways: ['tcp 10.0.1.2 81', 'udp 10.0.1.2 82'] },
      { from: outside, base: '10.98.0', ways: ['tcp 10.98.0.1 8081', 'udp 10.98.0.1 8082', 'tcp 10.98.0.2 8081'] },
    ].flatMap(({ from, base, ways }) =>
      answers(
        from.netnsPath ?? '',
        ways.flatMap(to => many.map((last): Question => [`${base}.${last}`, to])),
      ),
    )
    return Array.from({ length: 5 }, (_, way) => found.slice(way * many.length, (way + 1) * many.length))
  }
  const first = ask()
  for (const tasks of first) assert.deepEqual([...new Set(tasks)].sort(), [...names].sort())
  assert.deepEqual(ask(), first)
  assert.deepEqual(first[1], first[0], 'UDP as TCP')
  assert.deepEqual(first[4], first[2], 'the second host as the first')
  await apply(['one', 'three'])
  const second = ask()
  for (const [way, tasks] of second.entries())
    for (const [at, task] of tasks.entries())
      assert.ok(task === first[way]?.[at] || first[way]?.[at] === 'two', 'only clients of the lost task moved')
  await apply(names)
  assert.deepEqual(ask(), second, 'clients stay when a task is added')
})

test('shoal.isolation=stack lets a proxy reach all services of a network, and others only their stack', async () => {
  const network = { networkId: 'iso', name: 'iso', vni: 4098, options: { 'shoal.isolation': 'stack' } }
  const inStack = (group: string, name: string, at: 0 | 1, last: number, reaches: readonly string[] = []) => ({
    name: `${group}_${name}`,
    at,
    address: `10.0.2.${last}`,
    endpoint: endpointOf(at, `10.0.2.${last}`, `${group}_${name}`),
    service: serviceOf(`${group}_${name}`, `10.0.2.${last + 100}`, {
      backends: [`10.0.2.${last}`],
      group,
      nameInGroup: name,
      reaches,
    }),
  })
  const all = [
    inStack('shop', 'web', 0, 11),
    inStack('shop', 'db', 1, 12),
    inStack('blog', 'web', 0, 13),
    inStack('blog', 'db', 1, 14, ['shop_web']),
    inStack('edge', 'proxy', 1, 15, ['*']),
  ]
  const plain = endpointOf(0, '10.0.2.16', '', { names: ['plain'] })
  await hosts.apply('10.0.2.0/24', {
    ...network,
    endpoints: [...all.map(each => each.endpoint), plain],
    services: all.map(each => each.service),
  })
  const sandboxes = new Map<string, ContainerSandbox>()
  for (const { name, at, address } of all) {
    const sandbox = await hosts.attach(at, name, address, 'iso')
    sandboxes.set(name, sandbox)
    await serve(at, sandbox, name)
  }
  sandboxes.set('plain', await hosts.attach(0, 'plain', plain.address, 'iso'))
  await serve(0, sandboxes.get('plain') as ContainerSandbox, 'plain')
  const reached: Readonly<Record<string, readonly string[]>> = {
    shop_web: ['shop_web', 'shop_db'],
    shop_db: ['shop_web', 'shop_db'],
    blog_web: ['blog_web', 'blog_db'],
    blog_db: ['shop_web', 'blog_web', 'blog_db'],
    edge_proxy: [...all.map(each => each.name), 'plain'],
    plain: [],
  }
  for (const [from, expected] of Object.entries(reached)) {
    const sandbox = sandboxes.get(from) as ContainerSandbox
    const own = from === 'plain' ? plain.address : (all.find(each => each.name === from)?.address ?? '')
    const targets = all.flatMap(({ name, address, service: { virtualIp } }) =>
      [`tcp ${address} 81`, `tcp ${virtualIp} 81`, `udp ${virtualIp} 82`].map(to => ({ name, to })),
    )
    assert.deepEqual(
      answers(
        sandbox.netnsPath ?? '',
        targets.map(({ to }) => [own, to]),
      ),
      targets.map(({ name }) => (expected.includes(name) ? name : 'ECONNREFUSED')),
      from,
    )
    for (const { name, service } of all) {
      const look = (): string => inside(sandbox, 'busybox', 'nslookup', name, '127.0.0.11')
      if (expected.includes(name)) assert.match(look(), new RegExp(`${service.virtualIp}\n`), `${from} knows ${name}`)
      else assert.throws(look, /./, `${from} does not know ${name}`)
    }
  }
  assert.deepEqual(answers(sandboxes.get('edge_proxy')?.netnsPath ?? '', [['10.0.2.15', 'tcp 10.0.2.16 81']]), [
    'plain',
  ])
})
