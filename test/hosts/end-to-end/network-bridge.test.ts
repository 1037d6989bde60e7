import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { ContainerSandbox, NetworkedContainer } from '../../../agent/network/container-networks.ts'
import { until } from '../../support/until.ts'
import { aContainer, fetchFrom, fetchInside, inside, NetworkHost, run, soon } from './network-host.ts'

let host: NetworkHost
let client: string

/** A web server whose answer is its name. */
function serveWeb(name: string, sandbox: ContainerSandbox, port = 80): void {
  const folder = join(host.folder, `www-${name}`)
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'index.html'), name)
  host.serve(sandbox, 'busybox', 'httpd', '-f', '-p', String(port), '-h', folder)
}

before(async () => {
  host = new NetworkHost('br', { dnsUpstreams: [] })
  client = `network-client-${process.pid}`
  run('ip', 'netns', 'add', client)
  run('ip', 'link', 'add', 'nwt0', 'netns', host.netns, 'type', 'veth', 'peer', 'name', 'nwt1', 'netns', client)
  run('ip', '-n', host.netns, 'addr', 'add', '10.99.0.1/24', 'dev', 'nwt0')
  run('ip', '-n', host.netns, 'link', 'set', 'nwt0', 'up')
  run('ip', '-n', client, 'addr', 'add', '10.99.0.2/24', 'dev', 'nwt1')
  run('ip', '-n', client, 'link', 'set', 'nwt1', 'up')
  run('ip', '-n', client, 'route', 'add', 'default', 'via', '10.99.0.1')
  // A closed port is reported by ICMP, of which the kernel sends one a second to a host.
  run('ip', 'netns', 'exec', client, 'sysctl', '-q', 'net.ipv4.icmp_ratelimit=0')
  await host.start()
  await host.call('restore', [])
})
after(async () => {
  await host[Symbol.asyncDispose]()
  run('ip', 'netns', 'del', client)
})

test('a container on the default bridge is masqueraded, and reached by its published port only', async () => {
  const web = await host.attach(
    aContainer('web', {
      portBindings: { '80/tcp': [{ HostIp: '', HostPort: '8080' }], '90/tcp': [{ HostPort: '' }] },
      exposedPorts: ['80/tcp', '443/tcp'],
    }),
  )
  serveWeb('web', web)
  assert.equal(web.endpoints['bridge']?.IPAddress, '172.17.0.2')
  assert.deepEqual(web.ports['80/tcp'], [
    { HostIp: '0.0.0.0', HostPort: '8080' },
    { HostIp: '::', HostPort: '8080' },
  ])
  assert.equal(web.ports['443/tcp'], null)
  assert.match(web.ports['90/tcp']?.[0]?.HostPort ?? '', /^\d{5}$/)
  assert.match(web.hosts, /172\.17\.0\.2\tweb\n/)
  assert.equal(await soon(() => fetchFrom(client, 'http://10.99.0.1:8080')), 'web')
  assert.equal(fetchFrom(host.netns, 'http://127.0.0.1:8080'), 'web')
  assert.equal(fetchFrom(host.netns, 'http://10.99.0.1:8080'), 'web')
  assert.equal(fetchFrom(host.netns, 'http://[::1]:8080'), 'web', 'passed on to a container without IPv6')
  assert.equal(fetchInside(web, 'http://10.99.0.1:8080'), 'web', 'a container reaches itself by the published port')
  assert.throws(() => fetchFrom(client, 'http://172.17.0.2:80'), 'unpublished from outside')
  assert.match(inside(web, 'busybox', 'ping', '-c1', '-W2', '10.99.0.2'), /1 packets received/)
  const other = await host.attach(aContainer('other'))
  assert.equal(fetchInside(other, 'http://172.17.0.2'), 'web')
  assert.equal(fetchInside(other, 'http://10.99.0.1:8080'), 'web')
  await host.call('detach', aContainer('web').id)
  await host.call('detach', aContainer('other').id)
  assert.throws(() => fetchFrom(client, 'http://10.99.0.1:8080'))
})

test('published UDP ports, ranges and host addresses work', async () => {
  const echo = await host.attach(
    aContainer('echo', {
      portBindings: {
        '53/udp': [{ HostIp: '10.99.0.1', HostPort: '5353' }],
        '80/tcp': [{ HostPort: '9000-9002' }],
        '81/tcp': [{ HostPort: '9000-9002' }],
      },
    }),
  )
  assert.deepEqual([echo.ports['80/tcp'], echo.ports['81/tcp']].map(each => each?.[0]?.HostPort).sort(), [
    '9000',
    '9001',
  ])
  host.serve(
    echo,
    process.execPath,
    '-e',
    "const s = require('dgram').createSocket('udp4'); s.on('message', (m, p) => s.send(m, p.port, p.address)); " +
      's.bind(53)',
  )
  const ask = (netns: string): string =>
    run(
      'ip',
      'netns',
      'exec',
      netns,
      'bash',
      '-c',
      'exec 3<>/dev/udp/10.99.0.1/5353; echo hello >&3; timeout 5 head -n1 <&3 || true',
    )
  await soon(() => assert.equal(ask(client), 'hello\n'))
  assert.equal(ask(host.netns), 'hello\n')
  await host.call('detach', aContainer('echo').id)
})

test("a published port that is taken is refused with Docker's words", async () => {
  await host.attach(aContainer('first', { portBindings: { '80/tcp': [{ HostPort: '8081' }] } }))
  await assert.rejects(
    host.attach(aContainer('second', { portBindings: { '80/tcp': [{ HostPort: '8081' }] } })),
    /Bind for 0\.0\.0\.0:8081 failed: port is already allocated/,
  )
  host.serve(undefined, 'busybox', 'httpd', '-f', '-p', '8082')
  await soon(() => fetchFrom(host.netns, 'http://127.0.0.1:8082/x'))
  await assert.rejects(
    host.attach(aContainer('third', { portBindings: { '80/tcp': [{ HostPort: '8082' }] } })),
    /address already in use/,
  )
  assert.deepEqual(host.namespaces(), [aContainer('first').id])
  await host.call('detach', aContainer('first').id)
})

test('user-defined networks resolve names and keep other containers out', async () => {
  await host.call('create', { Name: 'one', Labels: { a: 'b' } })
  await host.call('create', { Name: 'two', Internal: true })
  await assert.rejects(host.call('create', { Name: 'one' }), /network with name one already exists/)
  const web = await host.attach(aContainer('Web', { mode: 'one', endpoints: { one: { Aliases: ['site'] } } }))
  serveWeb('one', web)
  const one = await host.attach(aContainer('c1', { mode: 'one' }))
  const two = await host.attach(aContainer('c2', { mode: 'two' }))
  assert.match(one.resolvConf, /nameserver 127\.0\.0\.11/)
  assert.equal(web.endpoints['one']?.IPAddress, '172.18.0.2')
  const lookup = (sandbox: ContainerSandbox, name: string): string =>
    inside(sandbox, 'busybox', 'nslookup', name, '127.0.0.11')
  for (const name of ['web', 'WEB', 'site', aContainer('Web').id.slice(0, 12), 'web.one'])
    assert.match(await soon(() => lookup(one, name)), /172\.18\.0\.2/, name)
  assert.match(lookup(one, '172.18.0.2'), /Web\.one/)
  assert.throws(() => lookup(two, 'web'))
  assert.equal(await soon(() => fetchInside(one, 'http://172.18.0.2')), 'one')
  assert.throws(() => fetchInside(two, 'http://172.18.0.2'))
  assert.throws(() => inside(two, 'busybox', 'ping', '-c1', '-W1', '10.99.0.2'), 'internal')
  await assert.rejects(host.call('remove', 'one'), /network one has active endpoints \(name:/)
  await host.call('connect', 'one', 'c2', { Aliases: ['second'] })
  assert.equal(fetchInside(two, 'http://172.18.0.2'), 'one')
  assert.match(lookup(two, 'web'), /172\.18\.0\.2/)
  assert.match(lookup(one, 'second'), /172\.18\.0\.4/)
  assert.match(inside(two, 'busybox', 'ping', '-c1', '-W2', '10.99.0.2'), /1 packets received/)
  await host.call('disconnect', 'one', 'c2', false)
  assert.throws(() => lookup(two, 'web'))
  const inspected = await host.call<{ Containers: object; IPAM: { Config: object[] } }>('inspect', 'one')
  assert.equal(Object.keys(inspected.Containers).length, 2)
  assert.deepEqual(inspected.IPAM.Config, [{ Subnet: '172.18.0.0/16', Gateway: '172.18.0.1' }])
  for (const name of ['Web', 'c1', 'c2']) await host.call('detach', aContainer(name).id)
  assert.deepEqual(await host.call('prune', {}), { NetworksDeleted: ['one', 'two'] })
  await assert.rejects(host.call('remove', 'bridge'), /bridge is a pre-defined network and cannot be removed/)
  await assert.rejects(host.call('inspect', 'nope'), /network nope not found/)
})

test('a renamed container is found by its new name alone', async () => {
  await host.call('create', { Name: 'town' })
  await host.attach(aContainer('before', { mode: 'town', hostname: 'lasting' }))
  const asking = await host.attach(aContainer('neighbour', { mode: 'town' }))
  const lookup = (name: string): string => inside(asking, 'busybox', 'nslookup', name, '127.0.0.11')
  await soon(() => lookup('before'))
  await host.call('rename', aContainer('before').id, 'afterwards')
  assert.match(lookup('afterwards'), /Name:\s+afterwards/)
  assert.throws(() => lookup('before'))
  assert.match(lookup('lasting'), /Name:\s+lasting/)
  for (const name of ['before', 'neighbour']) await host.call('detach', aContainer(name).id)
  await host.call('remove', 'town')
})

test('a container that was disconnected from its first network stays off it after a restart', async () => {
  await host.call('create', { Name: 'other' })
  const again = async (): Promise<string[]> => {
    await host.call('detach', aContainer('mover').id)
    const known = await host.call<NetworkedContainer>('knownContainer', aContainer('mover').id)
    return Object.keys((await host.attach(known)).endpoints).sort()
  }
  await host.attach(aContainer('mover'))
  await host.call('connect', 'other', 'mover')
  await host.call('disconnect', 'bridge', 'mover', false)
  assert.deepEqual(await again(), ['other'])
  await host.call('connect', 'bridge', 'mover')
  assert.deepEqual(await again(), ['bridge', 'other'])
  await host.call('detach', aContainer('mover').id)
  await host.call('container', aContainer('mover', { mode: 'other' }), false)
  await host.call('disconnect', 'other', 'mover', false)
  await assert.rejects(host.call('disconnect', 'other', 'mover', false), /is not connected/)
  assert.deepEqual(await again(), [])
  await host.call('detach', aContainer('mover').id)
  await host.call('remove', 'other')
})

test('the embedded DNS server forwards other names, and dead upstreams delay no local name', async () => {
  const upstream = host.serveIn(
    client,
    process.execPath,
    '-e',
    `
    const { decode, encode } = require('${process.cwd()}/node_modules/dns-packet')
    const reply = (m, more) => {
      const { id, questions } = decode(m)
      return encode({ type: 'response', id, questions, ...more(questions[0]) })
    }
    const answer = m => reply(m, ({ name }) => ({ answers: [{ type: 'A', name, data: '9.8.7.6' }] }))
    const refusal = m => reply(m, () => ({ flags: 5 }))
    for (const [port, respond] of [[5300, answer], [5301, refusal]]) {
      const s = require('dgram').createSocket('udp4')
      s.on('message', (m, p) => s.send(respond(m), p.port, p.address)); s.bind(port)
    }`,
  )
  await host.call('create', { Name: 'names' })
  const asking = await host.attach(aContainer('asking', { mode: 'names', dns: ['10.99.0.2:5300'] }))
  const refused = await host.attach(aContainer('refused', { mode: 'names', dns: ['10.99.0.2:5301', '10.99.0.2:5300'] }))
  const dead = await host.attach(aContainer('dead', { mode: 'names', dns: ['10.99.0.250', '10.99.0.251'] }))
  const none = await host.attach(aContainer('none', { mode: 'names' }))
  const lookup = (sandbox: ContainerSandbox, name: string): string =>
    inside(sandbox, 'sh', '-c', `timeout 1.9 busybox nslookup -type=a ${name} 127.0.0.11 2>&1 || echo ended $?`)
  await soon(() => assert.match(lookup(asking, 'example.org'), /9\.8\.7\.6/))
  assert.match(lookup(refused, 'example.org'), /9\.8\.7\.6/, 'after a refusal the next server is asked')
  assert.match(lookup(dead, 'asking'), /172\.18\.0\.2/)
  assert.match(
    lookup(dead, 'example.org'),
    /ended (124|143)|SERVFAIL/,
    'no server answers, in time or when ARP gives up',
  )
  assert.match(lookup(none, 'example.org'), /SERVFAIL/, 'refused at once')
  await host.call('create', { Name: 'inner', Internal: true })
  const enclosed = await host.attach(aContainer('enclosed', { mode: 'inner', dns: ['10.99.0.2:5300'] }))
  assert.match(lookup(enclosed, 'example.org'), /SERVFAIL/, 'from internal networks nothing is asked outside')
  assert.match(lookup(enclosed, 'enclosed'), /Address: 172\./)
  await host.call('detach', aContainer('enclosed').id)
  await host.call('remove', 'inner')
  upstream.kill('SIGKILL')
  await once(upstream, 'exit')
  assert.match(lookup(asking, 'example.org'), /SERVFAIL/, 'a closed port is noticed at once')
  for (const name of ['asking', 'refused', 'dead', 'none']) await host.call('detach', aContainer(name).id)
  await host.call('remove', 'names')
})

/** A name server that answers all questions with this address, code and delay, over UDP and TCP. */
function nameServer(address: string, { code = 0, delayMs = 0 } = {}): readonly string[] {
  const program = `
    const { decode, encode } = require('${process.cwd()}/node_modules/dns-packet')
    const reply = m => {
      const { id, questions } = decode(m)
      const answers = ${code} === 0 ? [{ type: 'A', name: questions[0].name, data: '${address}' }] : []
      return encode({ type: 'response', id, questions, answers, flags: ${code} })
    }
    const s = require('dgram').createSocket('udp4')
    s.on('message', (m, p) => setTimeout(() => s.send(reply(m), p.port, p.address), ${delayMs})); s.bind(53)
    require('net').createServer(c => c.on('data', m => {
      const answer = reply(m.subarray(2)); c.end(Buffer.concat([Buffer.of(0, answer.length), answer]))
    })).listen(53)`
  return [process.execPath, '-e', program]
}
/** Asks the embedded resolver, over TCP too. */
const ASK = `
  const { encode, decode } = require('${process.cwd()}/node_modules/dns-packet')
  const query = encode({ type: 'query', id: 7, flags: 256, questions: [{ type: 'A', name: 'example.org' }] })
  const show = m => {
    const { rcode, answers } = decode(m)
    console.log(rcode, answers.map(each => each.data).join()); process.exit()
  }
  const framed = Buffer.concat([Buffer.of(0, query.length), query])
  if (process.argv[1] === 'tcp') {
    const c = require('net').connect(53, '127.0.0.11', () => c.write(framed))
    c.on('data', m => show(m.subarray(2)))
  } else {
    const s = require('dgram').createSocket('udp4')
    s.on('message', show); s.send(query, 53, '127.0.0.11')
  }
  setTimeout(() => process.exit(1), 8000)`

test("the embedded DNS server asks a container's --dns servers from inside its network", async () => {
  await host.call('create', { Name: 'inner', Internal: true })
  const server = await host.attach(aContainer('server', { mode: 'inner' }))
  host.serve(server, ...nameServer('9.9.9.1'))
  const dns = [server.endpoints['inner']?.IPAddress ?? '']
  // The servers take a moment to listen.
  const expectAnswer = async (
    container: NetworkedContainer,
    protocol: 'udp' | 'tcp',
    answer: string,
  ): Promise<void> => {
    const sandbox = await host.attach(container)
    await soon(() => assert.equal(inside(sandbox, process.execPath, '-e', ASK, protocol).trim(), answer, protocol))
  }
  for (const protocol of ['udp', 'tcp'] as const)
    await expectAnswer(aContainer('near', { mode: 'inner', dns }), protocol, 'NOERROR 9.9.9.1')

  const own = await host.attach(aContainer('own', { mode: 'inner', dns: ['127.0.0.1'] }))
  host.serve(own, ...nameServer('9.9.9.2'))
  for (const protocol of ['udp', 'tcp'])
    await soon(() => assert.match(inside(own, process.execPath, '-e', ASK, protocol), /9\.9\.9\.2/))

  const slow = await host.attach(aContainer('slow', { mode: 'inner' }))
  host.serve(slow, ...nameServer('9.9.9.3', { delayMs: 2500 }))
  const failing = await host.attach(aContainer('failing', { mode: 'inner' }))
  host.serve(failing, ...nameServer('', { code: 2 }))
  const addressOf = (sandbox: ContainerSandbox): string => sandbox.endpoints['inner']?.IPAddress ?? ''
  const several = [addressOf(slow), addressOf(failing)]
  await expectAnswer(aContainer('patient', { mode: 'inner', dns: several }), 'udp', 'NOERROR 9.9.9.3')
  const next = aContainer('next', { mode: 'inner', dns: [addressOf(failing), addressOf(server)] })
  await expectAnswer(next, 'udp', 'NOERROR 9.9.9.1')
  for (const name of ['server', 'near', 'own', 'slow', 'failing', 'patient', 'next'])
    await host.call('detach', aContainer(name).id)
  await host.call('remove', 'inner')
})

test('containers without icc reach each other by published ports only, with br_netfilter or not', async () => {
  for (const netfilter of ['0', '1']) {
    host.exec('sysctl', '-qw', `net.bridge.bridge-nf-call-iptables=${netfilter}`)
    await host.call('create', { Name: 'apart', Options: { 'com.docker.network.bridge.enable_icc': 'false' } })
    const web = await host.attach(
      aContainer('web', { mode: 'apart', portBindings: { '80/tcp': [{ HostPort: '8083' }] } }),
    )
    serveWeb('web', web)
    const other = await host.attach(aContainer('other', { mode: 'apart' }))
    assert.equal(await soon(() => fetchInside(other, 'http://10.99.0.1:8083')), 'web')
    assert.equal(fetchInside(web, 'http://10.99.0.1:8083'), 'web')
    assert.equal(fetchFrom(client, 'http://10.99.0.1:8083'), 'web')
    assert.throws(() => inside(other, 'curl', '-sS', '--max-time', '1', 'http://172.18.0.2'))
    for (const name of ['web', 'other']) await host.call('detach', aContainer(name).id)
    await host.call('remove', 'apart')
  }
})

test('bridge networks survive a killed daemon, and the next one takes over names and ports', async () => {
  await host.call('create', { Name: 'kept' })
  const container = aContainer('stays', { mode: 'kept', portBindings: { '80/tcp': [{ HostPort: '8090' }] } })
  const stays = await host.attach(container)
  await host.attach(aContainer('gone', { mode: 'kept', portBindings: { '80/tcp': [{ HostPort: '8091' }] } }))
  serveWeb('stays', stays)
  assert.equal(await soon(() => fetchFrom(client, 'http://10.99.0.1:8090')), 'stays')
  await host.killDaemon()
  assert.equal(fetchFrom(client, 'http://10.99.0.1:8090'), 'stays')
  await host.start()
  await host.call('restore', [{ container, sandbox: stays }])
  assert.equal(fetchFrom(client, 'http://10.99.0.1:8090'), 'stays')
  assert.match(await soon(() => inside(stays, 'busybox', 'nslookup', 'stays', '127.0.0.11')), /172\.18\.0\.2/)
  assert.deepEqual(host.namespaces(), [container.id])
  await assert.rejects(
    host.attach(aContainer('second', { portBindings: { '80/tcp': [{ HostPort: '8090' }] } })),
    /already allocated/,
  )
  const third = await host.attach(aContainer('third', { mode: 'kept' }))
  assert.notEqual(third.endpoints['kept']?.IPAddress, stays.endpoints['kept']?.IPAddress)
  await host.call('detach', container.id)
  await host.call('detach', aContainer('third').id)
  await host.call('remove', 'kept')
  assert.deepEqual(
    host.links().filter(name => /^(shv|br-)/.test(name)),
    [],
  )
  assert.deepEqual(host.namespaces(), [])
  assert.doesNotMatch(host.rules(), /809\d|br-/)
})

test('a container that is attached and detached twenty times leaves no namespace and no port', async context => {
  const measure = async (title: string, container: NetworkedContainer): Promise<void> => {
    const [attach, detach] = await host.call<{ min: number; median: number }[]>('measure', container, 20)
    context.diagnostic(
      `${title}: attach min ${attach?.min.toFixed(1)} median ${attach?.median.toFixed(1)} ms, detach min ` +
        `${detach?.min.toFixed(1)} median ${detach?.median.toFixed(1)} ms`,
    )
    await until(() => host.namespaces().length === 0)
    assert.doesNotMatch(host.rules(), /8095/)
  }
  await measure(
    'default bridge with a published port',
    aContainer('fast', { portBindings: { '80/tcp': [{ HostPort: '8095' }] } }),
  )
  await host.call('create', { Name: 'named' })
  await measure('user-defined network with resolver', aContainer('fast', { mode: 'named' }))
  await host.call('remove', 'named')
})
