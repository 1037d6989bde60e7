/**
 * What Shoal's networks leave to the host they are on, and to the host's neighbours: by the stock CLI on real hosts.
 */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WEB = ['busybox', 'sh', '-c', 'hostname > /www/index.html; exec httpd -f -p 80 -h /www']
/** The second host runs no daemon: it is a neighbour on the same link. */
const NEIGHBOUR = 2
/** The third starts one once its own network exists. */
const CROWDED = 3
let lab: Lab
const servers: ChildProcess[] = []
before(async () => {
  lab = await Lab.up('shoalhostnet', 1, { idleHosts: 2 })
})
after(async () => {
  for (const server of servers) server.kill('SIGKILL')
  await dispose(lab)
})

/** Runs a program on a host. Returns what it printed. @throws when it fails */
async function on(host: number, ...command: readonly string[]): Promise<string> {
  const output = await lab.lab('exec', String(host), ...command)
  if (output.status !== 0) throw new Error(`${command.join(' ')} on h${host}: ${output.stderr.trim()}`)
  return output.stdout.trim()
}
const fetchFrom = async (host: number, url: string): Promise<string> =>
  on(host, 'curl', '-gsS', '--fail', '--connect-timeout', '2', '--max-time', '5', url)

test('a port published on 127.0.0.1 is closed to neighbours that route there, other ports are open', async () => {
  await Promise.all([
    lab.ok(
      1,
      'run',
      '-d',
      '--name',
      'local',
      '--hostname',
      'local',
      '-p',
      '127.0.0.1:8081:80',
      '-p',
      '127.0.0.5:8082:80',
      '-p',
      '[::1]:8083:80',
      ...WEB,
    ),
    lab.ok(1, 'run', '-d', '--name', 'open', '--hostname', 'open', '-p', '10.99.0.1:8084:80', '-p', '8085:80', ...WEB),
  ])
  for (const port of ['127.0.0.1:8081', '127.0.0.5:8082', '[::1]:8083', '127.0.0.1:8085']) {
    await eventually(`the host itself reaches ${port}`, 20_000, async () => fetchFrom(1, `http://${port}`))
  }
  const get =
    'printf "GET / HTTP/1.0\\r\\n\\r\\n" | nc -w 5 "$(awk \'/host.internal/ { print $1 }\' /etc/hosts)" 8085 | ' +
    'tail -n 1'
  assert.equal(
    await lab.ok(1, 'run', '--rm', '--add-host', 'host.internal:host-gateway', 'busybox', 'sh', '-c', get),
    'open',
    "a container reaches it by the host's gateway",
  )

  const address = await lab.ok(1, 'inspect', '-f', '{{.NetworkSettings.IPAddress}}', 'local')
  const linkLocal = await on(
    1,
    'sh',
    '-c',
    'ip -6 -o addr show dev eth0 scope link | awk \'{ sub(/\\/.*/, "", $4); print $4 }\'',
  )
  await on(
    NEIGHBOUR,
    'sh',
    '-ec',
    `sysctl -qw net.ipv4.conf.all.route_localnet=1
    ip addr del 127.0.0.1/8 dev lo; ip route add 127.0.0.0/8 via 10.99.0.1 src 10.99.0.2
    ip route add ${address} via 10.99.0.1
    ip -6 addr del ::1/128 dev lo; ip -6 route add ::1 via ${linkLocal} dev eth0`,
  )
  for (const port of [8084, 8085]) assert.equal(await fetchFrom(NEIGHBOUR, `http://10.99.0.1:${port}`), 'open')
  const closed = ['127.0.0.1:8081', '127.0.0.5:8082', '127.0.0.1:8085', '[::1]:8083', `${address}:80`]
  await Promise.all(
    closed.map(async port => assert.rejects(fetchFrom(NEIGHBOUR, `http://${port}`), /timed out|timeout/i, port)),
  )
  await lab.ok(1, 'rm', '-f', 'local', 'open')
})

/**
 * A name server on the first host that knows one name, whose address says which server was asked. Others do not exist.
 */
function serveNames(at: string, name: string, address: string): ChildProcess {
  const program = `
    const { decode, encode } = require('${process.cwd()}/node_modules/dns-packet')
    const socket = require('dgram').createSocket('udp4')
    socket.on('message', (bytes, peer) => {
      const { id, questions } = decode(bytes)
      const isKnown = questions[0].name === '${name}'
      const answers = isKnown && questions[0].type === 'A' ? [{ type: 'A', name: '${name}', data: '${address}' }] : []
      socket.send(encode({ type: 'response', id, questions, answers, flags: isKnown ? 0 : 3 }), peer.port, peer.address)
    })
    socket.bind(53, '${at}')`
  const server = spawn('bash', [lab.script, 'exec', '1', process.execPath, '-e', program], {
    env: { ...process.env, LAB: lab.name },
    stdio: 'ignore',
  })
  servers.push(server)
  return server
}

const ASK = 'cat /etc/resolv.conf; ! grep -q "nameserver 8" /etc/resolv.conf && nslookup -type=a intra.corp.example'
/** What a container on the first host finds out. */
async function ask(...flags: readonly string[]): Promise<string> {
  const { stdout, stderr } = await lab.docker(1, 'run', '--rm', ...flags, 'busybox', 'sh', '-c', ASK)
  return stdout + stderr
}

test("containers, builds and tasks resolve names that only the host's own resolver knows", async () => {
  const stub = serveNames('127.0.0.53', 'intra.corp.example', '10.1.1.53')
  serveNames('127.0.0.1', 'intra.corp.example', '10.1.1.1')
  await lab.ok(1, 'network', 'create', 'own')
  for (const [server, address] of [
    ['127.0.0.1', /10\.1\.1\.1\b/],
    ['127.0.0.53', /10\.1\.1\.53/],
  ] as const) {
    writeFileSync(join(lab.folder, 'h1', 'resolv.conf'), `nameserver ${server}\nsearch corp.example\n`)
    await eventually(`${server} serves names`, 20_000, async () =>
      address.test(await ask('--network', 'host')) ? true : undefined,
    )
    assert.match(await ask(), address, `default bridge, ${server}`)
    assert.match(await ask('--network', 'own'), address, `a user's network, ${server}`)
    const built = await lab.dockerWith({ input: `FROM busybox\nRUN ${ASK}\n` }, 1, 'build', '--no-cache', '-')
    assert.match(built.stdout + built.stderr, address, `build, ${server}`)
  }
  await lab.ok(1, 'network', 'rm', 'own')

  await lab.form(1, 1)
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'over')
  for (const [name, ...flags] of [['plain'], ['overlaid', '--network', 'over']] as const) {
    await lab.ok(
      1,
      'service',
      'create',
      '-d',
      '--name',
      name,
      '--restart-condition',
      'none',
      ...flags,
      'busybox',
      'sh',
      '-c',
      ASK,
    )
    await eventually(`the task of ${name} finds the name`, 20_000, async () =>
      /10\.1\.1\.53/.test(await lab.ok(1, 'service', 'logs', name)) ? true : undefined,
    )
  }
  await lab.ok(1, 'swarm', 'leave', '--force')

  // systemd-resolved without its stub: its own file names its upstream servers. A running container goes on, also when
  // the host's file changes.
  await lab.ok(1, 'run', '-d', '--name', 'stays', 'busybox', 'sleep', '1000')
  serveNames('10.99.0.1', 'intra.corp.example', '10.1.1.99')
  await on(
    1,
    'sh',
    '-ec',
    'mkdir -p /run/systemd; mount -t tmpfs tmpfs /run/systemd; mkdir /run/systemd/resolve; echo nameserver ' +
      '10.99.0.1 >/run/systemd/resolve/resolv.conf',
  )
  stub.kill('SIGKILL')
  const asksUplink = async (): Promise<true | undefined> =>
    /10\.1\.1\.99/.test((await lab.docker(1, 'exec', 'stays', 'sh', '-c', ASK)).stdout) ? true : undefined
  await eventually('the uplink is asked', 20_000, asksUplink)
  writeFileSync(join(lab.folder, 'h1', 'resolv.conf'), 'nameserver 10.99.0.1\n')
  await lab.lab('stop', '1')
  await lab.start(1)
  await eventually('the next daemon answers', 20_000, asksUplink)
  assert.match(await ask(), /^nameserver 10\.99\.0\.1\n[^]*10\.1\.1\.99/, 'a server that containers reach is theirs')
  await lab.ok(1, 'rm', '-f', 'stays')
})

test("Shoal's networks avoid dockerd's bridge, the host's routes and its name server", async () => {
  const subnetOf = async (network: string): Promise<string> =>
    lab.ok(CROWDED, 'network', 'inspect', '-f', '{{(index .IPAM.Config 0).Subnet}}', network)
  const restart = async (...flags: readonly string[]): Promise<void> => {
    await lab.lab('stop', String(CROWDED))
    await lab.start(CROWDED, ...flags)
  }
  const addressInside = async (): Promise<string> =>
    lab.ok(CROWDED, 'run', '--rm', 'busybox', 'sh', '-c', 'ping -c1 -W5 10.99.0.1 >&2 && hostname -i')
  // A bridge and a chain as dockerd makes them; a network on a link as DHCP names it; a company's range behind a
  // gateway.
  await on(
    CROWDED,
    'sh',
    '-ec',
    `ip link add docker0 address 02:42:5e:11:7a:09 type bridge
    ip addr add 10.200.0.1/24 dev docker0; ip link set docker0 up
    nft 'table ip filter { chain FORWARD { type filter hook forward priority filter; policy drop; }; }'
    ip link add lan type bridge; ip link set lan up
    ip route add 172.17.0.0/16 dev lan metric 100; ip route add 172.20.0.0/14 via 10.99.0.254`,
  )
  writeFileSync(join(lab.folder, `h${CROWDED}`, 'resolv.conf'), 'nameserver 172.19.0.53\n')
  const theirs = async (): Promise<string> =>
    on(
      CROWDED,
      'sh',
      '-c',
      'ip -br link show docker0; ip -br addr show docker0; ip route get 10.200.0.2; ip route get 172.17.9.9; ip ' +
        'route get 172.19.0.53; ip route get 172.21.0.1',
    )
  const before = await theirs()
  await lab.start(CROWDED)
  assert.equal(await theirs(), before)
  await lab.importBusybox([CROWDED])
  assert.equal(await subnetOf('bridge'), '172.18.0.0/16')
  await lab.ok(CROWDED, 'network', 'create', 'own')
  assert.equal(await subnetOf('own'), '172.24.0.0/16')
  assert.equal(await addressInside(), '172.18.0.2')

  await lab.ok(CROWDED, 'run', '-d', '--name', 'stays', '-p', '8080:80', ...WEB)
  const pool = ['--default-address-pool', 'base=10.201.0.0/16,size=24']
  await restart(...pool)
  assert.equal(await subnetOf('bridge'), '172.18.0.0/16', 'a container is on it')
  await eventually('the container is reached as before', 20_000, async () =>
    fetchFrom(1, `http://10.99.0.${CROWDED}:8080`),
  )
  await lab.ok(CROWDED, 'rm', '-f', 'stays')
  await restart(...pool)
  assert.equal(await addressInside(), '10.201.0.2')
  await restart('--bip', '10.1.0.1/24', '--fixed-cidr', '10.20.0.0/16')
  assert.equal(await addressInside(), '10.1.0.2', 'a range outside of the subnet counts for nothing')
  assert.match(lab.log(CROWDED), /fixed-cidr 10\.20\.0\.0\/16 is not in the subnet 10\.1\.0\.0\/24/)
  assert.equal(await theirs(), before)
})
