/** A container of `shoal up` has one address, on three hosts: with etcd, WireGuard, and its ways in and out. */
import assert from 'node:assert/strict'
import { generateKeyPairSync } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const PROGRAMS = ['etcd', 'etcdctl', 'wireguard-go', 'socat'].map(name => `/usr/bin/${name}`).concat('/usr/sbin/nft')
const skip = process.getuid?.() === 0 && PROGRAMS.every(existsSync) ? false : `needs root and ${PROGRAMS.join(', ')}`
const WAIT_MS = 90_000
const HOSTS = [1, 2, 3]
const OUTSIDE = '10.99.0.254'
const OUTSIDE6 = 'fd99::fe'
const MAKE_IMAGE = `set -eu; root=$(mktemp -d); trap 'rm -rf "$root"' EXIT; tar=$1; shift
bash deploy/examples/image.sh "$tar"; tar -C "$root" -xf "$tar"; cp "$@" "$root/bin"
cp -L --parents $(ldd "$@" | grep -o '/[^ ]*\\.so[^ :]*' | sort -u) "$root"; tar -C "$root" -cf "$tar" .`

const TOOLS = { ...SLEEPER, image: 'tools', stop_grace_period: '1s' }
const on = (host: number): object => ({
  placement: { constraints: [`node.hostname==h${host}`] },
  update_config: { monitor: '1s' },
})
const shell = (script: string): readonly string[] => ['sh', '-c', script.replaceAll('$', '$$$$')]
/** Tells TCP clients of port 80 their address, and returns datagrams to port 81. */
const SERVER = `socat UDP6-RECVFROM:81,fork PIPE &
  exec socat TCP6-LISTEN:80,fork,reuseaddr SYSTEM:'echo $SOCAT_PEERADDR'`
const hostPort = (published: number, target: number, protocol: string): object => ({
  published,
  target,
  protocol,
  mode: 'host',
})

/** Without --initial-advertise-peer-urls, etcd announces the source address of its default route. */
const ETCD = 'etcd --name $NAME --data-dir /data --listen-peer-urls http://0.0.0.0:2380'
const ETCD_CLIENTS = '--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$NAME:2379'
/** The first member has detected its address. Later ones are added under that of eth0, or of their host name. */
const joining = (address: string): string => `url=http://${address}:2380
  until etcdctl --endpoints etcd1:2379 member add $NAME --peer-urls $url >/added; do sleep 1; done
  exec ${ETCD} ${ETCD_CLIENTS} --initial-advertise-peer-urls $url --initial-cluster-state existing \\
    --initial-cluster $(sed -n 's/^ETCD_INITIAL_CLUSTER="\\(.*\\)"/\\1/p' /added)`
const member = (host: number, script: string): object => ({
  ...{ ...TOOLS, command: shell(script), environment: { NAME: `etcd${host}` } },
  ...{ ports: [`${2378 + host}:2379`], deploy: on(host) },
})

function keyPair(): { readonly secret: string; readonly shown: string } {
  const { d = '', x = '' } = generateKeyPairSync('x25519').privateKey.export({ format: 'jwk' })
  return { secret: Buffer.from(d, 'base64url').toString('hex'), shown: Buffer.from(x, 'base64url').toString('hex') }
}
const [SERVER_KEYS, CLIENT_KEYS] = [keyPair(), keyPair()]
const wireguard = (link: string, address: string, settings: readonly string[]): string => `
  wireguard-go -f ${link} >/dev/null 2>&1 & tunnel=$!
  until [ -S /var/run/wireguard/${link}.sock ]; do sleep 0.1; done
  printf '%s\\n' set=1 ${settings.join(' ')} '' | socat - UNIX:/var/run/wireguard/${link}.sock >/dev/null
  ip address add ${address}/24 dev ${link}; ip link set ${link} up`
const VPN = `mkdir -p /var/run
  nft 'table ip vpn { chain out { type nat hook postrouting priority 100; oifname "eth0" masquerade; }; }'
  ${wireguard('wg0', '10.8.0.1', [
    ...[`private_key=${SERVER_KEYS.secret}`, 'listen_port=51820'],
    ...[`public_key=${CLIENT_KEYS.shown}`, 'allowed_ip=10.8.0.2/32'],
  ])}; wait`

const EDGE = { ...TOOLS, command: shell(SERVER), deploy: on(1), extra_hosts: ['host.docker.internal:host-gateway'] }
const FILE = {
  services: {
    vpn: {
      ...{ ...TOOLS, command: shell(VPN), deploy: on(1), ports: ['51820:51820/udp'] },
      ...{ cap_add: ['NET_ADMIN'], devices: ['/dev/net/tun'], sysctls: { 'net.ipv4.ip_forward': 1 } },
    },
    far: { ...TOOLS, command: shell(SERVER), deploy: on(2), ports: ['8082:80'] },
    edge: { ...EDGE, ports: [hostPort(8080, 80, 'tcp'), hostPort(8081, 81, 'udp')] },
    sidecar: { ...TOOLS, network_mode: 'service:edge' },
    six: { ...EDGE, networks: ['six'], ports: [hostPort(8060, 80, 'tcp'), hostPort(8061, 81, 'udp')] },
    secret: { ...TOOLS, networks: ['secret'], deploy: on(3) },
    apart: { ...TOOLS, networks: ['apart'], deploy: on(3) },
  },
  networks: {
    default: { ipam: { config: [{ subnet: '10.71.0.0/24' }] } },
    six: { enable_ipv6: true },
    secret: { driver_opts: { encrypted: 'true' } },
    apart: { driver_opts: { 'shoal.isolation': 'service' } },
  },
}

let lab: Lab
let project: LabProject
before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoaladdress', HOSTS.length)
  await outside(`ip address add ${OUTSIDE6}/64 dev $(ip -o route get 10.99.0.1 | cut -d' ' -f3) nodad`)
  await onHost(1, `ip address add fd99::1/64 dev $(ip -o route get ${OUTSIDE} | cut -d' ' -f3) nodad`)
  await lab.form(HOSTS.length, 1)
  await lab.shoal(1, 'swarm', 'update', '--allow', 'devices')
  const tar = join(lab.folder, 'tools.tar')
  assert.equal((await run('bash', ['-c', MAKE_IMAGE, '-', tar, ...PROGRAMS])).stderr, '')
  await Promise.all(HOSTS.map(async host => lab.ok(host, 'import', tar, 'tools:latest')))
  project = new LabProject(lab, 'net')
  project.save(FILE)
  await project.run('up -q')
})
after(async () => dispose(lab))

function printed({ status, stdout, stderr }: Output): string {
  assert.equal(status, 0, stdout + stderr)
  return stdout.trim()
}
const outside = async (script: string): Promise<string> => printed(await lab.lab('client', 'sh', '-ec', script))
const onHost = async (host: number, script: string): Promise<string> =>
  printed(await lab.lab('exec', String(host), 'sh', '-ec', script))
const containerOf = async (host: number, service: string): Promise<string> =>
  lab.ok(host, 'ps', '-q', '-f', `name=_${service}\\.`)
const inside = async (host: number, service: string, script: string): Promise<string> =>
  lab.ok(host, 'exec', await containerOf(host, service), 'sh', '-ec', script)
/** Runs the machine's own programs in a container's network namespace. */
async function beside(host: number, service: string, script: string): Promise<string> {
  const pid = await lab.ok(host, 'inspect', '-f', '{{.State.Pid}}', await containerOf(host, service))
  return printed(await run('nsenter', ['-t', pid, '-n', 'sh', '-ec', script]))
}
const call = (address: string): string => `socat -T 5 -u TCP:${address},connect-timeout=5 -`
const echo = (address: string, bytes: number): string =>
  `head -c ${bytes} /dev/zero | socat -t 1 - UDP:${address} | wc -c`
/** As socat prints an IPv4 client of an IPv6 socket. */
const seenAs = (ip: string): RegExp =>
  new RegExp(`:ffff:${Buffer.from(ip.split('.').map(Number)).toString('hex').replace(/.{4}/, '$&:')}]$`)

/** The sandboxes' uplinks, and what else in them names a container. */
async function uplinkTraces(host: number): Promise<string> {
  const list = 'ip -o link | grep ": up"; for f in -4 -6; do ip $f rule | grep ^40000; ip $f route | grep mtu; done'
  const more = 'ip neigh show dev br0 nud permanent; nft list map ip shoal_uplinks published 2>&1 | grep elements'
  return onHost(
    host,
    `for ns in ${lab.folder}/h${host}/exec/netns/ov-*; do
       nsenter --net=$ns sh -c '${list}; ${more}; :'; done`,
  )
}

await describe('one address', { skip }, () => {
  test('eth0, the first interface, the default route and the host name give the address that peers reach', async () => {
    const found = await inside(
      2,
      'far',
      `ip -o -4 address | sort -n | awk '$2 != "lo" { print $2, $4; exit }' | cut -d/ -f1
       ip route get ${OUTSIDE} | sed -n 's/.* dev \\(.*\\)  src \\([^ ]*\\).*/\\1 \\2/p'; echo eth0 $(hostname -i)`,
    )
    const [first = '', ...others] = found.split('\n')
    assert.match(first, /^eth0 10\.71\./)
    assert.deepEqual(others, [first, first])
    const caller = await inside(1, 'edge', 'hostname -i')
    assert.match(await inside(1, 'edge', call(`${first.slice('eth0 '.length)}:80`)), seenAs(caller))
  })

  test('members of etcd that announce their own addresses form a cluster', async () => {
    const cluster = new LabProject(lab, 'etcd')
    const services = {
      etcd1: member(1, `exec ${ETCD} ${ETCD_CLIENTS}`),
      etcd2: member(2, joining(`$(ip -o -4 address show eth0 | awk '{ print $4 }' | cut -d/ -f1)`)),
      etcd3: member(
        3,
        `until etcdctl --endpoints etcd2:2379 endpoint health; do sleep 1; done; ${joining('$(hostname -i)')}`,
      ),
    }
    cluster.save({ services })
    await cluster.run('compose up -d -q')
    await eventually('the third member has a quorum', WAIT_MS, async () => inside(3, 'etcd3', 'etcdctl put key value'))
    const members = await inside(2, 'etcd2', 'etcdctl member list')
    for (const host of HOSTS)
      assert.ok(
        members.includes(`started, etcd${host}, http://${await inside(host, `etcd${host}`, 'hostname -i')}:2380`),
        members,
      )
    await cluster.run('compose down')
  })

  test("a WireGuard server that masquerades on eth0 leads to the outside and to the project's services", async () => {
    const peer = [`public_key=${SERVER_KEYS.shown}`, 'endpoint=10.99.0.2:51820', 'allowed_ip=0.0.0.0/0']
    const far = await inside(2, 'far', 'hostname -i')
    // The routing mesh is narrower than the client's link, which the first large datagrams find out.
    const client = `trap 'kill $tunnel' EXIT
      ${wireguard('shoaladdress', '10.8.0.2', [`private_key=${CLIENT_KEYS.secret}`, ...peer])}
      ip route add 10.71.0.0/24 dev shoaladdress; ip route add 10.99.0.3 dev shoaladdress
      trap 'ip route del 10.99.0.3; kill $tunnel' EXIT
      ${call(`${far}:80`)}; ${call('10.99.0.3:8082')}
      for attempt in 1 2 3 4; do bytes=$(${echo(`${far}:81`, 1392)}); [ $bytes = 0 ] || break; done; echo $bytes`
    const [byAddress = '', byOutside = '', bytes] = (await outside(client)).split('\n')
    assert.match(byAddress, seenAs(await inside(1, 'vpn', 'hostname -i')))
    assert.match(byOutside, seenAs('10.99.0.1'))
    assert.equal(bytes, '1392')
  })

  test('a container keeps its way out from a second address, and after eth0 was down', async () => {
    const ping = `ping -c 1 -W 5 ${OUTSIDE} >/dev/null`
    await inside(1, 'vpn', `nft delete table ip vpn; ip address add 10.71.0.250/24 dev eth0; ${ping} -I 10.71.0.250`)
    const bounce = 'route=$(ip route | grep ^default); ip link set eth0 down; ip link set eth0 up; ip route add $route'
    assert.notEqual(await inside(1, 'vpn', `${bounce}; ${ping}; ${call('far:80')}`), '')
  })

  test("ports in host mode see the client's address, and take datagrams of any size", async () => {
    assert.match(await outside(call('10.99.0.1:8080')), seenAs(OUTSIDE))
    assert.match(await outside(call('[fd99::1]:8060')), /^\[fd99:(0000:){6}00fe]$/)
    for (const [address, fitting] of [
      ['10.99.0.1:8081', 1472],
      ['[fd99::1]:8061', 1452],
    ] as const)
      for (const bytes of [fitting, 4000]) assert.equal(await outside(echo(address, bytes)), String(bytes), address)
    for (const address of ['127.0.0.1:8080', '[::1]:8080']) assert.notEqual(await onHost(1, call(address)), '')
  })

  test('packets to the outside may be as large as on a bridge, and those to peers fit the tunnel', async () => {
    assert.match(await beside(1, 'edge', `ip route get ${OUTSIDE}; ip link show eth0`), /mtu 1500/)
    assert.match(await beside(1, 'edge', 'ip route get 10.71.0.99'), /mtu 1450/)
    assert.equal(await inside(1, 'edge', echo('far:81', 1472)), '1472')
    const sink = `timeout 30 socat -t 5 TCP6-LISTEN:9000,reuseaddr PIPE >/dev/null 2>&1 &`
    const send = (address: string): string =>
      `head -c 20000 /dev/zero | socat -t 5 - TCP:${address}:9000,retry=20,interval=0.1 | wc -c`
    for (const [service, address] of [
      ['edge', OUTSIDE],
      ['six', `[${OUTSIDE6}]`],
    ] as const) {
      await outside(sink)
      assert.equal(await inside(1, service, send(address)), '20000')
    }
  })

  test('a container reaches its host and its own ports, also by its gateway', async () => {
    const gateway = "$(ip route | awk '/^default/ { print $3 }')"
    for (const address of ['10.99.0.1:8080', '10.99.0.1:8082', 'host.docker.internal:8080', `${gateway}:8080`])
      assert.notEqual(await inside(1, 'edge', call(address)), '', address)
    await onHost(1, 'timeout 30 socat TCP-LISTEN:9001 SYSTEM:hostname >/dev/null 2>&1 &')
    assert.equal(await inside(1, 'edge', call(`${gateway}:9001,retry=20,interval=0.1`)), 'h1')
    assert.notEqual(await inside(3, 'apart', call(`${gateway}:8082`)), '')
  })

  test('a virtual IP leads to a container of the same host, and to the caller itself', async () => {
    assert.match(await inside(1, 'vpn', call('edge:80')), seenAs(await inside(1, 'vpn', 'hostname -i')))
    assert.equal(await inside(1, 'edge', echo('edge:81', 1472)), '1472')
  })

  test('sidecars, and encrypted and isolated networks, have a way out', async () => {
    for (const [host, service] of [
      [1, 'sidecar'],
      [3, 'secret'],
      [3, 'apart'],
    ] as const)
      assert.match(
        await inside(host, service, `ping -c 1 -W 5 ${OUTSIDE} >/dev/null; ip route`),
        /^default via 10\..* eth0/,
      )
  })

  test('a network without IPv6 keeps the IPv6 way out of a host that has one', async () => {
    await lab.ok(1, 'service', 'update', '-q', '--force', 'net_vpn')
    assert.match(await inside(1, 'vpn', `ping -c 1 -W 5 ${OUTSIDE6} >/dev/null; ip -6 route`), /^default .* eth1/m)
    assert.equal(await inside(1, 'vpn', 'ip -4 address show eth1'), '')
  })

  test('a client that keeps sending reaches the next container of a port', async () => {
    const ask = `echo hello | socat -t 0.5 - UDP:10.99.0.1:8081,sourceport=40000`
    assert.equal(await outside(ask), 'hello')
    await lab.ok(1, 'service', 'update', '-q', '--force', 'net_edge')
    await eventually('an answer', 15_000, async () => (await outside(ask)) || undefined)
  })

  test('a restarted daemon interrupts no connection, and repairs the rules that the doctor finds changed', async () => {
    await outside(`timeout 60 socat TCP-LISTEN:9002,reuseaddr PIPE >/dev/null 2>&1 &`)
    const talk = `(echo before; until [ -e /go ]; do sleep 0.2; done; echo after) |
      socat - TCP:${OUTSIDE}:9002,retry=20`
    await inside(1, 'six', `(${talk} >/heard) >/dev/null 2>&1 & until [ -s /heard ]; do sleep 0.1; done`)
    const id = await lab.ok(1, 'network', 'inspect', '-f', '{{.Id}}', 'net_default')
    await onHost(1, `nsenter --net=${lab.folder}/h1/exec/netns/ov-${id} nft flush chain ip shoal_uplinks postrouting`)
    assert.match(await project.run('network doctor', 2), /rules for the way out/)
    await lab.lab('kill', '1')
    await lab.start(1)
    assert.equal(await inside(1, 'six', 'touch /go; sleep 1; cat /heard'), 'before\nafter')
    await inside(1, 'edge', `ping -c 1 -W 5 ${OUTSIDE}`)
    assert.match(await outside(call('10.99.0.1:8080')), seenAs(OUTSIDE))
    await eventually('no fault', WAIT_MS, async () => project.run('network doctor'), 1000)
  })

  test('stopped containers leave nothing in the sandboxes', async () => {
    // These keep the networks on the host.
    const plain = ['service', 'create', '-q', '--no-resolve-image', '--init', '--constraint', 'node.hostname==h1']
    await lab.ok(1, ...plain, '--network', 'net_default', '--network', 'net_six', 'busybox', 'sleep', '900')
    assert.match(await uplinkTraces(1), /: up[^]*40000[^]*PERMANENT[^]*elements/)
    await lab.ok(1, 'service', 'rm', ...Object.keys(FILE.services).map(name => `net_${name}`))
    await eventually('no traces', WAIT_MS, async () => (await uplinkTraces(1)) === '' || undefined, 500)
  })
})
