import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SshHost } from '../ssh/ssh-host.ts'
import { planEncryption, type Participant } from './encryption.ts'
import type { TargetCluster } from './find-cluster.ts'
import { networkFindings, portFindings, type Destination } from './findings.ts'
import { parseSurvey } from './survey.ts'

const BUSY = parseSurvey(`socket=tcp LISTEN 0 511 0.0.0.0:80 0.0.0.0:* users:(("nginx",pid=7,fd=6),("nginx",pid=6,fd=6))
socket=tcp LISTEN 0 4096 [::]:9000 [::]:* users:(("docker-proxy",pid=9,fd=4))
socket=tcp LISTEN 0 4096 127.0.0.1:7946 0.0.0.0:* users:(("my agent",pid=9,fd=4))
socket=tcp LISTEN 0 128 *:22 *:* users:(("sshd",pid=3,fd=3))
socket=udp UNCONN 0 0 127.0.0.53%lo:53 0.0.0.0:* users:(("systemd-resolve",pid=2,fd=3))
container=old 0.0.0.0:9000-9002->80-82/tcp, :::9000-9002->80-82/tcp, 443/tcp
near=10.0.0.2/32
route=default via 172.31.1.1 dev eth0
route=10.0.0.0/16 via 10.0.0.1 dev ens10
route=10.0.0.1 dev ens10 scope link
route=172.17.0.0/16 dev docker0 proto kernel scope link src 172.17.0.1`)
const SWARM_HOST = parseSurvey(`socket=tcp LISTEN 0 4096 *:2377 *:* users:(("dockerd",pid=9,fd=4))
socket=tcp LISTEN 0 4096 *:7946 *:* users:(("dockerd",pid=9,fd=5))
socket=udp UNCONN 0 0 0.0.0.0:4789 0.0.0.0:*
swarm=yes`)
const NEW: Destination = {
  swarmPort: 2377,
  dataPathPort: 4789,
  swarm: undefined,
  services: [],
  networks: [],
  addressPools: ['10.128.0.0/9'],
}

const lines = (findings: ReturnType<typeof portFindings>): readonly string[] =>
  findings.map(({ kind, text }) => `${kind}: ${text}`)

test("a site on port 80 is only named until the cluster's ingress or a service would take its port", () => {
  assert.match(lines(portFindings(BUSY, NEW, true)).join('\n'), /^note: nginx listens on 80\/tcp, and keeps it[^\n]*$/)
  const Ports = [22, 9001, 9003].map(PublishedPort => ({ PublishedPort, Protocol: 'tcp', PublishMode: 'ingress' }))
  const running: Destination = {
    ...NEW,
    swarm: { Spec: { Labels: { 'shoal.http.ingress': 'true' } } },
    services: [{ Spec: { Name: 'web' }, Endpoint: { Ports } }],
  }
  assert.deepEqual(lines(portFindings(BUSY, running, true)), [
    'risk: nginx listens on 80/tcp, and the HTTP ingress would take its visitors',
    "risk: Docker's container old listens on 9001/tcp, and the service web would take its clients",
  ])
})

test("a Docker Swarm's ports stop a manager, put its overlays at risk, and are free with other ports", () => {
  assert.deepEqual(lines(portFindings(SWARM_HOST, NEW, true)), [
    'problem: dockerd listens on 2377/tcp, which a manager needs. Choose another port with --swarm-port',
    'risk: the kernel listens on 4789/udp, which Shoal would close to hosts outside the cluster. Choose another port ' +
      'with --data-path-port',
  ])
  assert.equal(portFindings(SWARM_HOST, NEW, false)[0]?.kind, 'note')
  assert.deepEqual(lines(portFindings(SWARM_HOST, { ...NEW, swarmPort: 2378, dataPathPort: 4790 }, true)), [
    'note: nothing listens on the ports that Shoal will want',
  ])
})

test('a host without ss is not called free', () => {
  assert.match(lines(portFindings(parseSurvey('lacks=ss'), NEW, true)).join(), /^note: its ports were not checked/)
})

test('private subnets are named, with the networks and pools that overlap them', () => {
  assert.deepEqual(BUSY.subnets, { near: ['10.0.0.2/32', '10.0.0.1/32', '172.17.0.0/16'], far: ['10.0.0.0/16'] })
  assert.deepEqual(lines(networkFindings(BUSY, NEW)), ['note: private subnets: 10.0.0.0/16'])
  const networks = [{ Name: 'ingress', IPAM: { Config: [{ Subnet: '10.0.0.0/24' }] } }]
  assert.match(
    lines(networkFindings(BUSY, { ...NEW, networks })).join(),
    /10\.0\.0\.0\/16 overlaps the network ingress/,
  )
  assert.match(
    lines(networkFindings(BUSY, { ...NEW, addressPools: ['10.0.0.0/8'] })).join(),
    /overlaps the address pool/,
  )
})

test('a host lacks IPv4 if only IPv6 has a default route', () => {
  const [private4, default6] = ['route=10.0.0.0/24 dev eth1', 'route6=default via fe80::1 dev eth0']
  const outputs = [[private4, default6], [private4], ['route=0.0.0.0/1 dev tun0', default6]]
  assert.deepEqual(
    outputs.map(each => parseSurvey(each.join('\n')).lacksIpv4),
    [true, false, false],
  )
})

const at = (address: string, lacksWireGuard = false): Participant => ({ name: address, address, lacksWireGuard })

function clusterOf(nodes: number, label?: string): TargetCluster {
  const swarm = label === undefined ? {} : { Spec: { Labels: { 'shoal.networks.encrypted': label } } }
  const networks = [{ Name: 'ingress', Ingress: true }, { Name: 'shop' }, { Name: 'safe', Options: { encrypted: '' } }]
  return { name: 'swarm', existing: { manager: {} as SshHost, swarm, nodes: Array(nodes).fill({}), networks } }
}

test('a new cluster on public addresses is encrypted, and needs consent if it cannot be', () => {
  const plan = (...hosts: readonly Participant[]) => planEncryption(hosts, { name: 'swarm' })
  assert.deepEqual(plan(at('10.0.0.1'), at('10.0.0.2')), { isEncrypted: false, risks: [] })
  assert.deepEqual(plan(at('192.0.2.1')), { isEncrypted: true, risks: [] })
  assert.deepEqual(plan(at('192.0.2.1', true)), { isEncrypted: false, risks: [] })
  assert.match(plan(at('192.0.2.1'), at('192.0.2.2', true)).risks.join(), /unencrypted\. Give 192\.0\.2\.2 WireGuard/)
})

test("a cluster's second node on a public address turns encryption on, unless somebody has chosen", () => {
  const hosts = [at('10.0.0.1'), at('192.0.2.2')]
  const { isEncrypted, risks } = planEncryption(hosts, clusterOf(1))
  assert.equal(isEncrypted, true)
  assert.match(risks.join(), /^the traffic of the network shop would cross/)
  assert.deepEqual(planEncryption(hosts, clusterOf(1, 'false')), { isEncrypted: false, risks: [] })
  assert.deepEqual(planEncryption(hosts, clusterOf(2)), { isEncrypted: false, risks: [] })
  assert.match(planEncryption([at('192.0.2.2', true)], clusterOf(2, 'true')).risks.join(), /tasks would fail/)
})
