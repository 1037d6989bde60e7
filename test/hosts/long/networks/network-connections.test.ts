/** Connections through virtual IPs and published ports that are silent, or whose other side is gone. */
import { after, before, test } from 'node:test'
import type { ContainerSandbox } from '../../../../agent/network/container-networks.ts'
import { dispose } from '../../../support/dispose.ts'
import { eventually } from '../../../support/until.ts'
import { inside, soon, type Talk } from '../../end-to-end/network-host.ts'
import { endpointOf, OverlayHosts, serviceOf } from '../../end-to-end/overlay-hosts.ts'

const MESH = { networkId: 'ing', name: 'ingress', vni: 4096, ingress: true }
const PORTS = [
  { protocol: 'tcp', targetPort: 81, publishedPort: 8081 },
  { protocol: 'udp', targetPort: 82, publishedPort: 8082 },
] as const
const VIP = '10.0.1.2'
const CLIENT = endpointOf(0, '10.0.1.20', 'client')
const NETWORK = [endpointOf(1, '10.0.1.11', 'web'), endpointOf(0, '10.0.1.12', 'web')]
const INGRESS = [endpointOf(1, '10.0.0.11', 'web'), endpointOf(0, '10.0.0.12', 'web')]

let hosts: OverlayHosts
let client: ContainerSandbox
/** On the second host and on the first, each on both networks. */
let speakers: readonly (() => void)[]

before(async () => {
  hosts = await OverlayHosts.up()
  await backends([0])
  client = await hosts.attach(0, 'client', CLIENT.address)
  const places = [
    [1, 'far', '11'],
    [0, 'near', '12'],
  ] as const
  speakers = await Promise.all(
    places.map(async ([at, name, last]) => {
      const own = await hosts.attach(at, name, `10.0.1.${last}`)
      const mesh = await hosts.attach(at, `${name}-mesh`, `10.0.0.${last}`, 'ingress')
      const programs = [own, mesh].map(sandbox => serve(at, sandbox, name))
      for (const sandbox of [own, mesh])
        await soon(() => inside(sandbox, 'bash', '-c', 'exec 3<>/dev/tcp/127.0.0.1/81'))
      return () => programs.forEach(program => program.kill('SIGUSR1'))
    }),
  )
})
after(async () => dispose(hosts))

/** Tables in which these of the two containers are behind the service; those of the second host may be lost. */
async function backends(ready: readonly number[], options: { readonly isLost?: boolean } = {}): Promise<void> {
  const tell = async (subnet: string, all: typeof NETWORK, mesh: object): Promise<void> => {
    const behind = ready.map(at => all[at]?.address ?? '')
    const endpoints = all.map((each, at) => ({
      ...each,
      ready: ready.includes(at),
      ...(at === 0 && options.isLost === true ? { lost: true } : {}),
    }))
    const service = serviceOf('web', `${subnet.slice(0, -4)}2`, { backends: behind, ports: PORTS })
    const at = options.isLost === true ? ([0] as const) : ([0, 1] as const)
    await hosts.apply(subnet, { ...mesh, endpoints: [...endpoints, CLIENT], services: [service] }, at)
  }
  await tell('10.0.1.0/24', NETWORK, {})
  await tell('10.0.0.0/24', INGRESS, MESH)
}

/** Sends its name to each client, and again at SIGUSR1; echoes input; answers over UDP. */
function serve(at: 0 | 1, sandbox: ContainerSandbox, name: string): ReturnType<OverlayHosts['hosts'][0]['serve']> {
  const script = `
    const all = new Set()
    const serve = c => { all.add(c); c.write('${name}'); c.on('error', () => {}); c.on('data', d => c.write(d)) }
    require('net').createServer(serve).listen(81)
    process.on('SIGUSR1', () => { for (const c of all) c.write('again') })
    const s = require('dgram').createSocket('udp4')
    s.on('message', (m, p) => s.send('${name}', p.port, p.address)); s.bind(82)`
  return hosts.hosts[at].serve(sandbox, process.execPath, '-e', script)
}

/** A client that only listens, until SIGUSR1 makes it say hello. */
function listen(netnsPath: string, host: string, port: number): Talk {
  const script = `
    const c = require('net').connect(${port}, '${host}')
    c.on('error', e => console.log(e.code)); c.on('data', d => console.log(String(d)))
    process.on('SIGUSR1', () => c.write('hello')); setInterval(() => {}, 1000)`
  return hosts.hosts[0].serveText({ netnsPath }, process.execPath, '-e', script)
}
/** One through the virtual IP, and one from outside through the mesh of the first host. */
async function listeners(name: string): Promise<readonly Talk[]> {
  const both = [listen(client.netnsPath ?? '', VIP, 81), listen(`/run/netns/${hosts.lan}`, '10.98.0.1', 8081)]
  for (const each of both) await each.until(new RegExp(`^${name}`))
  return both
}

/** Sends a datagram each 20 ms from one port, and prints new answers. */
function ask(netnsPath: string, host: string, port: number): Talk {
  const script = `
    const s = require('dgram').createSocket('udp4'); let last = ''
    const tell = text => { if (text !== last) console.log(last = text) }
    s.on('message', m => tell(String(m))); s.on('error', e => tell(e.code))
    s.connect(${port}, '${host}', () => setInterval(() => s.send('x'), 20))`
  return hosts.hosts[0].serveText({ netnsPath }, process.execPath, '-e', script)
}

test('a silent connection to a service outlives expired connection tracking', async () => {
  const forgetful = [...hosts.hosts.map(host => `/run/netns/${host.netns}`), ...hosts.containers]
  for (const netnsPath of forgetful)
    inside({ netnsPath }, 'sysctl', '-qw', 'net.netfilter.nf_conntrack_tcp_timeout_established=1')
  const forgotten = async (): Promise<void> => {
    for (const netnsPath of forgetful)
      await eventually('the connection is forgotten', 20_000, async () =>
        /ESTABLISHED.*port=80?81/.test(inside({ netnsPath }, 'cat', '/proc/net/nf_conntrack')) ? undefined : true,
      )
  }
  const both = await listeners('far')
  await forgotten()
  speakers[0]?.()
  for (const each of both) await each.until(/again/)
  await forgotten()
  for (const each of both) each.signal('SIGUSR1')
  for (const each of both) await each.until(/hello/)
  for (const netnsPath of forgetful)
    inside({ netnsPath }, 'sysctl', '-qw', 'net.netfilter.nf_conntrack_tcp_timeout_established=432000')
})

test('a UDP client of a service without tasks is refused, and reaches the next task', async () => {
  await backends([])
  const both = [ask(client.netnsPath ?? '', VIP, 82), ask(`/run/netns/${hosts.lan}`, '10.98.0.1', 8082)]
  for (const each of both) await each.until(/ECONNREFUSED/)
  await backends([0])
  for (const each of both) await each.until(/far/)
  await backends([1])
  for (const each of both) await each.until(/near/)
  await backends([0])
})

test('connections to a host without a daemon stay, and those to a lost host are reset', async () => {
  const both = await listeners('far')
  await backends([], { isLost: true })
  speakers[0]?.()
  for (const each of both) await each.until(/again/)
  hosts.cable(1, 'down')
  for (const each of both) await each.until(/ECONNRESET/)
  hosts.cable(1, 'up')
  await backends([0])
  await listeners('far')
})

test('connections to a removed task are reset at once, with other tasks and without', async () => {
  for (const others of [[1], []]) {
    await backends([0])
    const both = await listeners('far')
    hosts.cable(1, 'down')
    const behind = others.map(at => NETWORK[at]?.address ?? '')
    const mesh = others.map(at => INGRESS[at]?.address ?? '')
    await hosts.apply(
      '10.0.1.0/24',
      { endpoints: [CLIENT], services: [serviceOf('web', VIP, { backends: behind })] },
      [0],
    )
    const service = serviceOf('web', '10.0.0.2', { backends: mesh, ports: PORTS })
    await hosts.apply('10.0.0.0/24', { ...MESH, endpoints: [], services: [service] }, [0])
    for (const each of both) await each.until(/ECONNRESET/)
    hosts.cable(1, 'up')
  }
})
