/** The interface names of Compose's services, with a client behind a masquerade rule, as a VPN server has them. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const ICC = 'com.docker.network.bridge.enable_icc'
const FAST = { ...SLEEPER, stop_grace_period: '1s' }
const ROUTER = { ...FAST, cap_add: ['NET_ADMIN'], sysctls: { 'net.ipv4.ip_forward': 1 } }
const FILE = {
  services: {
    vpn: { ...ROUTER, ports: ['51820:51820/udp'] },
    named: {
      ...ROUTER,
      ports: ['51821:51820/udp'],
      networks: { default: { interface_name: 'eth0', gw_priority: 1 }, inner: { interface_name: 'eth1' } },
    },
    web: { ...FAST, command: ['sh', '-c', 'echo hello >/index.html; exec httpd -f -h /'], ports: ['8080:80'] },
    peer: { ...FAST, networks: { default: { interface_name: 'eth0' } } },
    hidden: { ...FAST, networks: ['inner'] },
    several: { ...FAST, ports: ['8082:80/udp'], networks: ['inner', 'later', 'default'] },
    preferring: { ...FAST, networks: { default: {}, later: { gw_priority: 1 } } },
    behind: { ...FAST, networks: ['inner', 'later'] },
    both: { ...ROUTER, networks: ['inner', 'later'] },
    closed: { ...FAST, ports: ['8083:80/udp'], networks: ['inner'] },
    overlapping: { ...FAST, networks: ['bridged'] },
  },
  networks: {
    default: { ipam: { config: [{ subnet: '10.71.0.0/24' }] } },
    inner: { internal: true, ipam: { config: [{ subnet: '10.72.0.0/24' }] } },
    later: { ipam: { config: [{ subnet: '10.73.0.0/24' }] } },
    bridged: { ipam: { config: [{ subnet: '10.74.0.0/24' }] } },
  },
}
/** Runs in a new namespace, which it connects to that of the process $0. Pings the lab's router from there. */
const CLIENT = `server() { nsenter -t "$0" -n "$@"; }
  ip link add client type veth peer name wg0 netns "$0"
  server ip address add 10.8.0.1/24 dev wg0; server ip link set wg0 up
  server nft 'table ip vpn { chain out { type nat hook postrouting priority 100; oifname "eth0" masquerade; }; }'
  ip address add 10.8.0.2/24 dev client; ip link set client up; ip route add default via 10.8.0.1
  busybox ping -c 1 -W 10 10.99.0.254`

let lab: Lab
let project: LabProject
before(async () => {
  lab = await Lab.up('shoallinks', 1)
  await lab.ok(1, 'network', 'create', '--subnet', '10.74.0.0/16', '-o', `${ICC}=false`, 'docker_gwbridge')
  await lab.form(1, 1)
  project = new LabProject(lab, 'net')
  project.save(FILE)
  await project.run('up -q')
})
after(async () => dispose(lab))

const addressOf = async (service: string, link: string): Promise<string> =>
  project.run(`compose exec ${service} ip -4 -o address show ${link}`)

for (const service of ['vpn', 'named', 'both'])
  test(`a client behind ${service} gets out through a masquerade rule on eth0`, async () => {
    const id = await lab.ok(1, 'ps', '-q', '-f', `name=net_${service}`)
    const pid = await lab.ok(1, 'inspect', '-f', '{{.State.Pid}}', id)
    const { status, stdout, stderr } = await run('unshare', ['-n', 'sh', '-ec', CLIENT, pid])
    assert.equal(status, 0, stdout + stderr)
  })

/** The container's interfaces by index, each with the beginning of its address. */
async function linksOf(service: string): Promise<string> {
  const listed = await project.run(`compose exec ${service} ip -4 -o address`)
  return [...listed.matchAll(/(eth\d) +inet (\d+\.\d+)/g)].map(([, link, subnet]) => `${link}=${subnet}`).join(' ')
}

test('networks come by gateway priority and name, as under Compose, and the ingress network last', async () => {
  assert.equal(await linksOf('several'), 'eth0=10.71 eth1=10.72 eth2=10.73 eth3=10.0')
  assert.equal(await linksOf('preferring'), 'eth0=10.73 eth1=10.71')
  assert.match(await project.run('compose exec preferring ip route'), /^default via 10\.73\.0\.1 dev eth0/)
  assert.match(await project.run('compose exec preferring hostname -i'), /^10\.73\./)
  assert.equal(await linksOf('behind'), 'eth0=10.72 eth1=10.73')
  await project.run('compose exec behind ping -c 1 -W 5 10.99.0.254')
  assert.equal(await linksOf('closed'), 'eth0=10.72 eth1=10.74 eth2=10.0')
})

test("a network in the gateway bridge's subnet leaves eth0 to that bridge", async () => {
  assert.match(await addressOf('overlapping', 'eth0'), /inet 10\.74\..*\/16/)
  await project.run('compose exec overlapping ping -c 1 -W 5 10.99.0.254')
})

test('a container that is disconnected from its first network leaves through the gateway bridge', async () => {
  await lab.ok(1, 'network', 'disconnect', 'net_later', await lab.ok(1, 'ps', '-q', '-f', 'name=net_preferring'))
  await project.run('compose exec preferring ping -c 1 -W 5 10.99.0.254')
})

test("the project's networks have the names that they ask for", async () => {
  assert.match(await addressOf('named', 'eth0'), /inet 10\.71\./)
  assert.match(await addressOf('named', 'eth1'), /inet 10\.72\./)
  assert.match(await addressOf('peer', 'eth0'), /inet 10\.71\./)
  assert.match(await addressOf('hidden', 'eth0'), /inet 10\.72\./)
  assert.doesNotMatch(await project.run('compose exec hidden ip route'), /default/)
  assert.match(await project.run('compose run vpn ip route'), /^default .* eth0/m)
})

test('a restarted daemon keeps the tasks, and serves their ports', async () => {
  const containers = await lab.ok(1, 'ps', '-q')
  await lab.lab('kill', '1')
  await lab.start(1)
  await eventually('the port answers', 60_000, async () => (await lab.fetch(1, 8080)) === 'hello' || undefined)
  assert.match(await project.run('up'), /is up to date/)
  assert.equal(await lab.ok(1, 'ps', '-q'), containers)
})

test("other services keep Swarm's names", async () => {
  await project.run('service create -q --name plain --init --no-resolve-image -p 8081:80 busybox sleep 900')
  assert.match(await project.run('exec plain.1 ip route'), /^default .* eth1/m)
})
