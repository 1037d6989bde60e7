/** The cluster's own ports, the sources of published ports, and the chain DOCKER-USER, on real hosts. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import * as net from '../../../support/network-lab.ts'
import { awaitReach, CLUSTER_PORTS, onHost, outside, shell, WAIT_MS, type Place } from '../../../support/network-lab.ts'
import { eventually } from '../../../support/until.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
const [OUTSIDE, OUTSIDE6, HOST6] = ['10.99.0.254', 'fd99::fe', '[fd99::1]']

let lab: Lab
before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalclosed', 3)
  await shell(onHost(lab, 1), 'ip addr add fd99::1/64 dev eth0 nodad')
  await shell(outside(lab), `ip addr add ${OUTSIDE6}/64 dev "$(basename "$(readlink /sys/class/net/p1/master)")" nodad`)
  await lab.form(2, 1)
  await net.serveOn(lab, 2, 'web', ['-p', '8080:80'])
  await awaitReach(outside(lab), '10.99.0.1:8080', true)
})
after(async () => dispose(lab))

async function awaitPassing(from: Place, ports: readonly string[]): Promise<void> {
  await eventually(`exactly [${ports.join()}] pass`, WAIT_MS, async () => {
    return isDeepStrictEqual(await net.passedPorts(lab, from, 1), ports) || undefined
  })
}

async function awaitWarning(text: RegExp): Promise<void> {
  await eventually(String(text), WAIT_MS, async () => text.test((await lab.docker(1, 'info')).stderr) || undefined)
}

test('a new cluster closes its ports to other hosts, and one command opens them', { skip }, async () => {
  assert.deepEqual(await net.passedPorts(lab, outside(lab), 1), [])
  assert.deepEqual(await net.passedPorts(lab, onHost(lab, 2), 1), CLUSTER_PORTS)
  await net.shoal(lab, 'swarm', 'update', '--closed-ports', 'false')
  await awaitPassing(outside(lab), CLUSTER_PORTS)
  assert.doesNotMatch(await net.shoal(lab, 'status'), /Note/)
  await net.shoal(lab, 'swarm', 'update', '--closed-ports', 'true')
  await awaitPassing(outside(lab), [])
})

test('the ports follow a join, a second address, a changed address and a removal', { skip }, async () => {
  const third = onHost(lab, 3)
  assert.deepEqual(await net.passedPorts(lab, third, 1), [])
  const token = await lab.ok(1, 'swarm', 'join-token', '-q', 'worker')
  await lab.ok(3, 'swarm', 'join', '--token', token, '10.99.0.1:2377')
  await awaitReach(outside(lab), '10.99.0.3:8080', true)
  // Its packets to h2 leave with an address that the managers do not see.
  await shell(third, 'ip addr add 10.99.0.33/24 dev eth0; ip route add 10.99.0.2 dev eth0 src 10.99.0.33')
  await awaitReach(outside(lab), '10.99.0.3:8080', true)
  await shell(third, 'ip addr flush dev eth0; ip addr add 10.99.0.13/24 dev eth0')
  await awaitReach(outside(lab), '10.99.0.13:8080', true)
  await lab.ok(3, 'swarm', 'leave')
  await lab.ok(1, 'node', 'rm', '--force', 'h3')
  await awaitPassing(third, [])
})

test('the sources of a mesh port change without a restart, and count over IPv6 too', { skip }, async () => {
  const task = await net.containerOn(lab, 2, 'web')
  const allow = async (sources: string): Promise<unknown> =>
    lab.ok(1, 'service', 'update', '-d', '--label-add', `shoal.ports.allow=${sources}`, 'web')
  await awaitReach(outside(lab), `${HOST6}:8080`, true)
  await allow('192.0.2.0/24, 192.0.2.7')
  for (const host of ['10.99.0.1', '10.99.0.2', HOST6]) await awaitReach(outside(lab), `${host}:8080`, false)
  await allow(`${OUTSIDE},fd99::1/64`)
  for (const host of ['10.99.0.1', '10.99.0.2', HOST6]) await awaitReach(outside(lab), `${host}:8080`, true)
  await lab.lab('kill', '1')
  assert.equal(await net.reaches(onHost(lab, 3), '10.99.0.1:8080'), false)
  await lab.start(1)
  assert.equal(await net.reaches(onHost(lab, 3), '10.99.0.1:8080'), false)
  await eventually('a leader', WAIT_MS, async () =>
    lab.ok(1, 'service', 'update', '-d', '--label-rm', 'shoal.ports.allow', 'web'),
  )
  await awaitReach(onHost(lab, 3), '10.99.0.1:8080', true)
  assert.equal(await net.containerOn(lab, 2, 'web'), task)
})

test('new sources of a port in host mode replace its task', { skip }, async () => {
  await net.serveOn(lab, 2, 'own', ['-p', 'mode=host,published=8081,target=80'])
  await awaitReach(onHost(lab, 3), '10.99.0.2:8081', true)
  await lab.ok(1, 'service', 'update', '--label-add', `shoal.ports.8081.allow=${OUTSIDE}`, 'own')
  await awaitReach(outside(lab), '10.99.0.2:8081', true)
  assert.equal(await net.reaches(onHost(lab, 3), '10.99.0.2:8081'), false)
})

test('an IPv6 client of the HTTP ingress does not pass for one from a private subnet', { skip }, async () => {
  await net.shoal(lab, 'swarm', 'update', '--http-ingress')
  const route = ['shoal.http=web.test', 'shoal.http.port=80', 'shoal.http.tls=off']
  const labels = [...route, 'shoal.http.allow=10.0.0.0/8,172.16.0.0/12,192.168.0.0/16']
  await lab.ok(1, 'service', 'update', '-d', ...labels.flatMap(label => ['--label-add', label]), 'web')
  const status = async (host: string): Promise<string> =>
    shell(outside(lab), `curl -sg -m 5 -o /dev/null -w '%{http_code}' -H 'Host: web.test' ${host}`)
  await eventually('the route answers', WAIT_MS, async () => (await status('10.99.0.1')) === '200' || undefined)
  assert.equal(await status(HOST6), '403')
})

test('a label that would restrict nothing is refused', { skip }, async () => {
  for (const [flag, label, reason] of [
    ['--label-add', 'shoal.ports.80.allow=10.0.0.1', /port 80 is not published/],
    ['--label-add', 'shoal.port.allow=10.0.0.1', /is unknown/],
    ['--label-add', 'shoal.ports.allow=10.0.0.0/33', /not an address or a subnet/],
    ['--container-label-add', 'shoal.ports.81.allow=10.0.0.1', /port 81 is not published/],
    ['--label-add', 'shoal.dns.before_healthy=true', /did you mean shoal.dns.before-healthy/],
  ] as const)
    assert.match((await lab.docker(1, 'service', 'update', '-d', flag, label, 'web')).stderr, reason)
  assert.match((await lab.docker(1, 'create', '-l', 'shoal.ports.allow=::1', 'busybox')).stderr, /no port is published/)
  const onHostNetwork = ['--network', 'host', '-l', 'shoal.ports.allow=::1']
  for (const command of [
    ['create', '-p', '7000:7000'],
    ['service', 'create', '-d', '--no-resolve-image', '-p', 'mode=host,published=7000,target=7000'],
  ])
    assert.match((await lab.docker(1, ...command, ...onHostNetwork, 'busybox')).stderr, /cannot restrict ports on the/)
})

test("a label of a service's containers restricts its mesh ports too, as under Compose", { skip }, async () => {
  await net.serveOn(lab, 2, 'composed', ['-p', '8083:80', '--container-label', `shoal.ports.allow=::ffff:${OUTSIDE}`])
  await awaitReach(outside(lab), '10.99.0.1:8083', true)
  assert.equal(await net.reaches(onHost(lab, 3), '10.99.0.1:8083'), false)
})

test('an old copy of the rules, from a saved ruleset that is loaded again, is replaced', { skip }, async () => {
  const saved = `${lab.folder}/nftables.conf`
  await shell(onHost(lab, 1), `(echo flush ruleset; nft list ruleset) >${saved}`)
  await lab.ok(1, 'service', 'update', '-d', '--label-add', 'shoal.ports.allow=10.99.0.13', 'composed')
  await awaitReach(onHost(lab, 3), '10.99.0.1:8083', true)
  await shell(onHost(lab, 1), `nft -f ${saved}`)
  await awaitReach(onHost(lab, 3), '10.99.0.1:8083', true)
  assert.equal(await net.reaches(outside(lab), '10.99.0.1:8083'), false)
})

test("a service that publishes port 22 leaves a host's SSH server alone", { skip }, async () => {
  const sshd = 'echo sshd >/www/index.html; exec httpd -f -p 22 -h /www'
  await lab.ok(1, 'run', '-d', '--init', '--network', 'host', 'busybox', 'sh', '-c', sshd)
  await awaitReach(outside(lab), '10.99.0.1:22', true)
  await net.serveOn(lab, 2, 'git', ['-p', '22:80', '--label', 'shoal.ports.allow=10.99.0.13'])
  await awaitReach(onHost(lab, 3), '10.99.0.2:22', true)
  await awaitWarning(/port 22 is not published on this host/)
  assert.equal(await shell(outside(lab), `curl -sg 10.99.0.1:22 ${HOST6}:22`), 'sshd\nsshd')
})

test(
  'rules in DOCKER-USER count after a reboot, whether they are restored before or after the start',
  { skip },
  async () => {
    await lab.ok(1, 'run', '-d', '--init', '--restart', 'always', '-p', '8082:80', 'busybox', 'sh', '-c', net.SERVER)
    // As iptables-save writes it, with a policy that drops and a chain that ends with a drop.
    const saved = `*filter
:FORWARD DROP [0:0]
:DOCKER-USER - [0:0]
-A DOCKER-USER ! -i eth0 -j RETURN
-A DOCKER-USER -s 10.99.0.13 -j RETURN
-A DOCKER-USER -j DROP
COMMIT`
    const restore = async (): Promise<string> => shell(onHost(lab, 1), `echo '${saved}' | iptables-restore`)
    for (const isEarly of [true, false]) {
      await lab.lab('reboot', '1')
      if (isEarly) await restore()
      await lab.start(1)
      if (!isEarly) await restore()
      for (const port of [8080, 8082]) await awaitReach(onHost(lab, 3), `10.99.0.1:${port}`, true)
      for (const port of [8080, 8082]) assert.equal(await net.reaches(outside(lab), `10.99.0.1:${port}`), false)
    }
  },
)

test('IPv6 leads to no mesh port around DOCKER-USER, and rules for docker0 are pointed out', { skip }, async () => {
  await shell(onHost(lab, 1), 'ip addr replace fd99::1/64 dev eth0 nodad')
  await awaitWarning(/do not answer other hosts over IPv6/)
  assert.equal(await net.reaches(outside(lab), `${HOST6}:8080`), false)
  assert.equal(await net.reaches(onHost(lab, 1), '[::1]:8080'), true)
  await shell(onHost(lab, 1), 'iptables -I DOCKER-USER -i docker0 -d 192.0.2.1 -j DROP')
  await awaitWarning(/name the interface docker0, and miss containers on shoal0/)
  await shell(onHost(lab, 1), 'iptables -F DOCKER-USER')
  await awaitReach(outside(lab), `${HOST6}:8080`, true)
})
