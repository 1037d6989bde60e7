/** A client in the network of a VPN's container, which has a real tun device. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { test } from 'node:test'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

/** Beside the hosts, so that a container reaches it with the tunnel or without. */
const SITE = '10.99.0.253'
const FAST = { update_config: { monitor: '1s' }, restart_policy: { delay: '1s' } }

const MAKE_IMAGE = `set -eu; root=$(mktemp -d); trap 'rm -rf "$root"' EXIT
bash deploy/examples/image.sh "$1"; tar -C "$root" -xf "$1"
cp -L --parents /usr/bin/socat $(ldd /usr/bin/socat | grep -o '/[^ ]*\\.so[^ :]*') "$root"; tar -C "$root" -cf "$1" .`

/** Counts the pings of the site by the way that they came. */
const COUNTERS = `ip addr add ${SITE}/24 dev br0; nft 'table ip site {
  counter tunnelled {}; counter leaked {}
  chain arrive {
    type filter hook prerouting priority -300
    ip daddr ${SITE} ip protocol icmp iifname "vpn" counter name tunnelled drop
    ip daddr ${SITE} ip protocol icmp counter name leaked drop
  }
}'`
const SERVER = 'timeout 280 socat -u UDP-RECV:5555,bind=10.99.0.254 TUN:192.168.77.1/24,up,iff-no-pi,tun-name=vpn'

/** As real VPN images: it blocks the direct way only some time after its start, and is healthy once it has a tunnel. */
const GATEWAY = `sleep 1.5; ip route add unreachable ${SITE} metric 100
socat -u TUN:192.168.77.2/24,up,iff-no-pi,tun-name=tun0 UDP-SENDTO:10.99.0.254:5555 &
until ip route add ${SITE} dev tun0; do sleep 0.1; done
echo nameserver 192.168.77.1 >/etc/resolv.conf; touch /tmp/up; wait`
const CLIENT = `echo client >/www/index.html; httpd -p 8080 -h /www
while :; do ping -q -i 0.02 ${SITE}; sleep 0.02; done`

function services(version: number): object {
  const vpn = {
    ...{ ...SLEEPER, image: 'vpn', command: ['sh', '-c', GATEWAY], environment: { VERSION: version }, deploy: FAST },
    ...{ cap_add: ['NET_ADMIN'], devices: ['/dev/net/tun'], ports: ['8080:8080'], volumes: ['state:/state'] },
    healthcheck: { test: 'test -e /tmp/up', interval: '0.5s', retries: 100 },
  }
  const client = {
    ...{ ...SLEEPER, command: ['sh', '-c', CLIENT], network_mode: 'service:vpn', restart: 'no' },
    depends_on: { vpn: { condition: 'service_healthy' } },
    deploy: { update_config: FAST.update_config },
  }
  const watcher = { ...SLEEPER, pid: 'service:vpn', restart: 'no', deploy: client.deploy }
  return { services: { vpn, client, watcher }, volumes: { state: {} } }
}

test("no packet of a sidecar bypasses its owner's tunnel in an update, a crash or a drain", async t => {
  await using lab = await Lab.up('shoalsidecar', 2)
  const tar = join(lab.folder, 'vpn.tar')
  assert.equal((await run('bash', ['-c', MAKE_IMAGE, '-', tar])).stderr, '')
  await Promise.all([lab.form(2, 1), ...[1, 2].map(host => lab.ok(host, 'import', tar, 'vpn:latest'))])
  assert.equal((await lab.lab('client', 'sh', '-c', COUNTERS)).stderr, '')
  const server = spawn('ip', ['netns', 'exec', `${lab.name}-lan`, ...SERVER.split(' ')], { stdio: 'ignore' })
  const closed = once(server, 'close')
  t.after(async () => server.kill() && closed)
  const count = async (name: string): Promise<number> =>
    Number(/packets (\d+)/.exec((await lab.lab('client', 'nft', 'list', 'counter', 'ip', 'site', name)).stdout)?.[1])

  const project = new LabProject(lab, 'media')
  const inside = (service: string, command: string): Promise<string> =>
    project.run(`compose exec -T ${service} ${command}`)
  const taskOf = (service: string, format: string): Promise<string> =>
    lab.ok(1, 'service', 'ps', '-f', 'desired-state=running', '--format', format, `media_${service}`)
  let before = ''
  /** Waits until a new task of the VPN runs with both sidecars, and the client's packets use its tunnel. */
  const assertFollowed = async (event: string): Promise<void> => {
    before = await eventually(
      `the sidecars follow ${event}`,
      60_000,
      async () => {
        const [id = '', state] = (await taskOf('vpn', '{{.ID}} {{.CurrentState}}')).split(' ')
        if (id === before || state !== 'Running') return undefined
        const namespaces = 'readlink /proc/self/ns/net; readlink /proc/self/ns/pid'
        const [network = '', pid = ''] = (await inside('vpn', `sh -c '${namespaces}'`)).split('\n')
        assert.equal(await inside('client', 'readlink /proc/self/ns/net'), network)
        assert.equal(await inside('watcher', 'readlink /proc/self/ns/pid'), pid)
        assert.equal(await lab.fetch(1, 8080), 'client')
        return id
      },
      500,
    )
    const tunnelled = await count('tunnelled')
    await eventually('packets in the tunnel', 10_000, async () => (await count('tunnelled')) > tunnelled || undefined)
    assert.equal(await count('leaked'), 0, event)
  }

  await project.run('swarm update --allow devices')
  project.save(services(1))
  assert.match(await project.run('up -q'), /On one node: client, vpn, watcher, which share the network of vpn/)
  await assertFollowed('the first start')
  assert.equal(await inside('client', 'cat /etc/resolv.conf'), 'nameserver 192.168.77.1')
  assert.match(await project.run('compose run -T --rm client ls /sys/class/net'), /tun0/)

  project.save(services(2))
  await project.run('up -q')
  await assertFollowed('an update')

  const host = Number((await taskOf('vpn', '{{.Node}}')).slice(1))
  await lab.ok(host, 'kill', await lab.ok(host, 'ps', '-q', '-f', 'name=media_vpn'))
  await assertFollowed('a crash')

  await lab.ok(1, 'node', 'update', '--availability', 'drain', `h${host}`)
  await assertFollowed('a drain')
  assert.equal(await taskOf('client', '{{.Node}}'), `h${3 - host}`)

  // The counter does see a container without the tunnel.
  await lab.docker(1, 'run', '--rm', 'busybox', 'ping', '-c', '1', '-W', '1', SITE)
  assert.equal(await count('leaked'), 1)
})
